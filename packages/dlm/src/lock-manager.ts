/**
 * Keeps the kernel's lockspace membership in step with the other members of the cluster.
 *
 * In a new view in which any member uses a lockspace, all members report their state and derive the same result from
 * the same reports. When a node wants to join or leave, or is confirmed to be down, a membership change follows: all
 * participants stop locking, confirm that they have stopped, and restart with the new members.
 *
 * A node that is lost but not yet fenced changes nothing. It may return, and its kernel still holds its locks.
 */
import { type Instant, type Subsystem, unreachable } from '@systole/kernel';
import { checkLockMessage } from './check-message.ts';
import { FileLocks } from './file-locks.ts';
import type {
  FileLockNote,
  Holder,
  LockMessage,
  LocksEffect,
  LocksInput,
  LockspaceRecord,
  LockspaceStatus,
  LockWait,
  Want,
} from './contract.ts';
import { Lockspace } from './lockspace.ts';

interface LocksOptions {
  readonly self: string;
  /** The unique id of this machine's current boot. */
  readonly boot: string;
  /** The address at which other kernels reach this one. */
  readonly address: () => string;
  /** The state saved by the daemon's previous run during this boot. */
  readonly saved?: Readonly<Record<string, LockspaceRecord>>;
  /** Lockspaces that were already active in the kernel when the daemon started. */
  readonly has?: readonly string[];
  readonly fileLocks?: readonly FileLockNote[];
}

type Report = Extract<LockMessage, { kind: 'report' }>;

export class LockManager implements Subsystem<LocksInput, LocksEffect> {
  readonly #self: string;
  readonly #boot: string;
  readonly #address: () => string;
  #spaces = new Map<string, Lockspace>();
  /** Lockspaces that are active in this machine's kernel. */
  readonly #has: Set<string>;
  /** Lockspaces that the kernel of a member has started, as far as the reports and changes of this view show. */
  #startedByMembers = new Set<string>();
  /**
   * The last change of any lockspace that has emptied in this view. A new one continues from there, because a member that
   * has not seen it empty would otherwise report the record with the higher number.
   */
  #emptiedAt = 0;
  readonly #wants = new Map<string, Want>();
  /** Membership changes for which this node must stop locking as soon as that is allowed, by lockspace. */
  readonly #toStop = new Map<string, number>();
  /** The incarnation of each member of the view. */
  #members: ReadonlyMap<string, number> = new Map();
  #reports = new Map<string, Report>();
  #hasReported = false;
  /** Whether all members have reported, so that all have the same state. */
  #isAgreed = false;
  /** Fencing confirmations that arrived before all reports were in. */
  #fenced: Extract<LocksInput, { type: 'fenced' }>[] = [];
  #hasQuorum = false;
  #unproven: readonly string[] = [];
  #effects: LocksEffect[] = [];
  readonly #fileLocks: FileLocks;

  constructor({ self, boot, address, saved = {}, has = [], fileLocks = [] }: LocksOptions) {
    this.#self = self;
    this.#boot = boot;
    this.#address = address;
    this.#has = new Set(has);
    const parts = {
      self,
      emit: (effect: LocksEffect) => void this.#effects.push(effect),
      isComplete: (space: string) => this.#isAgreed && this.#spaces.get(space)?.live.every(this.#isPresent) === true,
    };
    this.#fileLocks = new FileLocks(parts, fileLocks);
    for (const [name, record] of Object.entries(saved))
      this.#spaces.set(name, Lockspace.agreed([withoutIncarnations(record)]));
  }

