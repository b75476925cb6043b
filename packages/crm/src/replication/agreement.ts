/**
 * Brings all members of a new view to one CIB, and to a DC that each of them knows.
 *
 *   viewInstalled   departures enter the status (all survivors do the same)
 *   viewActive      all came from one view together → agreed at once; else `hello`, then the newest CIB as `state`
 *   agreed          one CIB everywhere; what was delivered meanwhile is applied now; the DC is known to all
 *
 * While a view is not agreed nothing is applied: messages wait, in their order. So a `state` is at its delivery what it
 * was at its sending, and no member applies a change to a CIB that others do not have.
 *
 * Where members have lost their CIB and no other has one, no `state` is sent: nothing is started or stopped in this view,
 * until a member comes that has one, or an operator has them go on without.
 */
import { type CibVersion, compareVersions, formatVersion, type Replica, type ReplicaState } from '@systole/cib';
import type { QueueUsage } from '@systole/kernel';
import { reconciled } from './apply-message.ts';
import type { CrmInput, CrmOptions, LastCommit } from '../context/contract.ts';
import type { CrmContext } from '../context/crm-context.ts';
import type { ControllerMessage, Hello, Position, GaveWay, StatePart } from '../context/messages.ts';
import { report } from '../context/reports.ts';
import { featureSet, keepsWhatGaveWay, sendsStateInParts } from '../context/feature-set.ts';
import { gaveWay, wasInterrupted } from './gave-way.ts';
import type { MessageQueue } from './message-queue.ts';
import type { LocalNodeState } from '../member/local-node-state.ts';
import { newestCibHolderOf, dcOf, losersOf } from './newest-cib-and-dc.ts';
import { joinState, splitState } from './state-parts.ts';
import { candidates, type View } from './view.ts';

const noVersion: CibVersion = { adminEpoch: 0, epoch: 0, updates: 0 };

/** At most so many messages wait for the agreement; further ones are dropped and reported. */
const bufferedMax = 16_384;

export interface Delivered {
  readonly from: string;
  readonly position: Position;
  readonly isTransitional: boolean;
  readonly messageId?: number;
  readonly message: ControllerMessage;
}

export interface AgreementParts {
  readonly options: CrmOptions;
  readonly context: CrmContext;
  readonly replica: Replica;
  readonly messageQueue: MessageQueue;
  readonly localState: LocalNodeState;
  /** A different CIB has replaced that of this node. */
  readonly replaced: (ours: ReplicaState, theirs: ReplicaState) => void;
  /** The members of this view have one CIB. */
  readonly agreed: (view: View) => void;
}

