/**
 * State transfer: brings all members of a new view to the same CIB, and to a DC that each of them knows.
 *
 *     viewInstalled   all survivors apply the same departures to the status
 *     viewActive      if all came from the same view, agreement is immediate; otherwise `hello`, then `state`
 *     agreed          all have the same CIB and know the DC; messages delivered meanwhile are applied now
 *
 * Invariant: no message is applied until the view is agreed; messages are buffered in order. A `state` is therefore
 * still current when it is delivered, and no member applies a change to a CIB that the others do not have.
 *
 * If members have lost their CIB and no other member has one, no `state` is sent. Nothing is started or stopped until a
 * member with a CIB joins, or an operator forces the cluster to proceed.
 */
import {
  type CibVersion,
  compareVersions,
  formatVersion,
  type Replica,
  type ReplicaState,
  withCopiesInConfiguration,
} from '@systole/cib';
import type { QueueUsage } from '@systole/kernel';
import { reconciled } from './apply-message.ts';
import type { CrmInput, CrmOptions, LastCommit } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import type { ControllerMessage, Hello, Position, SupersededMessage, StatePart } from '../contract/messages.ts';
import { compareRanks, type Rank, rankIn } from '../contract/rank.ts';
import { report } from '../contract/reports.ts';
import { featureSet, storesCopiesInStatus } from '../contract/feature-set.ts';
import { gaveWay, wasInterrupted } from './superseded.ts';
import type { MessageQueue } from './message-queue.ts';
import type { LocalNodeState } from '../member/local-node-state.ts';
import { newestCibHolderOf, dcOf, losersOf, offerOf } from './newest-cib-and-dc.ts';
import { type Ranking, rankingAfter, rankingAtStart, type RankingEvent, rankOfChange } from './ranking.ts';
import { joinState, splitState } from './state-parts.ts';
import { candidates, type View } from './view.ts';

const noVersion: CibVersion = { adminEpoch: 0, epoch: 0, updates: 0 };

/** Maximum number of messages buffered before agreement. Further ones are dropped and reported. */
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
  /** Called when a different CIB has replaced this node's. */
  readonly replaced: (ours: ReplicaState, theirs: ReplicaState) => void;
  /** Called when the members of this view have agreed on one CIB. */
  readonly agreed: (view: View) => void;
}

export class Agreement {
  readonly #parts: AgreementParts;
  #view: View | undefined;
  /** The members that came from the last view together with this node, provided that this node had that view's CIB. */
  #companions: readonly string[] = [];
  #ranking: Ranking;
  /** The last agreed view that held quorum. */
  #quorateView: View | undefined;
  /** Includes the nodes that have left since this daemon started. */
  #features: ReadonlyMap<string, number>;
  #buffered: Delivered[] = [];
  /** The parts of this view's CIB that have been delivered so far. */
  #stateParts: string[] = [];
  /** This node has lost its CIB, and has only an older or empty one. */
  #hasLost: boolean;
  #isForced = false;
  #lastCommit: LastCommit | undefined;

  constructor(parts: AgreementParts) {
    this.#parts = parts;
    const { self, saved } = parts.options;
    this.#hasLost = saved?.hasLost === true;
    this.#ranking = rankingAtStart(saved === undefined || this.#hasLost ? { lineage: 0 } : rankIn(saved));
    this.#lastCommit = saved?.lastCommit;
    this.#features = new Map([[self, featureSet]]);
  }

  get view(): View | undefined {
    return this.#view;
  }

  get isReached(): boolean {
    return this.#view?.agreedAt !== undefined;
  }

