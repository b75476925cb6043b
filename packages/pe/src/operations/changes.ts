/** Detects that a running copy no longer matches the resource's definition. */
import { type OperationRecord, recordsRefusedStop } from '@systole/cib';
import { type History, isActiveRole, type Node, type PrimitiveInstance } from '../observe/cluster-state.ts';
import { isFailureRecord } from '../observe/records.ts';
import { type Outlook, resourceParameters } from './agent-action.ts';
import { changeSince } from '../configuration/digests.ts';

export interface ChangeContext extends Outlook {
  readonly mayBeMasked: boolean;
}

/** In old status sections, an anonymous clone has several histories on a node. The active one counts. */
export const historyOn = ({ histories }: PrimitiveInstance, node: Node): History | undefined =>
  histories.find((one) => one.node === node && isActiveRole(one.observation.role)) ??
  histories.find((one) => one.node === node);

export function hasOtherAgent({ agent, isRemoved }: PrimitiveInstance, { source }: History): boolean {
  const recorded = source.agent;
  return (
    !isRemoved &&
    (recorded.type !== agent.type || recorded.class !== agent.class || recorded.provider !== agent.provider)
  );
}

export const changeOf = (
  context: ChangeContext,
  instance: PrimitiveInstance,
  node: Node,
  record: OperationRecord,
): ReturnType<typeof changeSince> =>
  changeSince(context.state, record, {
    definition: instance.definition,
    node,
    parameters: resourceParameters(context, instance, node),
    mayBeMasked: context.mayBeMasked,
  });

/** The operations whose records show the parameters that a copy runs with. A refused stop has replaced one of these records. */
const configuring: ReadonlySet<string> = new Set(['start', 'monitor', 'promote', 'demote', 'migrate_from']);

export function definitionChange(
  context: ChangeContext,
  instance: PrimitiveInstance,
  node: Node,
): 'restart' | 'reload' | undefined {
  const history = historyOn(instance, node);
  if (history === undefined || instance.isRemoved || !node.isOnline || node.isUnclean) return undefined;
  // It could not be started again until standby ends.
  if (node.isStandby && instance.replica?.child === instance) return undefined;
  if (hasOtherAgent(instance, history)) return 'restart';
  // The result of a demotion that is in progress will carry the digest to compare.
  if (history.observation.pending.some(({ operation }) => operation === 'demote')) return undefined;
  const records = history.observation.current.filter(
    (one) => one.intervalMs === 0 && (configuring.has(one.operation) || recordsRefusedStop(one)) && one.callId >= 0,
  );
  // A failure record is kept after later successes, which supersede its digest.
  const changes = records
    .filter((record) => !isFailureRecord(record) || records.every(({ callId }) => callId <= record.callId))
    .map((record) => changeOf(context, instance, node, record));
  return changes.includes('restart') ? 'restart' : changes.find((change) => change !== undefined);
}