  step(input: LocksInput, _now?: Instant): readonly LocksEffect[] {
    this.#effects = [];
    switch (input.type) {
      case 'view':
        this.#members = new Map(input.members.map(({ name, incarnation }) => [name, incarnation]));
        this.#reports = new Map();
        this.#hasReported = false;
        this.#isAgreed = false;
        this.#fenced = [];
        this.#toStop.clear();
        this.#fileLocks.viewChanged();
        if (this.isInUse) this.#report();
        break;
      case 'delivered':
        this.#delivered(input.from, input.message);
        break;
      case 'fenced':
        if (!this.#isAgreed) this.#fenced.push(input);
        this.#nodeFenced(input);
        break;
      case 'facts':
        this.#hasQuorum = input.hasQuorum;
        this.#unproven = input.unproven;
        this.#stopWhereAllowed();
        break;
      case 'wanted':
        this.#wants.set(input.space, input.want);
        if (this.#isAgreed) this.#send({ kind: 'wants', space: input.space, want: input.want });
        else if (!this.#hasReported && this.#members.size > 0) this.#report();
        break;
      case 'locksStopped':
        this.#stopped(input.space, input.change);
        break;
      case 'fileLock': {
        const message = { kind: 'fileLock', space: input.space, id: input.id, request: input.request } as const;
        this.#fileLocks.ask(message);
        if (this.#isAgreed) this.#send(message);
        break;
      }
      default:
        unreachable(input);
    }
    return this.#effects;
  }

  /** Whether any lockspace is active in this machine's kernel. */
  get isSharing(): boolean {
    return this.#has.size > 0;
  }

  /** Whether any node uses a lockspace, or this node wants to. */
  get isInUse(): boolean {
    return this.#spaces.size > 0 || this.#wants.size > 0;
  }

  /** The members of each lockspace and what it is waiting for. */
  get status(): readonly LockspaceStatus[] {
    const names = new Set([...this.#spaces.keys(), ...this.#wants.keys()]);
    return [...names].toSorted().map((name) => {
      const waitsFor = this.#waitOf(name);
      const members = this.#spaces.get(name)?.live.toSorted() ?? [];
      return { name, members, ...(waitsFor === undefined ? {} : { waitsFor }) };
    });
  }

  #waitOf(name: string): LockWait | undefined {
    const space = this.#spaces.get(name);
    const absent = space?.participants.filter((node) => !this.#members.has(node)) ?? [];
    if (absent.length > 0) return { what: 'proof', nodes: absent };
    if (!this.#isAgreed) {
      const nodes = [...this.#members.keys()].filter((node) => !this.#reports.has(node));
      return { what: 'report', nodes };
    }
    if (this.#toStop.has(name))
      return this.#hasQuorum ? { what: 'proof', nodes: this.#unproven } : { what: 'quorum', nodes: [] };
    const awaited = space?.awaited ?? [];
    return awaited.length === 0 ? undefined : { what: 'stop', nodes: awaited };
  }

  // ---- agreement ----

  #report(): void {
    this.#hasReported = true;
    this.#send({
      kind: 'report',
      boot: this.#boot,
      address: this.#address(),
      wants: Object.fromEntries(this.#wants),
      has: [...this.#has],
      fileLocks: this.#fileLocks.counts,
      spaces: Object.fromEntries([...this.#spaces].map(([name, space]) => [name, space.record])),
    });
  }

  #delivered(from: string, value: unknown): void {
    const checked = checkLockMessage(value);
    if (!checked.ok) {
      const text = `${from} sent a lock manager message that this release does not understand: ${checked.error}`;
      this.#effects.push({ type: 'report', level: 'error', event: 'locks.malformed', text, fields: { from } });
      return;
    }
    if (!this.#members.has(from)) return;
    const message = checked.value;
    if (message.kind === 'report') {
      this.#reports.set(from, message);
      if (!this.#hasReported) this.#report();
      if (!this.#isAgreed && [...this.#members.keys()].every((node) => this.#reports.has(node))) this.#agree();
      return;
    }
    if (!this.#isAgreed) return; // sent in an earlier view; the sender's report has the same information
    if (message.kind === 'fileLock') {
      this.#fileLocks.requested(from, message);
      return;
    }
    if (message.kind === 'fileTable') {
      this.#fileLocks.received(from, message);
      return;
    }
    const space = this.#space(message.space);
    if (message.kind === 'stopped') space.stopped(from, message.change, message.hasFileLocks);
    else if (message.want === 'join') space.wantsToJoin(from, this.#holderOf(from));
    else {
      space.ended(from, 'left');
      if (from === this.#self) this.#release(message.space);
    }
    this.#advance(message.space);
  }

  #space(name: string): Lockspace {
    const change = this.#emptiedAt;
    const space = this.#spaces.get(name) ?? Lockspace.agreed([{ change, begun: change, holders: {} }]);
    this.#spaces.set(name, space);
    return space;
  }

  #holderOf(node: string): Holder {
    return { boot: this.#reports.get(node)?.boot ?? '', incarnation: this.#members.get(node) ?? 0 };
  }

  /** Merges the reports of all members. Afterwards every member has the same state, whatever it knew before. */
  #agree(): void {
    this.#isAgreed = true;
    this.#emptiedAt = 0;
    const reports = [...this.#reports].toSorted(([a], [b]) => (a < b ? -1 : 1));
    this.#startedByMembers = new Set(reports.flatMap(([, { has }]) => has));
    const names = new Set(reports.flatMap(([, { spaces, wants }]) => [...Object.keys(spaces), ...Object.keys(wants)]));
    this.#spaces = new Map([...names].toSorted().map((name) => [name, this.#agreedSpace(name, reports)]));
    for (const input of this.#fenced.splice(0)) this.#nodeFenced(input);
    const reported = this.#reports.get(this.#self)?.wants ?? {};
    for (const [space, want] of this.#wants) {
      if (reported[space] !== want) this.#send({ kind: 'wants', space, want });
      else if (want === 'leave') this.#release(space);
    }
    this.#checkOwn();
    for (const [name, space] of this.#spaces) {
      const sharing = space.live.filter((node) => this.#reports.get(node)?.has.includes(name) === true);
      if (sharing.includes(this.#self))
        this.#fileLocks.agreed(name, new Map(sharing.map((node) => [node, this.#reports.get(node)?.fileLocks[name]])));
    }
    for (const message of this.#fileLocks.unanswered) this.#send(message);
    for (const name of this.#spaces.keys()) this.#advance(name);
  }

  #agreedSpace(name: string, reports: readonly (readonly [string, Report])[]): Lockspace {
    const known = reports.flatMap(([, { spaces }]) => spaces[name] ?? []);
    const starts = new Set(
      reports.flatMap(([, { has, spaces }]) => (has.includes(name) ? [spaces[name]?.change] : [])),
    );
    const space = Lockspace.agreed(known, starts.size > 1);
    for (const [node, { boot, has, wants }] of reports) {
      const holder = space.holder(node);
      if (holder !== undefined && holder.boot !== boot) space.ended(node, 'down');
      else if (wants[name] === 'leave' || (!has.includes(name) && wants[name] !== 'join')) space.ended(node, 'left');
      else space.seen(node, this.#members.get(node) ?? 0);
      if (wants[name] === 'join') space.wantsToJoin(node, this.#holderOf(node));
    }
    return space;
  }

  /**
   * Resets this node if the others have continued without it. Its locks are then invalid, and a write to a mounted file
   * system could corrupt it.
   */
  #checkOwn(): void {
    for (const name of this.#has) {
      const own = this.#spaces.get(name)?.holder(this.#self);
      // `left`: the previous daemon has announced an unmount. The kernel still waits for it, so the host repeats the request.
      if (own?.boot === this.#boot && own.fate !== 'down') continue;
      const reason = `the other nodes consider this node dead and have removed it from lockspace ${name}: it must not write any more`;
      this.#effects.push({ type: 'resetSelf', reason });
    }
  }

  /**
   * Marks a fenced node as down, unless the fencing was requested for an earlier incarnation than the one that is
   * known.
   */
  #nodeFenced({ node, incarnation }: Extract<LocksInput, { type: 'fenced' }>): void {
    if ((this.#members.get(node) ?? 0) > incarnation) return;
    for (const [name, space] of this.#spaces) {
      if ((space.holder(node)?.incarnation ?? 0) > incarnation) continue;
      space.ended(node, 'down');
      if (this.#isAgreed) this.#advance(name);
    }
    if (node === this.#self && this.#isAgreed) this.#checkOwn();
  }

  // ---- local actions ----

  #advance(name: string): void {
    const space = this.#spaces.get(name);
    if (space === undefined) return;
    for (let step = space.advance(this.#isPresent); step !== undefined; step = space.advance(this.#isPresent)) {
      if (step.type === 'begun') {
        if (space.participants.includes(this.#self)) this.#toStop.set(name, step.change);
        this.#save();
        this.#stopWhereAllowed();
        continue;
      }
      this.#toStop.delete(name);
      this.#startedByMembers.add(name);
      if (space.isEmpty) {
        this.#emptiedAt = Math.max(this.#emptiedAt, space.record.change);
        this.#spaces.delete(name);
      }
      this.#save();
      if (step.members.has(this.#self)) this.#start(name, step.members, step.died);
      this.#fileLocks.membersChanged(name, [...step.members.keys()], step.holding);
    }
  }

  readonly #isPresent = (node: string): boolean => this.#members.has(node);

  #start(name: string, members: ReadonlyMap<string, Holder>, died: ReadonlyMap<string, Holder>): void {
    const isNew = !this.#has.has(name);
    this.#has.add(name);
    if (this.#wants.get(name) === 'join') this.#wants.delete(name);
    this.#effects.push({
      type: 'startLocks',
      space: name,
      members: [...members].map(([node, { boot }]) => ({
        node,
        boot,
        address: this.#reports.get(node)?.address ?? '',
      })),
      died: Object.fromEntries([...died].map(([node, { boot }]) => [node, boot])),
      isNew,
    });
    const lost = died.size === 0 ? '' : `, without ${[...died.keys()].join(', ')}, confirmed to be down`;
    const text = `${name}: locks are shared by ${[...members.keys()].toSorted().join(', ')}${lost}`;
    this.#effects.push({ type: 'report', level: 'info', event: 'locks.started', text, fields: { space: name } });
  }

  #release(name: string): void {
    this.#has.delete(name);
    this.#wants.delete(name);
    this.#effects.push({ type: 'releaseLocks', space: name });
  }

  /**
   * Stops locking for the pending changes that may proceed. A change requires quorum. If no present member has the
   * lockspace yet, absent nodes might, so all of them must first be confirmed to be down.
   */
  #stopWhereAllowed(): void {
    if (!this.#hasQuorum) return;
    for (const [name, change] of this.#toStop) {
      const space = this.#spaces.get(name);
      if (space === undefined) continue;
      // A node whose join was interrupted by a membership change counts as live, although its kernel has no lockspace yet.
      const isFirstStart = space.live.length === 0 || !this.#startedByMembers.has(name);
      if (isFirstStart && this.#unproven.length > 0) continue;
      this.#toStop.delete(name);
      if (this.#has.has(name)) this.#effects.push({ type: 'stopLocks', space: name, change });
      else this.#stopped(name, change);
    }
  }

  #stopped(space: string, change: number): void {
    this.#send({ kind: 'stopped', space, change, hasFileLocks: this.#fileLocks.has(space) });
  }

  #save(): void {
    const spaces = Object.fromEntries([...this.#spaces].map(([name, space]) => [name, space.record]));
    this.#effects.push({ type: 'saveLocks', spaces });
  }

  #send(message: LockMessage): void {
    this.#effects.push({ type: 'send', message });
  }
}

/**
 * Clears the incarnations in a saved record. After all daemons have restarted, the cluster no longer knows them, and
 * fences missing nodes without an incarnation.
 */
const withoutIncarnations = (record: LockspaceRecord): LockspaceRecord => ({
  ...record,
  holders: Object.fromEntries(
    Object.entries(record.holders).map(([node, holder]) => [node, { ...holder, incarnation: 0 }]),
  ),
});
