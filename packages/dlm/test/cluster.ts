/** A test cluster: a lock manager per node, totally ordered delivery, and simulated kernels. */
import { LockManager } from '../src/lock-manager.ts';
import type { FileLockNote, LocksEffect, LocksInput, LockspaceRecord } from '../src/contract.ts';

type Start = Extract<LocksEffect, { type: 'startLocks' }>;

interface Kernel {
  /** The kernel's lockspaces. `members` is undefined until the first start. */
  readonly spaces: Map<string, { members?: readonly string[]; isStopped: boolean }>;
  saved: Readonly<Record<string, LockspaceRecord>>;
  notes: FileLockNote[];
  lastStart: Start | undefined;
  /** The kernel leaves a lockspace only after its file system is detached, so no program can open a file there. */
  readonly unmounting: Set<string>;
  /** The state of the program that holds or waits for the lock on each lockspace's single file. */
  readonly programs: Map<string, 'asks' | 'cancels' | 'granted while cancelling' | 'holds' | 'releasing'>;
}

/** A partition: its members and the messages in flight between them. */
interface Partition {
  members: readonly string[];
  readonly queue: { readonly from: string; readonly message: unknown }[];
}

interface Node {
  readonly name: string;
  boots: number;
  incarnation: number;
  manager: LockManager;
  kernel: Kernel;
  isOn: boolean;
}

/** The members of a lockspace after a start. */
export const membersOf = ({ members }: Start): readonly string[] => members.map(({ node }) => node).toSorted();

const noKernel = (): Kernel => ({
  spaces: new Map(),
  saved: {},
  notes: [],
  lastStart: undefined,
  programs: new Map(),
  unmounting: new Set(),
});

export class Cluster {
  readonly #nodes = new Map<string, Node>();
  #parts: readonly Partition[] = [];
  readonly resets: string[] = [];
  #questions = 0;
  /** Stop requests that the kernels have not completed yet. */
  #stopping: { readonly node: Node; readonly boots: number; readonly space: string; readonly change: number }[] = [];
  /** Called for every start, before it takes effect. */
  readonly #onStart: (node: string, start: Start) => void;

  constructor(names: readonly string[], onStart: (node: string, start: Start) => void = () => undefined) {
    this.#onStart = onStart;
    for (const name of names) {
      const manager = new LockManager({ self: name, boot: `${name} boot 1`, address: () => name });
      this.#nodes.set(name, { name, boots: 1, incarnation: 1, manager, kernel: noKernel(), isOn: true });
    }
    this.split(names);
  }

