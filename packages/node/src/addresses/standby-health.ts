/** Whether the hot standbys that a floating address follows work on one node, according to the CIB. */
import {
  allPrimitives,
  type Configuration,
  declaresHotStandby,
  type NodeState,
  type Resource,
  resourceIdOf,
  unconditionalValues,
} from '@systole/cib';
import { isActive, isPending, lastFailureId, newestOf } from '@systole/crm';

const primitivesOf = (resource: Resource): readonly string[] => allPrimitives([resource]).map(({ id }) => id);

function findStandbys({ resources, constraints }: Configuration): ReadonlyMap<string, readonly string[]> {
  const roots = new Map<string | undefined, Resource>();
  for (const root of resources) for (const id of [root.id, ...primitivesOf(root)]) roots.set(id, root);
  const found = new Map<string, readonly string[]>();
  for (const constraint of constraints) {
    if (constraint.kind !== 'colocation' || (constraint.score ?? 0) <= 0) continue;
    const [dependent, primary] = [roots.get(constraint.dependent), roots.get(constraint.primary)];
    if (dependent === undefined || primary?.kind !== 'clone') continue;
    if (!declaresHotStandby(unconditionalValues(primary.meta))) continue;
    for (const id of primitivesOf(dependent)) found.set(id, [...(found.get(id) ?? []), ...primitivesOf(primary)]);
  }
  return found;
}

const standbys = new WeakMap<Configuration, ReadonlyMap<string, readonly string[]>>();

/** The primitives of the hot standbys that the address is colocated with. */
export function standbysOf(configuration: Configuration, address: string): readonly string[] {
  const found = standbys.get(configuration) ?? findStandbys(configuration);
  standbys.set(configuration, found);
  return found.get(address) ?? [];
}

/** Without a history, as after a cleanup, nothing is known against the primitive. */
export function isFailingOn(state: NodeState | undefined, primitive: string): boolean {
  const histories = state?.history.filter(({ id }) => resourceIdOf(id) === primitive) ?? [];
  const fails = histories.map(({ id, operations }) => {
    const current = operations.filter((one) => one.id !== lastFailureId(id));
    const change = newestOf(current.filter(({ intervalMs }) => intervalMs === 0));
    const isChanging = current.some((one) => isPending(one) && one.operation !== 'monitor');
    if (isChanging || !isActive({ operations: current })) return true;
    return current.some((one) => !isPending(one) && one.callId >= (change?.callId ?? 0) && one.exitCode !== 0);
  });
  return fails.length > 0 && !fails.includes(false);
}
