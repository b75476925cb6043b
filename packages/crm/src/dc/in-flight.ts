/** Operations in flight: those that this DC has requested, and those that the status records as pending. */
import { type Cib, healthCheckMeta, parseBoolean } from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { historyName } from '../contract/transition-action.ts';
import { isPending } from '../status/may-run.ts';
import { changesState, pendingOperationOf, withPendingRecord } from '../status/operations.ts';

export interface InFlight {
  /** An id shared by a command and its pending record. */
  readonly id: string;
  readonly operation: string;
  /** The node on which the operation runs or, for fencing, the target. */
  readonly node: string;
  /** The resource's name in the history. Absent for fencing. */
  readonly resource?: string;
  /** The two nodes of a live migration. */
  readonly source?: string | undefined;
  readonly target?: string | undefined;
  readonly isProbe?: boolean;
  /** Known only for this DC's own commands. */
  readonly hasHealthCheck?: true;
  /** The nodes involved must stay up, but other operations on the resource may proceed. */
  readonly holdsOnlyShutdown?: boolean;
  /** The DC that still has to send the notifications that follow the operation. */
  readonly notifier?: string | undefined;
  /** Known only from the status, so the transition engine has no timer for it. */
  readonly isInherited?: true;
}

/** An action that this DC has requested and whose result has not arrived. */
export interface Ordered {
  readonly action: TransitionAction;
  readonly transitionKey: string;
  readonly orderedBy: string;
}

const idOf = (node: string, resource: string, transitionKey: string): string => `${node}/${resource}/${transitionKey}`;

export function asInFlight({ action, transitionKey, orderedBy }: Ordered): InFlight {
  const { kind, operation, node = '', source, target } = action;
  if (kind === 'fence') return { id: idOf(node, '', transitionKey), operation, node };
  const resource = historyName(action);
  const isProbe = operation === 'monitor' && (action.intervalMs ?? 0) === 0;
  const notifier =
    changesState(operation) && parseBoolean(action.meta['notify'] ?? '') === true ? orderedBy : undefined;
  const check = action.meta[healthCheckMeta.target] !== undefined && ({ hasHealthCheck: true } as const);
  return {
    id: idOf(node, resource, transitionKey),
    operation,
    node,
    resource,
    source,
    target,
    notifier,
    isProbe,
    ...check,
  };
}

/** Operations on a node that is not in the cluster are not in flight: no result will arrive, and fencing ends them. */
export function operationsInFlight(cib: Cib, ordered: readonly Ordered[]): readonly InFlight[] {
  const online = onlineNodes(cib);
  const own = ordered.map(asInFlight).filter(({ resource, node }) => resource === undefined || online.has(node));
  const ids = new Set(own.map(({ id }) => id));
  return [...own, ...recorded(cib).filter(({ id }) => !ids.has(id))];
}

const onlineNodes = ({ status }: Cib): ReadonlySet<string> =>
  new Set(status.nodes.flatMap(({ id, name = id, inCluster }) => (inCluster === 'true' ? [name] : [])));

/** A node's state is replaced whenever its history changes, so each one is searched only once. */
const recordedOn = new WeakMap<Cib['status']['nodes'][number], readonly InFlight[]>();

const recorded = ({ status }: Cib): readonly InFlight[] =>
  status.nodes.flatMap((state) => {
    const { id, name: node = id, inCluster, history } = state;
    if (inCluster !== 'true') return [];
    const found =
      recordedOn.get(state) ??
      history.flatMap(({ id: resource, operations }) =>
        operations
          .filter((record) => isPending(record) && changesState(record.operation))
          .map(({ operation, transitionKey = '', migrateSource: source, migrateTarget: target }): InFlight => {
            return {
              id: idOf(node, resource, transitionKey),
              operation,
              node,
              resource,
              source,
              target,
              isInherited: true,
            };
          }),
      );
    recordedOn.set(state, found);
    return found;
  });

/** Whether an operation affects more than the resource's history on one node. */
export const affectsOthers = (operation: string): boolean => changesState(operation) || operation === 'notify';

export const isMigration = (operation: string): boolean => operation === 'migrate_to' || operation === 'migrate_from';

/**
 * The CIB for the policy engine, with a pending record for each of this DC's commands that affects other resources. The
 * status lacks that record while the command is being delivered, after a cleanup, and for notifications.
 */
export function withCommandsPending(cib: Cib, ordered: readonly Ordered[]): Cib {
  const online = onlineNodes(cib);
  const known = new Set(recorded(cib).map(({ node, resource }) => `${node}/${resource}`));
  return ordered.reduce((before, { action, transitionKey }) => {
    const { operation, node = '' } = action;
    const isMissing = affectsOthers(operation) && online.has(node) && !known.has(`${node}/${historyName(action)}`);
    const pending = isMissing ? pendingOperationOf(action, node, transitionKey) : undefined;
    return pending === undefined ? before : withPendingRecord(before, pending);
  }, cib);
}