  /** The lowest feature set among the members. All must apply each message identically. */
  get commonFeatureSet(): number {
    return Math.min(...(this.#view?.members ?? []).map(({ name }) => this.#featuresOf(name)), featureSet);
  }

  #featuresOf(name: string): number {
    return this.#features.get(name) ?? featureSet;
  }

  get rank(): Rank {
    return this.#ranking.rank;
  }

  get rankOfChange(): Rank {
    return rankOfChange(this.#ranking);
  }

  #updateRanking(event: RankingEvent): void {
    this.#ranking = rankingAfter(this.#ranking, event);
  }

  get lastCommit(): LastCommit | undefined {
    return this.#lastCommit;
  }

  /** Records that the current configuration belongs to a stable, quorate view. */
  changeCommitted(): void {
    const members = this.#view?.members.map(({ name }) => name) ?? [];
    this.#lastCommit = { epoch: this.#parts.replica.cib.version.epoch, members };
  }

  /** An explanation for the operator if members have lost the CIB and none has one. */
  get loss(): string | undefined {
    const view = this.#view;
    if (view === undefined || view.agreedAt !== undefined) return undefined;
    const heard = candidates(view);
    const losers = heard.length < view.members.length ? [] : losersOf(heard);
    if (losers.length === 0) return undefined;
    const summary = `${losers.join(' and ')} ${losers.length === 1 ? 'has' : 'have'} lost the configuration`;
    const { previous } = newestCibHolderOf(heard);
    const rest =
      previous === undefined ? 'an empty configuration' : `an older configuration (${formatVersion(previous.version)})`;
    return `${summary}, and no member has a copy: start a node that has one, or run "systole quorum force" to continue with ${rest}`;
  }

  /** Lets the members proceed with whatever CIB they have. The others learn of it from the next view's `hello`. */
  acceptLoss(): void {
    this.#isForced = true;
  }

  get queueUsage(): QueueUsage {
    return { queue: 'crm messages before agreement', count: this.#buffered.length, max: bufferedMax };
  }

  viewEnding(survivors: readonly string[]): void {
    const view = this.#view;
    // A view that never became active here may have done so elsewhere, and been agreed immediately by members that
    // entered it together. No message was delivered in it, or it would have become active here too, so they still share
    // one CIB. Otherwise this node would wait in the next view for hellos that the others see no need to send.
    const isOne = view?.agreedAt !== undefined || (view?.isActive === false && this.#cameTogether(view));
    this.#companions = isOne ? survivors : [];
  }

  viewInstalled({ number, members }: Extract<CrmInput, { type: 'viewInstalled' }>): void {
    // No member applied the messages delivered before agreement, so their senders send them again.
    for (const { message, messageId } of this.#buffered.splice(0)) {
      if (messageId !== undefined) this.#parts.messageQueue.again(messageId, message);
    }
    this.#stateParts = [];
    this.#updateRanking({ type: 'view', view: number, members: members.map(({ name }) => name) });
    this.#view = { number, members, isActive: false, hellos: new Map() };
  }

  /** Marks the view as active. Returns true if it was not already. */
  viewActive(): boolean {
    const view = this.#view;
    if (view === undefined || view.isActive) return false;
    view.isActive = true;
    return true;
  }

  /** Reaches agreement immediately if the CIBs are known to be equal, and otherwise sends `hello` to compare them. */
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
      ...this.rank,
      version: this.#hasLost ? noVersion : replica.cib.version,
      digest: replica.digest(),
      featureSet,
      ...(this.#hasLost ? this.#savedStateSummary() : {}),
      ...(this.#isForced ? { isForced: true } : {}),
    };
    messageQueue.post(hello, true);
  }

  #savedStateSummary(): Pick<Hello, 'hasLost' | 'previous'> {
    const { saved } = this.#parts.options;
    const { version } = this.#parts.replica.cib;
    const hasPrevious = saved !== undefined && compareVersions(version, noVersion) > 0;
    return { hasLost: true, ...(hasPrevious ? { previous: { ...rankIn(saved), version } } : {}) };
  }

  /** Whether all members came from the same previous view, and had its CIB. */
  #cameTogether({ members }: View): boolean {
    return members.every(({ name }) => this.#companions.includes(name));
  }

  helloDelivered(from: string, hello: Hello): void {
    const view = this.#view;
    if (view === undefined || view.agreedAt !== undefined) return;
    view.hellos.set(from, hello);
    if (!view.members.every(({ name }) => view.hellos.has(name))) return;
    this.#features = new Map([
      ...this.#features,
      ...[...view.hellos].map(([name, member]) => [name, member.featureSet] as const),
    ]);
    const { options, messageQueue } = this.#parts;
    const { loss } = this;
    if (loss !== undefined) {
      this.#parts.context.emit(report('error', 'cib.lost', loss, {}));
      return;
    }
    if (newestCibHolderOf(candidates(view)).name === options.self) {
      messageQueue.post({ type: 'state', replica: this.#offered }, true);
    }
  }

  /** Only for feature set 16: a node that has been downgraded needs the records of current copies before it acts. */
  get #offered(): ReplicaState {
    const { state } = this.#parts.replica;
    return this.commonFeatureSet >= storesCopiesInStatus
      ? state
      : { ...state, cib: withCopiesInConfiguration(state.cib) };
  }

  /** Handles the rejection of this node's `state` for exceeding the message size limit. */
  stateTooLarge(): void {
    for (const part of splitState(this.#offered)) this.#parts.messageQueue.post(part, true);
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

  /** Adopts the newest CIB. All members do so, including the one that sent it. */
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
      heard.some((other) => compareRanks(other, this.rank) !== 0);
    if (from !== options.self && isAnother) {
      const text = `adopting CIB ${formatVersion(theirs.cib.version)} from ${from}; this node had ${formatVersion(before.version)}`;
      this.#parts.context.emit(report('info', 'cib.takenOver', text, { from }));
    }
    const { previous } = this.#hasLost ? this.#savedStateSummary() : {};
    if (previous !== undefined && from === options.self) {
      const text = `this node has lost its latest CIB, and no member has a newer one than its older copy ${formatVersion(previous.version)}: changes may be missing`;
      this.#parts.context.emit(report('error', 'cib.older', text, { from }));
    } else if (previous !== undefined && previous.version.epoch > theirs.cib.version.epoch) {
      const [had, taken] = [previous.version, theirs.cib.version].map(formatVersion);
      const text = `this node has lost CIB ${had} or later, and the newest CIB among the members is ${taken}: changes may be missing`;
      this.#parts.context.emit(report('error', 'cib.older', text, { from }));
    }
    // This CIB does not record what a member did while it had a different one, so its resources are unknown until it
    // joins again. A minority may have stopped resources that this CIB lists as running.
    const digest = heard.find(({ name }) => name === from)?.digest;
    const together = heard.filter((candidate) => candidate.digest === digest).map(({ name }) => name);
    const cib = reconciled(
      theirs.cib,
      view.members.filter(({ name }) => together.includes(name)),
    );
    const ours = replica.state;
    const isDifferent = !together.includes(options.self);
    const successors = heard.filter((other) => compareRanks(offerOf(other), this.rank) > 0).map(({ name }) => name);
    const lost = from === options.self ? undefined : gaveWay(ours, theirs);
    const isRolledBack = lost !== undefined && wasInterrupted(ours, theirs, this.#lastCommit, successors);
    if (isDifferent) this.#lastCommit = undefined;
    replica.install({ cib, records: theirs.records }, { force: true });
    // Adopt the rank even without quorum. This may become the last surviving copy, and must not lose to an older CIB.
    this.#updateRanking({ type: 'adopted', rank: rankIn(offerOf(newestCibHolderOf(heard))) });
    if (isRolledBack) {
      const text = 'rolled back a configuration change that a membership change interrupted before it was acknowledged';
      this.#parts.context.emit(report('info', 'cib.rolledBack', text, {}));
    } else if (lost !== undefined) this.#keep(lost);
    if (isDifferent) replaced(ours, replica.state);
    this.#parts.context.emit({ type: 'cibChanged', before, after: cib, isConfiguration: true, isWhole: true });
    agreed(view);
  }

  /** Broadcasts the superseded configuration, so that it is kept in the history of earlier configurations. */
  #keep(lost: SupersededMessage): void {
    this.#parts.context.emit(report('warn', 'cib.gaveWay', `split brain: this node had ${lost.what}`, {}));
    this.#parts.messageQueue.post(lost);
  }

  /** Marks the view as agreed, and returns its DC. */
  reached(view: View): string {
    view.agreedAt = this.#parts.context.now;
    this.#hasLost = false;
    this.#isForced = false;
    const ranked = view.members.map(({ name }) => ({ name, featureSet: this.#featuresOf(name) }));
    return dcOf(ranked) ?? this.#parts.options.self;
  }

  /** Confirms the CIB if the view is agreed and holds quorum. `event` changes who else may act. */
  confirm(event?: Extract<RankingEvent, { type: 'voters' | 'fenced' | 'proceed' }>): void {
    if (event !== undefined) this.#updateRanking(event);
    const view = this.#view;
    if (view?.agreedAt === undefined || this.#parts.context.quorum() !== 'held') return;
    if (this.#quorateView !== view) this.changeCommitted();
    this.#quorateView = view;
    this.#updateRanking({ type: 'held' });
    this.#parts.context.emit({ type: 'confirmed' });
  }

  /** Records that the configuration has changed in this view. */
  changed(): void {
    if (this.#view === this.#quorateView) this.#updateRanking({ type: 'changed' });
  }

  /** Buffers a message until the view is agreed. */
  hold(delivered: Delivered): void {
    if (this.#buffered.length < bufferedMax) this.#buffered.push(delivered);
    else {
      const text = 'dropped a message: too many are waiting for the members to agree on a CIB';
      this.#parts.context.emit(report('error', 'message.dropped', text, {}));
    }
  }

  /** Returns and clears the buffered messages, in delivery order. */
  takeHeld(): readonly Delivered[] {
    return this.#buffered.splice(0);
  }
}