  #node(name: string): Node {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  get names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  isOn(name: string): boolean {
    return this.#node(name).isOn;
  }

  // ---- events ----

  mount(name: string, space: string): void {
    const { kernel, isOn } = this.#node(name);
    if (!isOn || kernel.spaces.has(space)) return;
    kernel.spaces.set(space, { isStopped: true });
    this.#give(name, { type: 'wanted', space, want: 'join' });
  }

  unmount(name: string, space: string): void {
    const { kernel, isOn } = this.#node(name);
    // A file system that is in use cannot be unmounted.
    if (!isOn || kernel.spaces.get(space)?.members === undefined || kernel.programs.has(space)) return;
    kernel.unmounting.add(space);
    this.#give(name, { type: 'wanted', space, want: 'leave' });
  }

  /**
   * Changes the views while messages are in flight. Members of the same new partition receive the same number of them.
   */
  splitAfter(counts: readonly number[], ...parts: readonly (readonly string[])[]): void {
    for (const { members, queue } of this.#parts) {
      const messages = queue.splice(0);
      for (const [index, part] of parts.entries()) {
        const group = members.filter((name) => part.includes(name));
        this.#deliver({ members: group, queue: [] }, messages.slice(0, counts[index] ?? 0));
      }
    }
    this.split(...parts);
  }

  /** The node receives no more messages until the next view, but the others still count it as a member. */
  pause(name: string): void {
    this.#parts = this.#parts.map((part) => ({ ...part, members: part.members.filter((one) => one !== name) }));
  }

  /** The machine's program requests an exclusive lock on the lockspace's file, and waits for it. */
  lockFile(name: string, space: string): void {
    const { kernel, isOn } = this.#node(name);
    if (!isOn || kernel.spaces.get(space)?.members === undefined || kernel.programs.has(space)) return;
    if (kernel.unmounting.has(space)) return;
    kernel.programs.set(space, 'asks');
    this.#askFile(name, space, 'lock');
  }

  unlockFile(name: string, space: string): void {
    const { kernel, isOn } = this.#node(name);
    if (!isOn || kernel.programs.get(space) !== 'holds') return;
    kernel.programs.set(space, 'releasing');
    this.#askFile(name, space, 'unlock');
  }

  /** A signal reaches the program while it waits for the lock. */
  interruptWait(name: string, space: string): void {
    const { kernel, isOn } = this.#node(name);
    if (!isOn || kernel.programs.get(space) !== 'asks') return;
    kernel.programs.set(space, 'cancels');
    this.#askFile(name, space, 'cancel');
  }

  /** Members whose reports look like those of a release without cancel requests. */

  #askFile(name: string, space: string, what: 'lock' | 'unlock' | 'cancel'): void {
    this.#questions += 1;
    const part = { file: '1', owner: '1', pid: 1, start: '0', end: '9' };
    const how = { isExclusive: true, isPatient: true, isClose: false };
    this.#give(name, {
      type: 'fileLock',
      space,
      id: `${what} ${space} ${this.#questions}`,
      request: { what, ...part, ...how },
    });
  }

  /** Machines whose program holds or waits for the lock. */
  programs(space: string): readonly string[] {
    return [...this.#nodes.values()].flatMap(({ name, kernel }) => (kernel.programs.has(space) ? [name] : []));
  }

  /** Machines whose program currently holds the lock. */
  holders(space: string): readonly string[] {
    return [...this.#nodes.values()].flatMap(({ name, kernel }) =>
      kernel.programs.get(space) === 'holds' ? [name] : [],
    );
  }

  /** Forms these views from the nodes that are powered on. Unlisted nodes are isolated. */
  split(...parts: readonly (readonly string[])[]): void {
    this.#parts = parts
      .map((members) => ({ members: members.filter((name) => this.#node(name).isOn), queue: [] }))
      .filter(({ members }) => members.length > 0);
    for (const { members } of this.#parts) {
      const view = members.map((name) => ({ name, incarnation: this.#node(name).incarnation }));
      for (const name of members) {
        this.#give(name, { type: 'view', members: view });
        this.#sendFacts(name);
      }
    }
  }

  get parts(): readonly (readonly string[])[] {
    return this.#parts.map(({ members }) => members);
  }

  #clean = new Set<string>();

  #sendFacts(name: string): void {
    const members = this.#parts.find((part) => part.members.includes(name))?.members ?? [];
    const hasQuorum = members.length * 2 > this.names.length || this.names.length === 2;
    const unproven = this.names.filter((other) => !members.includes(other) && !this.#clean.has(other));
    this.#give(name, { type: 'facts', hasQuorum, unproven });
  }

  /** Powers the node off and then notifies the others. */
  fence(name: string): void {
    this.powerOff(name);
    this.reportFenced(name);
  }

  powerOff(name: string): void {
    const node = this.#node(name);
    node.isOn = false;
    node.kernel = noKernel();
    for (const part of this.#parts) part.members = part.members.filter((member) => member !== name);
  }

  /** Reports the node as fenced, whether or not it is off, to the partitions with quorum. */
  reportFenced(name: string): void {
    const { incarnation } = this.#node(name);
    this.#clean.add(name);
    for (const { members, queue } of this.#parts) {
      if (members.includes(name) || (members.length * 2 <= this.names.length && this.names.length !== 2)) continue;
      queue.push({ from: '', message: { node: name, incarnation } });
    }
    this.settle(1);
  }

  boot(name: string): void {
    const node = this.#node(name);
    if (node.isOn) return;
    node.isOn = true;
    node.boots += 1;
    node.incarnation += 1;
    this.#clean.delete(name);
    node.manager = new LockManager({ self: name, boot: `${name} boot ${node.boots}`, address: () => name });
  }

  /** Restarts the daemon. The machine and its mounts are unaffected. */
  restart(name: string): void {
    const node = this.#node(name);
    if (!node.isOn) return;
    node.incarnation += 1;
    const { kernel } = node;
    const { spaces, saved } = kernel;
    const has = [...spaces].filter(([, { members }]) => members !== undefined).map(([space]) => space);
    node.manager = new LockManager({
      self: name,
      boot: `${name} boot ${node.boots}`,
      address: () => name,
      saved,
      has,
      fileLocks: kernel.notes,
    });
    this.split(...this.#parts.map(({ members }) => members));
    for (const [space, { members }] of spaces)
      if (members === undefined) this.#give(name, { type: 'wanted', space, want: 'join' });
    // The host reads the kernel's open requests again, which may be slower than the first view.
    for (const space of kernel.unmounting) this.#give(name, { type: 'wanted', space, want: 'leave' });
  }

  // ---- delivery ----

  /** Delivers messages until none is in flight, or up to `most` in each partition. */
  settle(most = 10_000): void {
    for (let count = 0; count < most; count += 1) {
      const hasMessages = this.#parts.some(({ queue }) => queue.length > 0);
      if (!hasMessages && this.#stopping.length === 0) return;
      for (const part of this.#parts) this.#deliver(part, part.queue.splice(0, 1));
      if (!hasMessages || count % 3 === 2) this.#stopNext();
    }
  }

  #stopNext(): void {
    const next = this.#stopping.shift();
    if (next === undefined || next.boots !== next.node.boots || !next.node.isOn) return;
    const { node, space, change } = next;
    const held = node.kernel.spaces.get(space);
    if (held !== undefined) held.isStopped = true;
    this.#give(node.name, { type: 'locksStopped', space, change });
  }

  #deliver({ members }: Partition, messages: Partition['queue']): void {
    for (const { from, message } of messages) {
      for (const name of members) {
        if (from === '') {
          const { node, incarnation } = message as { node: string; incarnation: number };
          this.#give(name, { type: 'fenced', node, incarnation });
          this.#sendFacts(name);
        } else this.#give(name, { type: 'delivered', from, message });
      }
    }
  }

  #give(name: string, input: LocksInput): void {
    const node = this.#node(name);
    if (!node.isOn) return;
    for (const effect of node.manager.step(input)) this.#do(node, effect);
  }

  #do(node: Node, effect: LocksEffect): void {
    const { name, kernel } = node;
    switch (effect.type) {
      case 'send': {
        const { message } = effect;
        this.#parts.find(({ members }) => members.includes(name))?.queue.push({ from: name, message });
        break;
      }
      case 'stopLocks': {
        if (!kernel.spaces.has(effect.space)) throw new Error(`${name} has no ${effect.space} to stop`);
        this.#stopping.push({ node, boots: node.boots, space: effect.space, change: effect.change });
        break;
      }
      case 'startLocks':
        this.#onStart(name, effect);
        kernel.lastStart = effect;
        kernel.spaces.set(effect.space, { members: membersOf(effect), isStopped: false });
        break;
      case 'releaseLocks':
        kernel.spaces.delete(effect.space);
        kernel.programs.delete(effect.space);
        kernel.unmounting.delete(effect.space);
        // The host performs kernel operations in order: a stop cannot complete after a later release.
        this.#stopping = this.#stopping.filter((one) => one.node !== node || one.space !== effect.space);
        break;
      case 'saveLocks':
        kernel.saved = effect.spaces;
        break;
      case 'saveFileLocks':
        if (effect.note.type === 'all') kernel.notes = [];
        kernel.notes.push(structuredClone(effect.note));
        break;
      case 'answerFileLock': {
        const [what, space = ''] = effect.id.split(' ');
        if (!kernel.programs.has(space)) break; // answered before the daemon was restarted
        const state = kernel.programs.get(space);
        if (what === 'unlock' || effect.answer.type === 'cancelled') kernel.programs.delete(space);
        else if (what === 'cancel') kernel.programs.set(space, state === 'cancels' ? 'asks' : 'holds');
        else if (state === 'cancels') kernel.programs.set(space, 'granted while cancelling');
        else if (kernel.programs.get(space) === 'asks') kernel.programs.set(space, 'holds');
        const holders = this.holders(space);
        if (holders.length > 1) throw new Error(`${holders.join(' and ')} have locked the same file`);
        break;
      }
      case 'resetSelf':
        if (!node.isOn) return;
        this.resets.push(name);
        this.powerOff(name);
        break;
      case 'report':
        if (effect.level === 'error') throw new Error(effect.text);
    }
  }

  // ---- observations ----

  status(name: string): LockManager['status'] {
    return this.#node(name).manager.status;
  }

  lastStart(name: string): Start | undefined {
    return this.#node(name).kernel.lastStart;
  }

  /** The lockspace's members according to each kernel that has it. */
  running(space: string): Readonly<Record<string, readonly string[]>> {
    return Object.fromEntries(
      [...this.#nodes.values()].flatMap(({ name, kernel }) => {
        const members = kernel.spaces.get(space)?.members;
        return members === undefined ? [] : [[name, members]];
      }),
    );
  }

  isStopped(name: string, space: string): boolean {
    return this.#node(name).kernel.spaces.get(space)?.isStopped ?? true;
  }

  /** Nodes whose mount has not completed. */
  waiting(space: string): readonly string[] {
    return [...this.#nodes.values()]
      .filter(({ kernel }) => kernel.spaces.has(space) && kernel.spaces.get(space)?.members === undefined)
      .map(({ name }) => name);
  }
}
