/**
 * Bindings for Corosync's libraries: `libcpg` for process groups and `libcmap` for its configuration.
 *
 * These calls block for as long as Corosync is stalled, so they are made only in a dedicated process
 * (`daemon/src/host/corosync`).
 */
import type { GroupMember, ProcessGroupEvent } from '@systole/messaging';
import { type Call, callC, ifAvailable, type Koffi, type Library, type Native } from './library.ts';

/** From <corosync/corotypes.h>, <corosync/cpg.h> and <poll.h>. */
const done = 1;
const tryAgain = 6;
const agreed = 2;
const dispatchAll = 2;
const addressBytes = 12;
const groupNameMax = 128;
const readable = 1;

/** Corosync's library puts a 1 MB message on the stack, which exceeds koffi's default stack size. */
const stackBytes = 8 * 1024 * 1024;
const machinesMax = 64;

/** A node in Corosync's configuration. */
interface ConfiguredMachine {
  readonly machine: number;
  /** Absent if the configuration does not name the node. */
  readonly name?: string;
  readonly address?: string;
}

export interface CorosyncFacts {
  readonly machines: readonly ConfiguredMachine[];
  /** The longest time for which a ring can survive without its token: the token timeout plus the consensus timeout. */
  readonly ringStallMs: number;
}

/** An event delivered during `read`. */
type GroupEvent = Extract<ProcessGroupEvent, { type: 'members' | 'message' }>;

export interface GroupConnection {
  readonly self: GroupMember;
  readonly file: number;
  /**
   * Returns false if Corosync's queue is full and the message must be retried. @throws Error if Corosync has exited.
   */
  readonly send: (message: Uint8Array) => boolean;
  /** Dispatches all pending events. @throws Error if Corosync has exited. */
  readonly read: () => void;
}

export interface ProcessGroupLibrary {
  /** Returns undefined if Corosync is not running. @throws Error if Corosync rejects the request. */
  readonly join: (group: string, onEvent: (event: GroupEvent) => void) => GroupConnection | undefined;
  readonly facts: () => CorosyncFacts;
  /** Blocks for up to `ms` until a file descriptor is readable, and returns those that are. */
  readonly wait: (files: readonly number[], ms: number) => readonly number[];
  /** Has the kernel kill this process when the thread that started it exits. */
  readonly dieWithParent: () => void;
}

export async function processGroupLibrary(): Promise<Native<ProcessGroupLibrary>> {
  const { default: koffi } = await import('koffi');
  koffi.config({ sync_stack_size: stackBytes }); // must be set before any library is loaded
  const system = await callC(declareSystem);
  const libraries = Promise.all([callC(declareGroups, 'libcpg.so.4'), callC(declareMap, 'libcmap.so.4')]);
  return await ifAvailable(libraries.then(([join, facts]) => ({ ...system, join, facts })));
}

function declareSystem(c: Library): Pick<ProcessGroupLibrary, 'wait' | 'dieWithParent'> {
  const poll: Call = c.func('int poll(void *, unsigned long, int)');
  const control: Call = c.func('int prctl(int, unsigned long, unsigned long, unsigned long, unsigned long)');
  return {
    wait: (files, ms) => {
      const entries = new DataView(new ArrayBuffer(8 * files.length));
      for (const [index, file] of files.entries()) {
        entries.setInt32(8 * index, file, true);
        entries.setInt16(8 * index + 4, readable, true);
      }
      poll(new Uint8Array(entries.buffer), files.length, ms);
      return files.filter((_, index) => entries.getInt16(8 * index + 6, true) !== 0);
    },
    dieWithParent: () => void control(1, 9, 0, 0, 0), // PR_SET_PDEATHSIG, SIGKILL
  };
}

