/**
 * Applies delivered messages to the local replica of the CIB, and triggers their side effects: local operations,
 * responses to clients, alerts, and replanning on the DC.
 *
 * All members apply the same messages in the same order. A message's effect on the CIB must therefore depend only on the
 * message and on replicated state, never on the local clock or on which node applies it; otherwise the replicas diverge.
 */
import {
  type Cib,
  configuredNames,
  hasRecommendedTimeouts,
  isHarmlessTwice,
  recommendsTimeouts,
  type Replica,
  type ResourceNames,
} from '@systole/cib';
import { describeOutcome, invariant, type Report, unreachable } from '@systole/kernel';
import type { CrmInput, CrmOptions } from './contract/contract.ts';
import type { CrmContext } from './contract/crm-context.ts';
import {
  type Attributes,
  authorOf,
  checkMessage,
  clusterAuthor,
  type ControllerMessage,
  type Join,
  type Position,
} from './contract/messages.ts';
import {
  configurationChanged,
  nodeFenced,
  operationEnded,
  operationName,
  ranTwice,
  report,
} from './contract/reports.ts';
import type { DcLoop } from './dc/dc-loop.ts';
import type { DcTransitions } from './dc/dc-transitions.ts';
import type { OutageWatch } from './dc/outage-watch.ts';
import { affectsPlanning, changesTargets } from './dc/planning-attributes.ts';
import type { PlanningReadiness } from './dc/planning-readiness.ts';
import { isTicketRenewal } from './dc/ticket-expiry.ts';
import { clearedCauses } from './dc/transition-history.ts';
import type { ClientRequests } from './member/client-requests.ts';
import type { FencingGrace } from './member/fencing-grace.ts';
import type { GracefulLeave } from './member/graceful-leave.ts';
import { IdleState } from './member/idle-state.ts';
import type { LocalExecutor } from './member/local-executor.ts';
import type { LocalNodeState } from './member/local-node-state.ts';
import type { RemoteConnections } from './member/remote-connections.ts';
import type { Agreement, Delivered } from './replication/agreement.ts';
import {
  type Applied,
  applyDepartures,
  applyMessage,
  unappliedMessages,
  withNewNodes,
} from './replication/apply-message.ts';
import type { MessageQueue } from './replication/message-queue.ts';
import { recordSuperseded } from './replication/superseded.ts';
import { alertEvents } from './status/alert-events.ts';
import { clusterStopTime } from './status/cluster-stop.ts';
import { isConflictFree } from './status/conflicting-starts.ts';
import { fencingWithheld } from './status/fencing-failures.ts';
import { takenOverService } from './status/leases.ts';
import { attributeKey, isOutlived, nodeState, transientAttributes } from './status/node-state.ts';
import { withoutObsoleteRefusals } from './status/refused-stops.ts';
import type { Arrival } from './status/open-migrations.ts';
import { withNewRemoteNodes } from './status/remote-nodes.ts';
import { noteOf, notesOn, secondCopies } from './status/second-copies.ts';

interface Dependencies {
  readonly options: CrmOptions;
  readonly replica: Replica;
  readonly messageQueue: MessageQueue;
  readonly agreement: Agreement;
  readonly dc: DcTransitions;
  readonly loop: DcLoop;
  readonly readiness: PlanningReadiness;
  readonly outages: OutageWatch;
  readonly grace: FencingGrace;
  readonly requests: ClientRequests;
  readonly localState: LocalNodeState;
  readonly gracefulLeave: GracefulLeave;
  readonly executor: LocalExecutor;
  readonly remotes: RemoteConnections;
  readonly resetIfTakenOver: (join: Join) => void;
}

export class MessageApplier {
  readonly #context: CrmContext;
  readonly #deps: Dependencies;
  #position: Position = { view: 0, sequence: 0 };
  readonly #idle = new IdleState();

  constructor(context: CrmContext, deps: Dependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  get #cib(): Cib {
    return this.#deps.replica.cib;
  }

  /** The position of the last delivered message. */
  get position(): Position {
    return this.#position;
  }

  /** Whether the DC has declared the cluster idle in this view, and nothing has changed since. */
  get isSettled(): boolean {
    const { view } = this.#deps.agreement;
    return view?.agreedAt !== undefined && this.#idle.isIdleIn(view.number);
  }

