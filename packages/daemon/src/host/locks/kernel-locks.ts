/**
 * Executes the lock manager's effects in this machine's kernel, and passes the kernel's requests to the node.
 * Operations run one at a time, because their order matters to the DLM.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { nodeIdOf, unreachable } from '@systole/kernel';
import type { KernelLocksEffect, LockspaceRecord, LockspaceMember } from '@systole/dlm/contract';
import type { NodeInput, SavedLocks } from '@systole/node';
import { replaceUnflushed } from '@systole/linux/system/replace-file';
import { bootId } from '@systole/linux/system/boot';
import { errorText } from '@systole/linux/system/error-text';
import type { Logger } from '@systole/linux/system/log';
import type { KernelEvents } from '@systole/linux/native/kernel-events';
import { type DeviceQuestion, FileLockDevice, readQuestion, withAnswer } from './file-lock-device.ts';
import { FileLockNotes } from './file-lock-notes.ts';
import { KernelEventsFile } from './kernel-events-file.ts';
import { KernelFiles } from './kernel-files.ts';

interface KernelLocksParts {
  readonly self: string;
  /** The cluster name with which the file systems were created. */
  readonly clusterName: string;
  readonly ownAddress: () => string;
  readonly directory: string;
  readonly files: KernelFiles;
  /** The device through which the kernel requests byte-range locks. */
  readonly device: string;
  /** Undefined if kernel events are unavailable, in which case the device is polled. */
  readonly events: KernelEvents | undefined;
  readonly give: (input: NodeInput) => void;
  readonly problem: (text: string) => void;
}

/** The state that must survive a daemon restart, but not a reboot. */
interface SavedLockState {
  readonly boot: string;
  readonly spaces: Readonly<Record<string, LockspaceRecord>>;
  /** The lockspaces that are active in the kernel. */
  readonly started: readonly string[];
  /** The boot id of each peer that is configured in the kernel. */
  readonly peers: Readonly<Record<string, string>>;
}

const nothing = (): SavedLockState => ({ boot: bootId(), spaces: {}, started: [], peers: {} });

export class KernelLocks {
  readonly #parts: KernelLocksParts;
  readonly #events: KernelEventsFile;
  #state: SavedLockState;
  #isServing = false;
  #device: FileLockDevice | undefined;
  #questions = 0;
  readonly #notes: FileLockNotes;
  #work: Promise<void> = Promise.resolve();

  constructor(parts: KernelLocksParts) {
    this.#parts = parts;
    this.#state = read(parts.directory);
    this.#notes = new FileLockNotes(parts.directory);
    this.#events = new KernelEventsFile(parts.directory, () => this.#readRequests());
  }

