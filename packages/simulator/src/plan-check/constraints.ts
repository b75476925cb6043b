/**
 * Checks groups, and the mandatory constraints that name their resources directly. Sets, tags, rules, tickets and the
 * constraints of bundles and unique clones are not checked.
 */
import {
  type Action,
  allPrimitives,
  type Colocation,
  type Group,
  INFINITY,
  type Location,
  type Order,
  resourceIdOf,
} from '@systole/cib';
import type { TransitionAction } from '@systole/pe';
import { describeAction } from './action-graph.ts';
import { configuredPrecedence, inverse, type MustPrecede, type Operation } from './contradictions.ts';
import { type CheckedPlan, endingsOf, hostsOf, isInFlight } from './copies.ts';
import { isSet, stateOn } from './recorded-cluster.ts';

export function* checkConstraints(plan: CheckedPlan): Iterable<string> {
  const mustPrecede = configuredPrecedence(plan);
  const groups = [...plan.resources.values()].filter((resource) => resource.kind === 'group');
  for (const constraint of [...plan.configuration.constraints, ...groups.flatMap((group) => impliedBy(plan, group))]) {
    if (constraint.lifetime !== undefined) continue;
    const violations = [
      ...(constraint.kind === 'location' ? againstLocation(plan, constraint) : []),
      ...(constraint.kind === 'colocation' ? againstColocation(plan, constraint) : []),
      ...(constraint.kind === 'order' ? againstOrder(plan, constraint, mustPrecede) : []),
    ];
    for (const action of violations) yield `${describeAction(action)} violates ${constraint.kind} ${constraint.id}`;
  }
}

const impliedBy = ({ services }: CheckedPlan, { id, members }: Group): readonly (Order | Colocation)[] =>
  members.flatMap(({ id: then }, index) => {
    const first = members[index - 1]?.id;
    const has = (name: string): boolean => isSet(services.get(then)?.meta.get(name) ?? 'true');
    if (first === undefined || !has('ordered') || !has('collocated')) return [];
    return [
      { kind: 'order', id, first, then },
      { kind: 'colocation', id, score: INFINITY, primary: first, dependent: then },
    ] as const;
  });

function primitivesOf({ resources, services }: CheckedPlan, id = ''): readonly string[] {
  const resource = resources.get(id);
  return resource === undefined || resource.kind === 'bundle'
    ? []
    : allPrimitives([resource])
        .map((one) => one.id)
        .filter((one) => services.get(one)?.isNumbered === false);
}

const actionsOf = (
  plan: CheckedPlan,
  id: string | undefined,
  ...operations: readonly string[]
): readonly TransitionAction[] =>
  primitivesOf(plan, id)
    .flatMap((one) => operations.flatMap((operation) => plan.graph.find(one, operation)))
    .filter((action) => !isInFlight(plan, action) || isRestart(plan, action));

/** The copy whose start is in flight is stopped or fenced first, so this start is a new one. */
const isRestart = ({ graph }: CheckedPlan, { resource = '', node = '' }: TransitionAction): boolean =>
  graph.find(resource, 'stop').length + graph.fencingOf(node).length > 0;

const arrivalsOf = (plan: CheckedPlan, id: string | undefined, role?: string): readonly TransitionAction[] =>
  role === 'Promoted' ? actionsOf(plan, id, 'promote') : actionsOf(plan, id, 'start', 'migrate_from');

/** The nodes on which a primitive, or any instance of it, may be active after the transition. */
function finalNodes(plan: CheckedPlan, id: string): readonly (string | undefined)[] {
  const { graph } = plan;
  const staying = hostsOf(plan, id).filter(
    (node) => endingsOf(plan, id, node).length + graph.fencingOf(node.name).length === 0,
  );
  return [...staying.map(({ name }) => name), ...arrivalsOf(plan, id).map(({ node }) => node)];
}

/** If its failure is ignored or blocks it, or in maintenance, a resource counts as running although it has crashed. */
const requiredOf = (plan: CheckedPlan, id: string | undefined): readonly string[] =>
  primitivesOf(plan, id).filter(
    (one) =>
      plan.services
        .get(one)
        ?.primitive.operations.list.every(({ onFail }) => onFail !== 'ignore' && onFail !== 'block') === true &&
      ![...plan.nodes.values()].some(
        (node) => isSet(node.attributes.get('maintenance')) && stateOn(node, one) === 'crashed',
      ),
  );

const againstLocation = (
  plan: CheckedPlan,
  { resource, node, role, score = 0 }: Location,
): readonly TransitionAction[] =>
  score > -INFINITY ? [] : arrivalsOf(plan, resource, role).filter((action) => action.node === node);

function againstColocation(plan: CheckedPlan, colocation: Colocation): readonly TransitionAction[] {
  const {
    score = 0,
    dependent,
    dependentRole = 'Started',
    primary,
    primaryRole = 'Started',
    nodeAttribute,
  } = colocation;
  if (Math.abs(score) < INFINITY || nodeAttribute !== undefined || dependentRole === 'Unpromoted') return [];
  const arrivals = arrivalsOf(plan, dependent, dependentRole);
  const primaryId = requiredOf(plan, primary).at(score > 0 ? -1 : 0);
  if (arrivals.length === 0 || primaryId === undefined || (score < 0 && primaryRole !== 'Started')) return [];
  const nodes = finalNodes(plan, primaryId);
  return arrivals.filter(({ node }) => nodes.includes(node) !== score > 0);
}

const operationOf = ({ resource = '' }: TransitionAction, action: Action): Operation => [
  resourceIdOf(resource),
  action,
];

function againstOrder(plan: CheckedPlan, order: Order, mustPrecede: MustPrecede): readonly TransitionAction[] {
  const {
    first,
    then,
    firstAction = 'start',
    thenAction = firstAction,
    orderKind = 'Mandatory',
    score,
    symmetrical,
  } = order;
  if (orderKind !== 'Mandatory' || score === 0) return [];
  // Between clones, only the instances on the same node must wait for each other.
  const isPerNode = [first, then].every(
    (id) => plan.services.get(primitivesOf(plan, id)[0] ?? '')?.top.kind === 'clone',
  );
  const premature = (earlierId: string | undefined, earlier: Action, laterId: string | undefined, later: Action) =>
    actionsOf(plan, laterId, later).filter((action) =>
      actionsOf(plan, earlierId, earlier).some(
        (one) =>
          (!isPerNode || one.node === action.node) &&
          !plan.graph.waitsForAny(action, [one]) &&
          !mustPrecede(operationOf(action, later), operationOf(one, earlier)),
      ),
    );
  const isMissing =
    firstAction === 'start' &&
    thenAction === 'start' &&
    requiredOf(plan, first).some((id) => finalNodes(plan, id).length === 0);
  return [
    ...(isMissing ? actionsOf(plan, then, thenAction) : premature(first, firstAction, then, thenAction)),
    ...(symmetrical === false ? [] : premature(then, inverse[thenAction], first, inverse[firstAction])),
  ];
}