function declareGroups(c: Library, koffi: Koffi): ProcessGroupLibrary['join'] {
  const pointerToAddresses = 'const void *, size_t';
  const deliver = koffi.proto('void (uint64_t, const void *, uint32_t, uint32_t, const void *, size_t)');
  const change = koffi.proto(`void (uint64_t, const void *, ${[1, 2, 3].map(() => pointerToAddresses).join(', ')})`);
  const initialize: Call = c.func('int cpg_initialize(void *, void *)');
  const joinGroup: Call = c.func('int cpg_join(uint64_t, void *)');
  const localGet: Call = c.func('int cpg_local_get(uint64_t, void *)');
  const fileGet: Call = c.func('int cpg_fd_get(uint64_t, void *)');
  const dispatch: Call = c.func('int cpg_dispatch(uint64_t, int)');
  const multicast: Call = c.func('int cpg_mcast_joined(uint64_t, int, void *, uint32_t)');
  const finalize: Call = c.func('int cpg_finalize(uint64_t)');

  const copied = (pointer: unknown, length: number): Uint8Array => new Uint8Array(koffi.view(pointer, length)).slice();
  const membersAt = (pointer: unknown, count: number): readonly GroupMember[] => {
    if (count === 0) return [];
    const words = new Uint32Array(copied(pointer, count * addressBytes).buffer);
    return Array.from({ length: count }, (_, index) => ({
      machine: words[3 * index] as number,
      process: words[3 * index + 1] as number,
    }));
  };

  let handler: (event: GroupEvent) => void = () => undefined;
  const callbacks = new BigUint64Array([
    koffi.register(
      (
        _handle: unknown,
        _group: unknown,
        machine: number,
        process: number,
        message: unknown,
        length: number | bigint,
      ) => handler({ type: 'message', from: { machine, process }, bytes: copied(message, Number(length)) }),
      koffi.pointer(deliver),
    ),
    koffi.register(
      (
        _handle: unknown,
        _group: unknown,
        members: unknown,
        count: number | bigint,
        left: unknown,
        gone: number | bigint,
      ) =>
        handler({ type: 'members', members: membersAt(members, Number(count)), left: membersAt(left, Number(gone)) }),
      koffi.pointer(change),
    ),
  ]);

  return (group, onEvent) => {
    const handles = new BigUint64Array(1);
    if (initialize(handles, callbacks) !== done) return undefined;
    const handle = handles[0] as bigint;
    const must = (result: number, what: string): void => {
      if (result === done) return;
      finalize(handle);
      throw new Error(`it rejected the request for ${what} (${result})`);
    };
    const number = new Uint32Array(1);
    const name = new Uint8Array(4 + groupNameMax);
    const text = Buffer.from(group).subarray(0, groupNameMax - 1);
    new DataView(name.buffer).setUint32(0, text.length, true);
    name.set(text, 4);
    must(localGet(handle, number), 'the local node id');
    const self = { machine: number[0] as number, process: process.pid };
    handler = onEvent;
    let joined = tryAgain;
    for (let times = 0; joined === tryAgain && times < 50; times++) {
      if (times > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20); // a ring is forming
      joined = joinGroup(handle, name);
    }
    must(joined, `the group ${group}`);
    must(fileGet(handle, number), 'its file descriptor');
    const piece = new BigUint64Array(2);
    return {
      self,
      file: number[0] as number,
      send: (message) => {
        piece[0] = koffi.address(message);
        piece[1] = BigInt(message.length);
        const result = multicast(handle, agreed, piece, 1);
        if (result !== done && result !== tryAgain) throw new Error(`it no longer accepts messages (${result})`);
        return result === done;
      },
      read: () => {
        const result = dispatch(handle, dispatchAll);
        if (result === done || result === tryAgain) return;
        finalize(handle);
        throw new Error(`it has exited or closed the connection (${result})`);
      },
    };
  };
}

function declareMap(c: Library, koffi: Koffi): () => CorosyncFacts {
  const initialize: Call = c.func('int cmap_initialize(void *)');
  const finalize: Call = c.func('int cmap_finalize(uint64_t)');
  const numberOf: Call = c.func('int cmap_get_uint32(uint64_t, const char *, void *)');
  const textOf: Call = c.func('int cmap_get_string(uint64_t, const char *, void *)');
  return () => {
    const handles = new BigUint64Array(1);
    if (initialize(handles) !== done) throw new Error("cannot read Corosync's configuration");
    const handle = handles[0] as bigint;
    const number = (key: string): number | undefined => {
      const value = new Uint32Array(1);
      return numberOf(handle, key, value) === done ? value[0] : undefined;
    };
    const text = (key: string): string | undefined => {
      const pointers = new BigUint64Array(1);
      if (textOf(handle, key, pointers) !== done) return undefined;
      const value: unknown = koffi.decode(pointers[0], 'char', -1);
      koffi.free(pointers[0]);
      return String(value);
    };
    const machines = Array.from({ length: machinesMax }, (_, place) => {
      const key = `nodelist.node.${place}`;
      const machine = number(`${key}.nodeid`);
      const [name, address] = [text(`${key}.name`), text(`${key}.ring0_addr`)];
      return { machine, ...(name === undefined ? {} : { name }), ...(address === undefined ? {} : { address }) };
    }).filter((one): one is ConfiguredMachine => one.machine !== undefined);
    const [token = 0, consensus = 0] = [number('runtime.config.totem.token'), number('runtime.config.totem.consensus')];
    finalize(handle);
    return { machines, ringStallMs: token + consensus };
  };
}
