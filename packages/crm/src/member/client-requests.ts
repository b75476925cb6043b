/**
 * Handles the requests of this node's clients, and answers each exactly once. A change is acknowledged once it has been
 * delivered as `durable`, meaning that a quorum has stored it. If the view ended during its delivery, the change is
 * applied but may not be stored by a quorum. An empty durable change must then be delivered in the next view before the
 * client is acknowledged.
 *
 * A request that has left this node is never answered with "nothing was changed", because other members may have
 * applied it.
 */
import {
  type Cib,
  clusterOption,
  clusterStopAttribute,
  type Conflict,
  formatVersion,
  type ReplicaState,
  requestsClusterStop,
} from '@systole/cib';
import { timeoutMessage, unreachable } from '@systole/kernel';
import type { Answer, ClientRequest, CrmInput, CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { type ChangeMessage, clusterAuthor, type ControllerMessage } from '../contract/messages.ts';
import { targetIncarnation, nodeState } from '../status/node-state.ts';
import { AttributeDampening, dampenedMax } from './attribute-dampening.ts';
import { outcomeIn } from './request-outcome.ts';

interface Waiting {
  readonly requestId: string;
  readonly message: ControllerMessage;
  /** The request was sent in a view that ended before delivering it here. */
  readonly wasInterrupted?: true;
}

/** After this long, the client is informed that the outcome is unknown. */
const requestTimeoutMs = 30_000;

/** Maximum number of pending requests. Further ones are refused. */
export const requestsMax = 1000;

export class ClientRequests {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  /** Pending requests, by the id of their message. */
  readonly #waiting = new Map<number, Waiting>();

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Requests that were applied as a view ended, and must be confirmed in the next. */
  #unconfirmed: readonly string[] = [];
  /** Confirmation messages in flight, each with the requests that it answers. */
  readonly #barriers = new Map<number, readonly string[]>();
  readonly #fencings = new Set<string>();
  readonly dampening: AttributeDampening;

  constructor(options: CrmOptions, context: CrmContext) {
    this.#options = options;
    this.#context = context;
    this.dampening = new AttributeDampening(context);
  }

  take(requestId: string, request: ClientRequest): void {
    if (this.#waiting.size >= requestsMax) {
      this.#refuse(requestId, 'unavailable', `too many pending requests (${requestsMax}); try again later`);
      return;
    }
    switch (request.type) {
      case 'change':
        this.#change(requestId, request);
        break;
      case 'setAttributes':
        this.#setAttributes(requestId, request);
        break;
      case 'cleanUp': {
        const { type: _type, ...selection } = request;
        this.#post(requestId, { type: 'cleaned', ...selection });
        break;
      }
      case 'markFailed': {
        const { resource, node } = request;
        this.#post(requestId, { type: 'markFailed', resource, node });
        break;
      }
      case 'readmit':
        this.#post(requestId, request);
        break;
      case 'fence': {
        if (this.#context.quorum() !== 'held') {
          this.#refuse(
            requestId,
            'noQuorum',
            `this partition has no quorum (${this.#context.quorumReason()}): fencing is not allowed`,
          );
          return;
        }
        const { target, action, user } = request;
        this.#fencings.add(requestId);
        this.#context.emit({
          type: 'fence',
          requestId,
          target,
          action,
          timeoutMs: request.timeoutMs ?? clusterOption(this.#context.cib().configuration, 'fencing-timeout'),
          client: user,
          isManual: true,
          incarnation: targetIncarnation(this.#context.cib(), target),
        });
        break;
      }
      case 'confirmDown':
        this.#fencings.add(requestId);
        this.#context.emit({
          type: 'confirmDown',
          requestId,
          target: request.target,
          by: request.user,
          incarnation: targetIncarnation(this.#context.cib(), request.target),
        });
        break;
      default:
        unreachable(request);
    }
  }

  /** Answers the client's request, if any, for a message from this node that has been applied. */
  delivered(
    messageId: number,
    how: { readonly isTransitional: boolean; readonly conflict?: readonly Conflict[] },
  ): void {
    const waiters = this.#barriers.get(messageId);
    if (waiters !== undefined) {
      this.#barriers.delete(messageId);
      if (how.isTransitional) this.#unconfirmed = [...this.#unconfirmed, ...waiters];
      else for (const requestId of waiters) this.#succeed(requestId);
      return;
    }
    const waiting = this.#waiting.get(messageId);
    if (waiting === undefined) return;
    this.#forget(messageId);
    const [first] = how.conflict ?? [];
    if (first !== undefined) {
      const text = `the configuration was changed concurrently: ${first.path} does not have the expected value`;
      // A member on the other side of the membership change may have applied the first attempt, and its CIB may yet prevail.
      if (waiting.wasInterrupted === true)
        this.#refuse(
          waiting.requestId,
          'timedOut',
          timeoutMessage(`a membership change interrupted the request and ${text}`),
        );
      else this.#refuse(waiting.requestId, 'conflict', text, { conflicts: how.conflict });
    } else if (waiting.message.type === 'change' && how.isTransitional) {
      this.#unconfirmed = [...this.#unconfirmed, waiting.requestId];
    } else {
      this.#succeed(waiting.requestId);
    }
  }

  /** Records that the view ended before delivering this message here. */
  interrupted(messageId: number): void {
    const waiting = this.#waiting.get(messageId);
    if (waiting !== undefined) this.#waiting.set(messageId, { ...waiting, wasInterrupted: true });
  }

  /** Settles the requests left open by the previous view, once the new view has agreed on a CIB. */
  agreed(): void {
    this.quorumChanged();
  }

  /**
   * Handles the replacement of this node's CIB by a different one. Changes left open by the previous view were applied
   * to this node's CIB; whether the other has them is unknown unless the configurations and the records of current copies are equal. Otherwise a
   * minority's last change could be confirmed by an empty change on top of a CIB that never contained it.
   */
  replaced(ours: ReplicaState, theirs: ReplicaState): void {
    this.#dropUnconfirmed(ours, theirs);
    for (const [messageId, { requestId, message }] of this.#waiting) {
      const outcome = this.#context.wasSent(messageId) ? outcomeIn(theirs, ours, message) : 'resend';
      if (outcome === 'resend') continue;
      this.#context.withdraw(messageId);
      this.#forget(messageId);
      if (outcome === 'applied') this.#unconfirmed = [...this.#unconfirmed, requestId];
      else this.#refuse(requestId, 'timedOut', timeoutMessage('this node was disconnected after sending the request'));
    }
  }

  #dropUnconfirmed({ cib: before }: ReplicaState, { cib: after }: ReplicaState): void {
    const open = [...this.#unconfirmed, ...[...this.#barriers.values()].flat()];
    const textOf = ({ configuration, status }: Cib): string => JSON.stringify([configuration, status.copies]);
    if (open.length === 0 || textOf(before) === textOf(after)) return;
    for (const requestId of open) {
      this.#refuse(
        requestId,
        'timedOut',
        timeoutMessage('the cluster continued from another copy of the CIB', 'check whether it contains the change'),
      );
    }
    this.#unconfirmed = [];
    this.#barriers.clear();
  }

  quorumChanged(): void {
    if (!this.#context.isAgreed()) return;
    if (this.#context.quorum() === 'held' && this.#unconfirmed.length > 0) {
      const nothing: ChangeMessage = {
        type: 'change',
        change: { base: this.#context.cib().version, edits: [] },
        user: clusterAuthor,
        at: Math.floor(this.#options.wallClock() / 1000),
      };
      const waiters = this.#unconfirmed;
      this.#unconfirmed = [];
      this.#barriers.set(this.#context.post(nothing), waiters);
    }
    if (this.#context.quorum() !== 'lost') return;
    for (const [messageId, { requestId, message }] of this.#waiting) {
      if (message.type !== 'change') continue;
      const wasSent = this.#context.wasSent(messageId);
      this.#context.withdraw(messageId);
      this.#forget(messageId);
      if (wasSent) this.#refuse(requestId, 'timedOut', timeoutMessage('quorum was lost after the change was sent'));
      else
        this.#refuse(
          requestId,
          'noQuorum',
          `this partition has no quorum (${this.#context.quorumReason()}): nothing was changed`,
        );
    }
    for (const requestId of this.#unconfirmed) {
      this.#refuse(
        requestId,
        'timedOut',
        timeoutMessage('quorum was lost while the change was being stored', 'it may or may not persist'),
      );
    }
    this.#unconfirmed = [];
  }

  fenceEnded(ended: Extract<CrmInput, { type: 'fenceEnded' }>): void {
    if (!this.#fencings.delete(ended.requestId)) return;
    if (ended.outcome === 'ok') {
      this.#answer(ended.requestId, {
        ok: true,
        value: { target: ended.target, devices: ended.devices, reason: ended.reason },
      });
    } else {
      const code = ended.outcome === 'timedOut' ? 'timedOut' : ended.outcome === 'refused' ? 'refused' : 'failed';
      this.#refuse(
        ended.requestId,
        code,
        `could not ${ended.action === 'on' ? 'power on' : 'fence'} ${ended.target}: ${ended.reason}`,
        ended.code === undefined ? undefined : { reasonCode: ended.code },
      );
    }
  }

  /** Fails a request whose message exceeds messaging's size limit. */
  tooLarge(messageId: number): void {
    const waiting = this.#waiting.get(messageId);
    if (waiting === undefined) return;
    this.#forget(messageId);
    const text =
      'the request exceeds the maximum cluster message size, and nothing was changed; split it into smaller ones';
    this.#refuse(waiting.requestId, 'invalid', text);
  }

  timerExpired(id: string): void {
    const messageId = Number(id.slice('crm.request.'.length));
    const waiting = this.#waiting.get(messageId);
    if (waiting === undefined) return;
    this.#waiting.delete(messageId);
    this.#context.withdraw(messageId);
    this.#refuse(waiting.requestId, 'timedOut', timeoutMessage('timed out waiting for the cluster to agree'));
  }

  #change(requestId: string, request: Extract<ClientRequest, { type: 'change' }>): void {
    if (this.#context.quorum() === 'lost' || this.#context.quorum() === 'unknown') {
      this.#refuse(
        requestId,
        'noQuorum',
        `this partition has no quorum (${this.#context.quorumReason()}): the configuration cannot be changed`,
      );
      return;
    }
    // A change without edits is ordered too, and acts as a barrier. Once it is answered, everything that this node sent
    // earlier is either in its CIB or never will be.
    const { change, user, command, origin, ifEpoch } = request;
    const message: ChangeMessage = {
      type: 'change',
      change,
      user,
      at: Math.floor(this.#options.wallClock() / 1000),
      ...(command === undefined ? {} : { command }),
      ...(origin !== undefined && { origin }),
      ...(ifEpoch === undefined ? {} : { ifEpoch }),
    };
    this.#post(requestId, message);
  }

  #setAttributes(requestId: string, request: Extract<ClientRequest, { type: 'setAttributes' }>): void {
    const { node, values, isPrivate, dampenMs = 0 } = request;
    if (nodeState(this.#context.cib(), node)?.inCluster !== 'true') {
      this.#refuse(requestId, 'notFound', `${node} is not currently a member, so it cannot have transient attributes`);
      return;
    }
    if (requestsClusterStop(values)) return this.#stopCluster(requestId, node);
    if (dampenMs === 0) {
      this.dampening.cancel(node, Object.keys(values));
      this.#post(requestId, { type: 'attributes', node, values, ...(isPrivate && { isPrivate }) });
    } else if (this.dampening.update(node, values, dampenMs)) this.#succeed(requestId);
    else this.#refuse(requestId, 'unavailable', `too many delayed attribute updates (${dampenedMax}); try again later`);
  }

  #stopCluster(requestId: string, node: string): void {
    const values = { [clusterStopAttribute]: String(Math.floor(this.#options.wallClock() / 1000)) };
    this.#post(requestId, { type: 'attributes', node, values });
  }

  #post(requestId: string, message: ControllerMessage): void {
    const messageId = this.#context.post(message);
    this.#waiting.set(messageId, { requestId, message });
    this.#context.emit({ type: 'startTimer', id: `crm.request.${messageId}`, delayMs: requestTimeoutMs });
  }

  #forget(messageId: number): void {
    this.#waiting.delete(messageId);
    this.#context.emit({ type: 'stopTimer', id: `crm.request.${messageId}` });
  }

  #answer(requestId: string, answer: Answer): void {
    this.#context.emit({ type: 'answer', requestId, answer });
  }

  #succeed(requestId: string): void {
    const { version } = this.#context.cib();
    this.#answer(requestId, { ok: true, value: { version, text: formatVersion(version) } });
  }

  #refuse(
    requestId: string,
    code: Extract<Answer, { ok: false }>['code'],
    message: string,
    details?: Readonly<Record<string, unknown>>,
  ): void {
    this.#answer(requestId, { ok: false, code, message, ...(details === undefined ? {} : { details }) });
  }
}
