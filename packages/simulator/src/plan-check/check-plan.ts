/**
 * An independent checker of the policy engine's plans. It does not judge whether a plan is the best one, only whether
 * executing it is safe in every order that its graph allows.
 */
import type { Cib } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { ActionGraph, describeAction } from './action-graph.ts';
import { checkConstraints } from './constraints.ts';
import { checkCopies, type CheckedPlan, hostsOf } from './copies.ts';
import { isSet, readCluster, type RecordedNode } from './recorded-cluster.ts';

interface Plan {
  readonly transition: Pick<Transition, 'actions' | 'orderings'>;
  readonly messages?: readonly { readonly text: string }[];
}

/** Returns one description for each violation. */
export function checkPlan(cib: Cib, { transition, messages = [] }: Plan): readonly string[] {
  if (transition.actions.length === 0) return [];
  const graph = new ActionGraph(transition);
  if (graph.hasCycle) return ['the orderings form a cycle'];
  const plan = { ...readCluster(cib), configuration: cib.configuration, graph };
  // No plan can satisfy orderings that contradict each other, but the engine must report them.
  const checksOrder = !messages.some(({ text }) => text.startsWith('ordering cycle'));
  return [...new Set([...checkNodes(plan), ...checkCopies(plan), ...checkConstraints(plan, checksOrder)])];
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

const isArrival = ({ operation }: TransitionAction): boolean =>
  ['start', 'promote', 'migrate_from'].includes(operation);

function obstacleTo(
  plan: CheckedPlan,
  action: TransitionAction,
  { name, kind, isUp, attributes }: RecordedNode,
): string | undefined {
  const { graph } = plan;
  if (kind === 'member') {
    if (!isUp) return 'offline';
    if (graph.fencingOf(name).length > 0) return 'being fenced';
  } else if (hostsOf(plan, name).length === 0) {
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