export class Agreement {
  readonly #parts: AgreementParts;
  #view: View | undefined;
  /** Members that came with this node from the last view, if this node had the CIB of that view. */
  #companions: readonly string[] = [];
  #lineage: number;
  #features: ReadonlyMap<string, number>;
  #buffered: Delivered[] = [];
  /** The parts of this view's CIB that have been delivered so far. */
  #stateParts: string[] = [];
  /** This node had a CIB that is gone; what it has instead is older, or nothing. */
  #hasLost: boolean;
  #isForced = false;
  #lastCommit: LastCommit | undefined;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
    const { self, saved } = parts.options;
    this.#hasLost = saved?.hasLost === true;
    this.#lineage = this.#hasLost ? 0 : (saved?.lineage ?? 0);
    this.#lastCommit = saved?.lastCommit;
    this.#features = new Map([[self, featureSet]]);
  }

  get view(): View | undefined {
    return this.#view;
  }

  get isReached(): boolean {
    return this.#view?.agreedAt !== undefined;
  }

  /** What all members can do: they must make the same of each message. */
  get commonFeatureSet(): number {
    return Math.min(...(this.#view?.members ?? []).map(({ name }) => this.#featuresOf(name)), featureSet);
  }

  #featuresOf(name: string): number {
    return this.#features.get(name) ?? featureSet;
  }

  /** The last quorate view whose CIB this node has. */
  get lineage(): number {
    return this.#lineage;
  }

  get lastCommit(): LastCommit | undefined {
    return this.#lastCommit;
  }

  /** The present configuration is that of a stable, quorate view. */
  changeCommitted(): void {
    const members = this.#view?.members.map(({ name }) => name) ?? [];
    this.#lastCommit = { epoch: this.#parts.replica.cib.version.epoch, members };
  }

  /** Members have lost the CIB, and none has one: a sentence for an operator. */
  get loss(): string | undefined {
    const view = this.#view;
    if (view === undefined || view.agreedAt !== undefined) return undefined;
    const heard = candidates(view);
    const losers = heard.length < view.members.length ? [] : losersOf(heard);
    if (losers.length === 0) return undefined;
    const who = `${losers.join(' and ')} ${losers.length === 1 ? 'has' : 'have'} lost the configuration`;
    const { previous } = newestCibHolderOf(heard);
    const rest = previous === undefined ? 'an empty one' : `an older one, ${formatVersion(previous.version)}`;
    return `${who}, and no member has it: switch on a node that has; "systole quorum force" goes on with ${rest}`;
  }

  /** An operator has the members go on with what they have: told with the next view. */
  acceptLoss(): void {
    this.#isForced = true;
  }

  get queueUsage(): QueueUsage {
    return { queue: 'crm messages before agreement', count: this.#buffered.length, max: bufferedMax };
  }

  viewEnding(survivors: readonly string[]): void {
    const view = this.#view;
    // A view that never became active here may have been so elsewhere, and agreed on at once by those who had come into it
    // together. Nothing was said in it, else it would have become active here too: they have one CIB still. (Simulator,
    // seed 2888: one of them waited in the next view for hellos that the others saw no need for.)
    const isOne = view?.agreedAt !== undefined || (view?.isActive === false && this.#cameTogether(view));
    this.#companions = isOne ? survivors : [];
  }

  viewInstalled({ number, members }: Extract<CrmInput, { type: 'viewInstalled' }>): void {
    // Messages that came before the agreement were applied by no member: their senders send them again.
    for (const { message, messageId } of this.#buffered.splice(0)) {
      if (messageId !== undefined) this.#parts.messageQueue.again(messageId, message);
    }
    this.#stateParts = [];
    this.#view = { number, members, isActive: false, hellos: new Map() };
  }

  /** True if it was not active before. */
  viewActive(): boolean {
    const view = this.#view;
    if (view === undefined || view.isActive) return false;
    view.isActive = true;
    return true;
  }

  /** Are the CIBs known to be equal, or must they be compared first? */
  compareCibs(): void {
    const view = this.#view;
    if (view === undefined) return;
    if (this.#cameTogether(view)) {
      this.#parts.agreed(view);
      return;
    }
    const { options, replica, messageQueue } = this.#parts;
    const hello: Hello = {
      type: 'hello',
      incarnation: options.incarnation,
      lineage: this.#lineage,
      version: this.#hasLost ? noVersion : replica.cib.version,
      digest: replica.digest(),
      featureSet,
      ...(this.#hasLost ? this.#whatIsLeft() : {}),
      ...(this.#isForced ? { isForced: true } : {}),
    };
    messageQueue.post(hello, true);
  }

  #whatIsLeft(): Pick<Hello, 'hasLost' | 'previous'> {
    const { saved } = this.#parts.options;
    const { version } = this.#parts.replica.cib;
    const hasPrevious = saved !== undefined && compareVersions(version, noVersion) > 0;
    return { hasLost: true, ...(hasPrevious ? { previous: { lineage: saved.lineage, version } } : {}) };
  }

  /** All of them were in one view before this one, and had its CIB. */
  #cameTogether({ members }: View): boolean {
    return members.every(({ name }) => this.#companions.includes(name));
  }

  helloDelivered(from: string, hello: Hello): void {
    const view = this.#view;
    if (view === undefined || view.agreedAt !== undefined) return;
    view.hellos.set(from, hello);
    if (!view.members.every(({ name }) => view.hellos.has(name))) return;
    this.#features = new Map([...view.hellos].map(([name, member]) => [name, member.featureSet]));
    const { options, replica, messageQueue } = this.#parts;
    const { loss } = this;
    if (loss !== undefined) {
      this.#parts.context.emit(report('error', 'cib.lost', loss, {}));
      return;
    }
    if (newestCibHolderOf(candidates(view)).name === options.self) {
      messageQueue.post({ type: 'state', replica: replica.state }, true);
    }
  }

  /** Messaging has refused this node's `state`. */
  stateTooLarge(): void {
    const { context, replica, messageQueue } = this.#parts;
    if (this.commonFeatureSet >= sendsStateInParts) {
      for (const part of splitState(replica.state)) messageQueue.post(part, true);
      return;
    }
    const text =
      'the CIB is too large for one message, and a member of an earlier release cannot receive it in parts: upgrade or stop that member';
    context.emit(report('error', 'cib.tooLarge', text, {}));
  }

  statePartDelivered(from: string, { index, count, text }: StatePart): void {
    if (this.isReached || index !== this.#stateParts.length) return;
    if (this.#stateParts.push(text) < count) return;
    const replica = joinState(this.#stateParts.splice(0));
    if (replica.ok) this.stateDelivered(from, { type: 'state', replica: replica.value });
    else
      this.#parts.context.emit(
        report('error', 'message.refused', `the CIB from ${from} is unreadable: ${replica.error}`, { from }),
      );
  }

  /** The newest CIB is here: all members go on from it, the one that sent it too. */
  stateDelivered(from: string, { replica: theirs }: Extract<ControllerMessage, { type: 'state' }>): void {
    const view = this.#view;
    if (view === undefined || view.agreedAt !== undefined) return;
    const heard = candidates(view);
    if (heard.length < view.members.length || newestCibHolderOf(heard).name !== from) return;
    const { options, replica, localState, replaced, agreed } = this.#parts;
    const before = replica.cib;
    localState.remember(before);
    const isAnother =
      compareVersions(theirs.cib.version, before.version) !== 0 ||
      heard.some(({ lineage }) => lineage !== this.#lineage);
    if (from !== options.self && isAnother) {
      const text = `taking over CIB ${formatVersion(theirs.cib.version)} from ${from}; ours was ${formatVersion(before.version)}`;
      this.#parts.context.emit(report('info', 'cib.takenOver', text, { from }));
    }
    const { previous } = this.#hasLost ? this.#whatIsLeft() : {};
    if (from !== options.self && previous !== undefined && previous.version.epoch > theirs.cib.version.epoch) {
      const [had, taken] = [previous.version, theirs.cib.version].map(formatVersion);
      const text = `this node had lost CIB ${had} or a later one, and the newest of the members is ${taken}: changes may be missing`;
      this.#parts.context.emit(report('error', 'cib.older', text, { from }));
    }
    // What a member did while it had another CIB is not in this one: until its join tells, what it runs is unknown.
    // (Simulator, seed 1778: a minority had stopped its services, and the CIB it came back to said that they ran.)
    const digest = heard.find(({ name }) => name === from)?.digest;
    const together = heard.filter((candidate) => candidate.digest === digest).map(({ name }) => name);
    const cib = reconciled(
      theirs.cib,
      view.members.filter(({ name }) => together.includes(name)),
    );
    const ours = replica.state;
    const isDifferent = !together.includes(options.self);
    const successors = heard.filter(({ lineage }) => lineage > this.#lineage).map(({ name }) => name);
    const lost = from === options.self ? undefined : gaveWay(ours, theirs);
    const isRolledBack = lost !== undefined && wasInterrupted(ours, theirs, this.#lastCommit, successors);
    if (isDifferent) this.#lastCommit = undefined;
    replica.install({ cib, records: theirs.records }, { force: true });
    // Also without quorum: this copy may become the last one, and must not give way to an older CIB (simulator, seed 620187).
    this.#lineage = newestCibHolderOf(heard).lineage;
    if (isRolledBack) {
      const text = 'rolled back a configuration change that a membership change interrupted before it was acknowledged';
      this.#parts.context.emit(report('info', 'cib.rolledBack', text, {}));
    } else if (lost !== undefined) this.#keep(lost);
    if (isDifferent) replaced(ours, replica.state);
    this.#parts.context.emit({ type: 'cibChanged', before, after: cib, isConfiguration: true, isWhole: true });
    agreed(view);
  }

  /** Sends the replaced configuration to all, so that it becomes one of the earlier configurations. */
  #keep(lost: GaveWay): void {
    this.#parts.context.emit(report('warn', 'cib.gaveWay', `this node had ${lost.what}`, {}));
    if (this.commonFeatureSet >= keepsWhatGaveWay) this.#parts.messageQueue.post(lost);
  }

  /** Notes that the view is agreed; returns its DC. */
  reached(view: View, isQuorate: boolean): string {
    view.agreedAt = this.#parts.context.now;
    this.#hasLost = false;
    this.#isForced = false;
    if (isQuorate) this.quorumHeld();
    const ranked = view.members.map(({ name }) => ({ name, featureSet: this.#featuresOf(name) }));
    return dcOf(ranked) ?? this.#parts.options.self;
  }

  /** An agreed view's CIB is the newest from the moment that the view holds quorum. */
  quorumHeld(): void {
    if (this.#view?.agreedAt === undefined) return;
    if (this.#lineage !== this.#view.number) this.changeCommitted();
    this.#lineage = this.#view.number;
  }

  /** Keeps a message until the view is agreed. */
  hold(delivered: Delivered): void {
    if (this.#buffered.length < bufferedMax) this.#buffered.push(delivered);
    else {
      const text = 'too many messages wait for the members to agree on a CIB';
      this.#parts.context.emit(report('error', 'message.dropped', text, {}));
    }
  }

  /** What waited for agreement, in its order. */
  takeHeld(): readonly Delivered[] {
    return this.#buffered.splice(0);
  }
}