  /** Whether nothing that could make the DC plan again has happened since this position. */
  isUnchangedSince(position: Position): boolean {
    const { view } = this.#deps.agreement;
    return view?.agreedAt !== undefined && this.#idle.isUnchangedSince(position, view.number);
  }

  viewInstalled(number: number): void {
    this.#position = { view: number, sequence: 0 };
    this.#idle.viewInstalled(this.#position);
  }

  /** Records departed members in the CIB. Every survivor makes the same update, so no message is needed. */
  applyDepartures(departed: Parameters<typeof applyDepartures>[1]): void {
    const applied = applyDepartures(this.#cib, departed);
    this.#replace(applied.cib);
    this.#forget(applied);
  }

  delivered(input: Extract<CrmInput, { type: 'delivered' }>): void {
    const { from, position, isTransitional, messageId } = input;
    if (messageId !== undefined) this.#deps.messageQueue.delivered(messageId);
    const checked = checkMessage(input.message);
    if (!checked.ok) {
      this.#report('error', 'message.refused', `ignored an invalid message from ${from}: ${checked.error}`, { from });
      return;
    }
    const message = checked.value;
    this.#position = position;
    if (message.type === 'hello') {
      if (!isTransitional) this.#deps.agreement.helloDelivered(from, message);
    } else if (message.type === 'state') {
      if (!isTransitional) this.#deps.agreement.stateDelivered(from, message);
    } else if (message.type === 'statePart') {
      if (!isTransitional) this.#deps.agreement.statePartDelivered(from, message);
    } else {
      const delivered = { from, position, isTransitional, message, ...(messageId === undefined ? {} : { messageId }) };
      if (this.#deps.agreement.isReached) this.apply(delivered);
      else this.#deps.agreement.hold(delivered);
      // Only the DC can declare the cluster idle again, so every change that ends the idle state must make it plan.
      if (this.#idle.wasEndedBy(position) && this.#deps.loop.state === 'dc.idle')
        this.#deps.loop.statusChanged('a CIB change');
    }
  }

  /** Applies a message to the CIB. The view must be agreed. */
  apply(delivered: Delivered): void {
    const { from, message, messageId, position, isTransitional } = delivered;
    invariant(this.#deps.agreement.isReached, 'messages are applied only to an agreed CIB');
    const before = this.#cib;
    if (message.type === 'change' && message.change.edits.length > 0) {
      this.#applyChange(delivered);
      this.#alert([delivered], before, this.#cib);
      return;
    }
    // The takeover may have been ordered while the join was on its way.
    if (message.type === 'join' && takenOverService(before, from, message.history) !== undefined) {
      if (from === this.#deps.options.self) this.#deps.resetIfTakenOver(message);
      return;
    }
    if (message.type === 'gaveWay') {
      if (!recordSuperseded(this.#deps.replica, message)) return;
      this.#idle.changed(position);
      this.#context.emit({ type: 'cibChanged', before, after: this.#cib, isConfiguration: true, isWhole: false });
      return;
    }
    const messages: readonly Delivered[] =
      message.type === 'relayed'
        ? unappliedMessages(before, from, message).map((inner) => ({
            ...delivered,
            from: message.node,
            message: inner,
          }))
        : [delivered];
    for (const { from: node, message: inner } of messages) {
      if (inner.type !== 'join') continue;
      const { incarnation, begunAlone = [] } = inner;
      const isHealthy = isConflictFree(before, node, begunAlone);
      this.#context.emit({ type: 'memberJoined', node, incarnation, isConflictFree: isHealthy });
    }
    if (message.type === 'result' && message.view === position.view)
      this.#deps.grace.operationEnding({ node: from, resource: message.resource });
    const applied = applyMessage(before, from, message, position, this.#deps.agreement.commonFeatureSet);
    const after = applied.ok ? applied.value.cib : before;
    this.#replace(after);
    if (message.type === 'attributes') {
      this.#deps.requests.dampening.delivered(message, messageId);
      if (after !== before) this.#idle.attributesChanged(position, this.#planningKeys(message, before));
    } else if (after !== before) this.#idle.changed(position);
    if (message.type === 'fenced' && message.action !== 'on' && !isOutlived(before, message))
      this.#deps.agreement.confirm({ type: 'fenced', node: message.target });
    // This must precede reporting the action's end to the transition, which could otherwise proceed to a start
    // elsewhere.
    if (applied.ok) this.#forget(applied.value);
    if (messageId !== undefined) this.#deps.requests.delivered(messageId, { isTransitional });
    this.#deps.remotes.cibChanged(before, after);
    this.#alert(messages, before, after);
    // This too must precede the action's end: the start that follows a probe was planned without the agent's timeouts.
    for (const { message: one } of messages)
      if (one.type === 'result' && recommendsTimeouts(one.record) && !hasRecommendedTimeouts(before.status, one.agent))
        this.#deps.loop.statusChanged(`the timeouts that the agent of ${this.#names.of(one.resource)} recommends`);
    for (const one of messages) this.#follow(one, before, after !== before);
    if (message.type === 'relayed' && from === this.#deps.options.self && message.number !== undefined)
      this.#context.emit({ type: 'acknowledge', node: message.node, number: message.number });
  }

  #alert(messages: readonly Delivered[], before: Cib, after: Cib): void {
    for (const event of alertEvents(messages, before, after)) this.#context.emit({ type: 'alert', event });
  }

  #applyChange({ from, message, messageId, position, isTransitional }: Delivered): void {
    if (message.type !== 'change') return;
    const before = this.#cib;
    const isOfEpoch = message.ifEpoch === undefined || message.ifEpoch === before.version.epoch;
    const accepted = isOfEpoch
      ? this.#deps.replica.accept(message.change, authorOf(message))
      : ({
          ok: false,
          error: [{ path: 'version.epoch', expected: message.ifEpoch, found: before.version.epoch }],
        } as const);
    if (accepted.ok) this.#deps.agreement.changed();
    if (accepted.ok && !isTransitional) this.#deps.agreement.changeCommitted();
    // Use the sender's clock, so that all members reach the same result.
    const isRenewal = accepted.ok && isTicketRenewal(before, accepted.value, message.at);
    if (accepted.ok && accepted.value !== before) {
      if (!isRenewal) this.#idle.changed(position);
      this.#context.emit({ type: 'cibChanged', before, after: accepted.value, isConfiguration: true, isWhole: false });
      this.#context.emit(configurationChanged(from, message, accepted.value, isRenewal));
    }
    if (messageId !== undefined) {
      const conflict = accepted.ok ? undefined : accepted.error;
      this.#deps.requests.delivered(messageId, { isTransitional, ...(conflict === undefined ? {} : { conflict }) });
    }
    if (!accepted.ok || message.user === clusterAuthor) this.#deps.readiness.registrationEnded();
    if (accepted.ok && message.user !== clusterAuthor) {
      const withMembers = withNewNodes(this.#cib, before);
      this.#replace(withNewRemoteNodes(withMembers, before));
    }
    if (accepted.ok) this.#replace(withoutObsoleteRefusals(before, this.#cib));
    if (
      accepted.ok &&
      !(isRenewal && isTicketRenewal(before, accepted.value, Math.floor(this.#deps.options.wallClock() / 1000)))
    ) {
      this.#deps.dc.resetAttempts();
      const reason = message.command ?? 'a configuration change';
      if (this.#cib.status.nodes === before.status.nodes)
        this.#deps.loop.settingsChanged(reason, { kind: 'configuration' });
      else this.#deps.loop.statusChanged(reason);
    }
  }

  /**
   * Handles the consequences of a message other than its effect on the CIB: local actions, and replanning on the DC.
   */
  #follow({ from, message, position }: Delivered, before: Cib, hasChanged: boolean): void {
    switch (message.type) {
      case 'join':
        this.#report(
          'info',
          'node.joined',
          `${from} is ${nodeState(this.#cib, from)?.isRemote === true ? 'connected' : 'a member'}`,
          { node: from },
        );
        this.#noteSecondCopies(from);
        this.#deps.executor.repeatMigrations(from);
        this.#deps.dc.resetAttempts();
        if (from === this.#deps.options.self) {
          this.#deps.localState.joined();
          this.#deps.gracefulLeave.ask();
        }
        this.#deps.loop.statusChanged(`${from} joined`);
        this.#deps.loop.checkReadiness();
        break;
      case 'leaseExpired': {
        if (!hasChanged) break;
        const { node, service: resource } = message;
        const text = `the lease of ${this.#names.of(resource)} on ${node} has expired`;
        this.#report(
          'warn',
          'lease.expired',
          `${text}, so it may fail over before ${node} is fenced; ${node} then resets itself if it returns with the volume in use`,
          {
            node,
            resource,
          },
        );
        this.#deps.loop.statusChanged(text);
        break;
      }
      case 'unmanaged':
        this.#deps.loop.unmanagedRecorded();
        break;
      case 'perform':
        this.#deps.executor.perform(message);
        break;
      case 'migrating':
        this.#deps.executor.expectArrival({ ...message, type: 'perform' });
        break;
      case 'result':
        this.#resultDelivered(from, message, hasChanged);
        break;
      case 'refused':
        this.#report(
          'warn',
          'operation.refused',
          `${from} refused operation ${message.operationId}: ${message.reason}`,
          {
            node: from,
          },
        );
        this.#deps.dc.actionEnded(message.operationId, false, undefined);
        break;
      case 'cancelled':
      case 'forgotten': {
        // An awaited result will never arrive, so whatever the transition was missing must be planned again.
        if (this.#deps.dc.awaitsResult(message.operationId))
          this.#deps.loop.statusChanged(`an operation of ${this.#names.of(message.resource)} on ${from} was cancelled`);
        // During a transition these result from its own stops. Otherwise an operator requested them.
        const wasOurs = this.#deps.dc.actionEnded(message.operationId, true, undefined);
        if (hasChanged && !wasOurs && this.#deps.dc.progress === undefined)
          this.#deps.loop.statusChanged(`history of ${this.#names.of(message.resource)} on ${from}`);
        // A resource whose history was deleted must be probed, which only the next transition can do.
        if (hasChanged && wasOurs && message.type === 'forgotten')
          this.#deps.loop.replanAfterTransition(clearedCauses.history);
        break;
      }
      case 'attributes': {
        if (clusterStopTime(message) !== undefined) {
          this.#stopCluster(from);
          break;
        }
        const { operationId = '' } = message;
        const wasOurs = this.#deps.dc.actionEnded(operationId, true, undefined);
        const keys = hasChanged && !wasOurs ? this.#planningKeys(message, before) : [];
        const reason = `attributes of ${message.node}: ${Object.keys(message.values)
          .map((name) => this.#names.attribute(name))
          .join(', ')}`;
        if (keys.length > 0) this.#deps.loop.settingsChanged(reason, { kind: 'attributes', keys });
        // The transition that cleared the failures was planned with them, so only the next one can start what they
        // blocked.
        if (hasChanged && wasOurs && message.failuresOf !== undefined)
          this.#deps.loop.replanAfterTransition(clearedCauses.failures);
        break;
      }
      case 'cleaned': {
        this.#deps.dc.resetAttempts();
        if (message.node === undefined || message.node === this.#deps.options.self)
          this.#context.emit({ type: 'cleanedUp', resource: message.resource });
        const reason = `cleanup of ${message.resource ?? 'all resources'}`;
        // A cleanup that found nothing to clear retries failed fencing, but does not invalidate a plan.
        if (hasChanged || message.isWhole) this.#deps.loop.statusChanged(reason);
        else this.#deps.loop.settingsChanged(reason, { kind: 'attributes', keys: [] });
        break;
      }
      case 'markFailed':
        this.#deps.executor.run(message.node, { type: 'markFailed', resource: message.resource });
        break;
      case 'readmit':
        this.#report('info', 'node.readmitted', `${message.node} may rejoin immediately`, { node: message.node });
        this.#context.emit(message);
        break;
      case 'fenced': {
        this.#context.emit(nodeFenced(message));
        if (message.action !== 'on' && nodeState(this.#cib, message.target)?.isRemote === true)
          this.#context.emit({ type: 'releaseRemotes', node: message.target, reason: 'it was fenced' });
        if (!this.#deps.dc.fenced(message)) this.#deps.loop.statusChanged(`${message.target} was fenced`);
        break;
      }
      case 'alerted':
        this.#context.emit(message);
        break;
      case 'waiting':
        this.#deps.loop.waitingDelivered(from, message);
        break;
      case 'settled':
        this.#deps.loop.waitingDelivered(from);
        if (position.view === this.#deps.agreement.view?.number) this.#idle.announced(message);
        if (!this.isSettled) break;
        this.#report(this.#idle.takeActivity() ? 'info' : 'debug', 'cluster.settled', 'the cluster is idle');
        this.#deps.outages.idle();
        break;
      case 'outages':
        this.#deps.outages.delivered(message);
        break;
      case 'hello':
      case 'state':
      case 'statePart':
      case 'change':
      case 'gaveWay':
      case 'relayed': // the messages that it contains are handled individually
      case 'maintained':
        break;
      default:
        unreachable(message);
    }
  }

  get #names(): ResourceNames {
    return configuredNames(this.#cib.configuration);
  }

  /** The attributes in an update that can affect a plan. */
  #planningKeys({ node, values, isPrivate }: Attributes, before: Cib): readonly string[] {
    if (isPrivate === true) return [];
    const earlier = (name: string): string | undefined => transientAttributes(nodeState(before, node)).get(name);
    return Object.keys(values)
      .filter((name) => affectsPlanning(this.#cib.configuration, name) || changesTargets(name, earlier, values[name]))
      .map((name) => attributeKey(node, name));
  }

  #stopCluster(requester: string): void {
    const { gracefulLeave, loop } = this.#deps;
    const reason = `the whole cluster is stopping, as requested on ${requester}`;
    if (!gracefulLeave.isUnderWay) gracefulLeave.begin(reason);
    gracefulLeave.ask();
    loop.statusChanged(reason);
  }

  #resultDelivered(from: string, message: Extract<ControllerMessage, { type: 'result' }>, hasChanged: boolean): void {
    const { operationId, record, hasSucceeded } = message;
    this.#context.emit(operationEnded(from, message, this.#names));
    const withheld = hasSucceeded ? undefined : fencingWithheld(this.#cib, from, message);
    if (withheld !== undefined) this.#context.emit(withheld);
    const isNoted = (): boolean => notesOn(this.#cib, this.#deps.loop.dcName ?? from, message.resource).length > 0;
    if (record.operation === 'monitor' && (record.intervalMs === 0 || !isNoted()))
      this.#noteSecondCopies(from, message.resource);
    const isAwaited = this.#deps.dc.isAwaited(operationId);
    this.#deps.dc.actionEnded(operationId, hasSucceeded, record.exitCode);
    if (!isAwaited && hasChanged)
      this.#deps.loop.statusChanged(`${operationName(from, message, this.#names)}: ${describeOutcome(record)}`);
  }

  /** Every member logs a resource that is running twice, and the DC records it in the status. */
  #noteSecondCopies(node: string, resource?: string): void {
    for (const copy of secondCopies(this.#cib, node, resource)) {
      this.#context.emit(ranTwice(copy, isHarmlessTwice(this.#cib.configuration, copy.resource), this.#names));
      if (this.#deps.loop.dcName !== this.#deps.options.self) continue;
      const values = noteOf(copy, Math.floor(this.#deps.options.wallClock() / 1000));
      for (const { name } of this.#deps.agreement.view?.members ?? [])
        this.#context.post({ type: 'attributes', node: name, values, isPrivate: true });
    }
  }

  /**
   * Clears the local history that a message has invalidated, and reports resources that must be probed after a lost
   * migration.
   */
  #forget({ forgotten, arrivals }: Applied): void {
    for (const { node, ...history } of forgotten) this.#deps.executor.run(node, { type: 'forget', ...history });
    for (const arrival of arrivals) this.#arrivalUnknown(arrival);
  }

  #arrivalUnknown({ resource, node }: Arrival): void {
    const text = `the outcome of the migration of ${resource} to ${node} is unknown: probing it there before any start`;
    this.#report('warn', 'migration.lost', text, { resource, node });
    this.#deps.loop.statusChanged(`${resource} may be on ${node}`);
  }

  #replace(after: Cib): void {
    const before = this.#cib;
    if (after === before) return;
    this.#deps.replica.install({ cib: after, records: this.#deps.replica.state.records }, { force: true });
    const isConfiguration = after.configuration !== before.configuration;
    this.#context.emit({ type: 'cibChanged', before, after, isConfiguration, isWhole: false });
  }

  #report(level: Report['level'], event: string, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#context.emit(report(level, event, text, fields));
  }
}
