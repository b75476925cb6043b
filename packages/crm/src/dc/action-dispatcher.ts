/** Turns the actions of a transition into commands for members and requests to the fencer, unless that is unsafe now. */
import { configuredNames, healingNotes, lastFailureName, recoveryClass } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';
import { historyName } from '../contract/transition-action.ts';
import type { FencingGrace } from '../member/fencing-grace.ts';
import { causeNote, fencingCause } from '../status/fencing-causes.ts';
import { nodeState, targetIncarnation } from '../status/node-state.ts';
import { hasWatchdog } from '../status/watchdogs.ts';
import { failureAttributes } from '../status/operations.ts';
import { holderOf } from '../status/remote-nodes.ts';

export interface Command {
  readonly operationId: string;
  readonly transitionKey: string;
  readonly action: TransitionAction;
  /** For a fencing action that has no timeout of its own. */
  readonly fencingTimeoutMs: number;
}

/** `sent`: a result will follow. `done`: there is nothing to wait for. `refused`: a retry would be refused too. */
export type Dispatched = { readonly type: 'sent'; readonly messageId?: number } | { readonly type: 'done' | 'refused' };

const sent: Dispatched = { type: 'sent' };
const done: Dispatched = { type: 'done' };
const refused: Dispatched = { type: 'refused' };

/** Operations that may activate a resource on a node. */
const begins: ReadonlySet<string> = new Set(['start', 'promote', 'migrate_to', 'migrate_from']);

export class ActionDispatcher {
  readonly #options: CrmOptions;
  readonly #context: CrmContext;
  readonly #grace: FencingGrace;

  constructor(options: CrmOptions, context: CrmContext, grace: FencingGrace) {
    this.#options = options;
    this.#context = context;
    this.#grace = grace;
  }

  dispatch({ operationId, transitionKey, action, fencingTimeoutMs }: Command): Dispatched {
    if (action.kind === 'fence') return this.#fence(operationId, action, fencingTimeoutMs);
    if (action.kind === 'cluster' && action.operation === 'clear_failcount') {
      const node = action.node ?? '';
      const failuresOf = historyName(action);
      const attributes = failureAttributes(this.#context.cib(), node, { resource: failuresOf });
      const values = Object.fromEntries<string | null>(attributes.map((name) => [name, null]));
      const movedAt = action.meta['moved_at'];
      if (movedAt !== undefined) values[lastFailureName(failuresOf, healingNotes.moved, 0)] = movedAt;
      this.#context.post({ type: 'attributes', node, values, operationId, failuresOf });
      return sent;
    }
    if (action.kind === 'cluster' && action.operation !== 'do_shutdown') {
      // Actions such as `maintenance_nodes` concern remote nodes, which learn of them with their next operation.
      return done;
    }
    if (action.operation === 'notify' && nodeState(this.#context.cib(), action.node ?? '')?.inCluster !== 'true') {
      // An aborted transition still sends its notifications, and the node may have left since it was planned.
      return done;
    }
    if (
      action.via !== undefined &&
      action.via !== action.node &&
      holderOf(this.#context.cib(), action.node ?? '') === undefined
    ) {
      return this.#refuse(action, 'the node is not connected and cannot be reached');
    }
    if (
      begins.has(action.operation) &&
      this.#context.quorum() === 'lost' &&
      recoveryClass(this.#context.cib().configuration, historyName(action)) !== 'stateless' &&
      hasWatchdog(this.#context.cib(), action.node ?? '', this.#options.watchdogMs)
    ) {
      // A node that runs resources without quorum stops feeding its watchdog. Its peers count the watchdog timeout from its
      // last heartbeat, so a resource that starts later could also outlive that timeout.
      return this.#refuse(action, 'the partition has no quorum, so the watchdog would reset the node');
    }
    const to = action.node ?? '';
    const messageId = this.#context.post({ type: 'perform', to, operationId, transitionKey, action });
    return action.meta['op_no_wait'] === 'true' ? done : { type: 'sent', messageId };
  }

  /** Fails an action without sending it. */
  #refuse(action: TransitionAction, why: string): Dispatched {
    const { operation, node } = action;
    const resource = historyName(action);
    const text = `skipped ${operation} of ${configuredNames(this.#context.cib().configuration).of(resource ?? '')} on ${node}: ${why}`;
    this.#context.emit(report('warn', 'operation.refused', text, { node, resource }));
    return refused;
  }

  #fence(operationId: string, action: TransitionAction, fencingTimeoutMs: number): Dispatched {
    const { node = '', operation, timeoutMs, meta } = action;
    if (action.isImplied === true) {
      // The guest's machine is stopped or its host is fenced, so inform all members that nothing runs there.
      const at = Math.floor(this.#options.wallClock() / 1000);
      const incarnation = targetIncarnation(this.#context.cib(), node);
      const how = operation === 'off' ? 'off' : 'reboot';
      this.#context.post({
        type: 'fenced',
        requestId: operationId,
        target: node,
        action: how,
        devices: [],
        at,
        incarnation,
      });
      return sent;
    }
    // Never fence without quorum at this instant, whatever the plan says.
    const mayFence = this.#context.isQuorumHeldNow() || this.#context.ignoresQuorum();
    if (!mayFence) {
      const text = `not fencing ${node}: this partition has no quorum`;
      this.#context.emit(report('error', 'fencing.refused', text, { target: node }));
      return refused;
    }
    const timeout = timeoutMs ?? fencingTimeoutMs;
    const delaySeconds = Number(meta['priority_fencing_delay'] ?? Number.NaN);
    const cib = this.#context.cib();
    const cause = fencingCause(cib, node, this.#options.wallClock(), action.reason);
    this.#context.emit(
      report('warn', 'fencing.requested', `fencing ${node} (${operation}): ${cause.text}`, {
        target: node,
        action: operation,
      }),
    );
    this.#context.emit({
      type: 'fence',
      requestId: operationId,
      target: node,
      action: operation === 'off' || operation === 'on' ? operation : 'reboot',
      timeoutMs: timeout,
      ...(Number.isFinite(delaySeconds) ? { delayMs: 1000 * delaySeconds } : {}),
      ...this.#grace.fenceOptions(node),
      incarnation: targetIncarnation(cib, node),
      client: 'te',
    });
    if (operation === 'on') return sent;
    const values = causeNote(node, cause, this.#options.wallClock());
    for (const { id, name = id, inCluster } of cib.status.nodes) {
      if (inCluster === 'true' && name !== node)
        this.#context.post({ type: 'attributes', node: name, values, isPrivate: true });
    }
    return sent;
  }
}
