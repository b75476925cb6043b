/**
 * An independent checker of the policy engine's plans. It does not judge whether a plan is the best one, only whether
 * executing it is safe in every order that its graph allows.
 */
import type { Cib } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { ActionGraph, describeAction } from './action-graph.ts';
import { checkConstraints } from './constraints.ts';
import { checkCopies, type CheckedPlan, hostsOf } from './copies.ts';
import { isSet, readCluster, type RecordedNode, stateOn } from './recorded-cluster.ts';

interface Plan {
  readonly transition: Pick<Transition, 'actions' | 'orderings'>;
}

/** Returns one description for each violation. */
export function checkPlan(cib: Cib, { transition }: Plan): readonly string[] {
  if (transition.actions.length === 0) return [];
  const graph = new ActionGraph(transition);
  if (graph.hasCycle) return ['the orderings form a cycle'];
  const plan = { ...readCluster(cib), configuration: cib.configuration, graph };
  return [...new Set([...checkNodes(plan), ...checkShutdowns(plan), ...checkCopies(plan), ...checkConstraints(plan)])];
}

function* checkNodes(plan: CheckedPlan): Iterable<string> {
  for (const action of plan.graph.operations) {
    const node = plan.nodes.get(action.node ?? '');
    // A node that has been removed from the configuration may still have resources to stop.
    const obstacle =
      node === undefined ? (isArrival(action) ? 'not configured' : undefined) : obstacleTo(plan, action, node);
    if (obstacle !== undefined) yield `${describeAction(action)} runs on a node that is ${obstacle}`;
  }
}

/** A node that leaves before it has finished these may leave a resource running that the cluster then starts elsewhere. */
function* checkShutdowns({ graph }: CheckedPlan): Iterable<string> {
  for (const shutdown of graph.shutdowns)
    for (const action of graph.operations) {
      const { node, operation, intervalMs = 0 } = action;
      const isAwaited =
        node === shutdown.node && (operation === 'stop' || (operation === 'monitor' && intervalMs === 0));
      if (isAwaited && !graph.waitsForAny(shutdown, [action]))
        yield `the shutdown of ${node} does not wait for ${describeAction(action)}`;
    }
}

const isArrival = ({ operation }: TransitionAction): boolean =>
  ['start', 'promote', 'migrate_from'].includes(operation);

/** With `on-fail=ignore`, a resource counts as running although its monitor has found it stopped. */
const hasIgnoredCrash = ({ services, nodes }: CheckedPlan, id: string): boolean =>
  services.get(id)?.primitive.operations.list.some(({ onFail }) => onFail === 'ignore') === true &&
  nodes.values().some((node) => stateOn(node, id) === 'crashed');

function obstacleTo(
  plan: CheckedPlan,
  action: TransitionAction,
  { name, kind, isUp, attributes }: RecordedNode,
): string | undefined {
  const { graph } = plan;
  if (kind === 'member') {
    if (!isUp) return 'offline';
    if (graph.fencingOf(name).length > 0) return 'being fenced';
  } else if (hostsOf(plan, name).length === 0 && !hasIgnoredCrash(plan, name)) {
    // After `migrate_to`, the source stays connected until the connection is stopped there.
    const isStillConnected =
      isUp && graph.find(name, 'stop').some((stop) => stop.node === action.via && graph.waitsForAny(stop, [action]));
    if (
      !isStillConnected &&
      !graph.waitsForAny(action, [...graph.find(name, 'start'), ...graph.find(name, 'migrate_from')])
    )
      return 'not connected';
  }
  if (!isArrival(action)) return undefined;
  if (isSet(attributes.get('standby'))) return 'in standby';
  if (isSet(attributes.get('maintenance'))) return 'in maintenance';
  return isSet(attributes.get('shutdown')) ? 'shutting down' : undefined;
}