  /** The saved state, for creating the node. */
  get saved(): SavedLocks {
    const { boot, spaces, started } = this.#state;
    return { boot, has: started, spaces, fileLocks: started.length === 0 ? [] : this.#notes.read() };
  }

  begin(): void {
    this.#readRequests();
  }

  close(): void {
    this.#events.close();
    this.#device?.close();
  }

  /**
   * Reads the kernel's new requests. Of those made while the daemon was down, only the last for each lockspace counts.
   */
  #readRequests(): void {
    const questions = this.#events.next();
    if (questions === undefined) {
      this.#isServing = false;
      return;
    }
    if (!this.#isServing) {
      this.#isServing = true;
      this.#then("configure the kernel's lock manager", () => this.#serve());
    }
    const last = new Map(questions.map(({ space, want }) => [space, want]));
    this.#then("read the kernel's pending lockspace requests", async () => {
      const present = await this.#parts.files.lockspaces();
      for (const [space, want] of last) {
        const isOpen = present.includes(space) && this.#state.started.includes(space) === (want === 'leave');
        if (isOpen) this.#parts.give({ type: 'wanted', space, want });
      }
    });
  }

  async #serve(): Promise<void> {
    const { files, clusterName, ownAddress, self } = this.#parts;
    await files.begin(clusterName);
    this.#device ??= new FileLockDevice(this.#parts.device, this.#parts.events, (question) => this.#asked(question));
    await files.addPeer({ id: nodeIdOf(self), address: ownAddress(), isSelf: true });
  }

  /**
   * Forwards a request to the node. The raw bytes are embedded in its id, because they must be written back, possibly
   * by the daemon's next run.
   */
  #asked({ bytes, space: number, request }: DeviceQuestion): void {
    const space = this.#state.started.find((name) => crc32(name) === number);
    if (space === undefined || request === undefined) {
      this.#parts.problem(`a program requested a lock in an unknown lockspace (${number}) and will block`);
      return;
    }
    this.#questions += 1;
    const id = `${process.pid}.${this.#questions}.${bytes.toString('hex')}`;
    this.#parts.give({ type: 'fileLock', space, id, request });
  }

  #answer({ id, answer }: Extract<KernelLocksEffect, { type: 'answerFileLock' }>): void {
    const question = Buffer.from(id.slice(id.lastIndexOf('.') + 1), 'hex');
    if (readQuestion(question).request?.isClose === true) return; // the kernel expects no reply to a close
    try {
      this.#device?.write(withAnswer(question, answer, nodeIdOf));
    } catch (error) {
      this.#parts.problem(`could not reply to a lock request: ${errorText(error)}`);
    }
  }

  do(effect: KernelLocksEffect): void {
    const { files, give } = this.#parts;
    switch (effect.type) {
      case 'saveLocks':
        this.#save({ spaces: effect.spaces });
        break;
      case 'answerFileLock':
        this.#answer(effect);
        break;
      case 'saveFileLocks':
        this.#write(() => this.#notes.add(effect.note));
        break;
      case 'stopLocks': {
        const { space, change } = effect;
        this.#then(`stop lockspace ${space}`, async () => {
          // An unmount may already have removed the lockspace.
          if ((await files.lockspaces()).includes(space)) await files.stop(space);
          give({ type: 'locksStopped', space, change });
        });
        break;
      }
      case 'startLocks':
        this.#then(`start lockspace ${effect.space}`, () => this.#start(effect));
        break;
      case 'releaseLocks': {
        const { space } = effect;
        this.#then(`release lockspace ${space}`, async () => {
          this.#save({ started: this.#state.started.filter((name) => name !== space) });
          await files.stop(space);
          await files.answer(space);
          await files.removeSpace(space);
        });
        break;
      }
      default:
        unreachable(effect);
    }
  }

  async #start({ space, members, died, isNew }: Extract<KernelLocksEffect, { type: 'startLocks' }>): Promise<void> {
    const { files } = this.#parts;
    const rejoined: number[] = [];
    for (const [node, boot] of Object.entries(died)) {
      rejoined.push(nodeIdOf(node));
      // The node may already have returned and been configured with its new boot id for another lockspace.
      if (this.#state.peers[node] === boot) await this.#removePeer(node);
    }
    for (const member of members) await this.#addPeer(member);
    await files.setMembers(
      space,
      members.map(({ node }) => nodeIdOf(node)),
      rejoined,
    );
    if (isNew) await files.setId(space, crc32(space));
    await files.start(space);
    if (!isNew) return;
    this.#save({ started: [...this.#state.started, space] });
    await files.answer(space);
  }

  async #addPeer({ node, boot, address }: LockspaceMember): Promise<void> {
    const isSelf = node === this.#parts.self;
    if (!isSelf && this.#state.peers[node] !== undefined && this.#state.peers[node] !== boot)
      await this.#removePeer(node);
    await this.#parts.files.addPeer({ id: nodeIdOf(node), address, isSelf });
    this.#save({ peers: { ...this.#state.peers, [node]: boot } });
  }

  async #removePeer(node: string): Promise<void> {
    await this.#parts.files.removePeer(nodeIdOf(node));
    const { [node]: _gone, ...peers } = this.#state.peers;
    this.#save({ peers });
  }

  #save(changed: Partial<SavedLockState>): void {
    this.#state = { ...this.#state, ...changed };
    this.#write(() => replaceUnflushed(join(this.#parts.directory, 'known'), JSON.stringify(this.#state)));
  }

  /** Logs write errors and continues, since only the daemon's next run needs this state. */
  #write(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.#parts.problem(`could not save the state of shared locks: ${errorText(error)}`);
    }
  }

  #then(what: string, act: () => Promise<void>): void {
    this.#work = this.#work.then(act).catch((error: unknown) => {
      this.#parts.problem(`could not ${what}: ${errorText(error)}`);
    });
  }
}

function read(directory: string): SavedLockState {
  try {
    const state = {
      ...nothing(),
      ...(JSON.parse(readFileSync(join(directory, 'known'), 'utf8')) as Partial<SavedLockState>),
    };
    return state.boot === bootId() ? state : nothing();
  } catch {
    return nothing(); // the machine has rebooted, or the DLM has never been used
  }
}

/** Returns undefined and logs a message if the kernel's requests cannot be watched. */
export function openKernelLocks({
  agentState = '/run/resource-agents',
  log,
  ...parts
}: Omit<KernelLocksParts, 'directory' | 'files' | 'device' | 'problem'> & {
  readonly agentState: string | undefined;
  readonly log: Logger;
}): KernelLocks | undefined {
  try {
    return new KernelLocks({
      ...parts,
      directory: join(agentState, 'dlm'),
      files: new KernelFiles(),
      device: '/dev/dlm_plock',
      problem: (text) => log.error({ event: 'locks.failed' }, text),
    });
  } catch (error) {
    log.info({ event: 'locks.absent' }, `cluster file systems cannot be mounted here: ${errorText(error)}`);
    return undefined;
  }
}
