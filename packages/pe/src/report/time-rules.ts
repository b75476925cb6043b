/** Finds the resources that are stopped on purpose, because a location rule allows them to run only at other times. */
import { evaluateRule, INFINITY, isTemporary, type Rule } from '@systole/cib';
import { heldBackBy, type Hold } from '../constraints/held-back.ts';
import { readConstraints } from '../rolling/read-constraints.ts';
import type { LocationRelation } from '../constraints/relations.ts';
import type { ClusterState, Node } from '../observe/cluster-state.ts';

/** The rule that keeps each such primitive stopped, by configuration id. Resources that depend on one are included. */
export function outsideTimeRules(state: ClusterState): ReadonlyMap<string, string> {
  const rules = locationRules(state);
  if (!rules.values().some((rule) => usesDate(rule))) return new Map();
  const constraints = readConstraints(state);
  // The constraints of `resource ban` and `resource move` are no schedule, even if they have a lifetime.
  const permanent = constraints.locations.filter(
    ({ constraintId, role }) => role === undefined && !isTemporary(constraintId),
  );
  const holds = [...Map.groupBy(permanent, ({ resource }) => resource)].flatMap(([resource, own]): readonly Hold[] => {
    const reasons = state.nodes.map((node) => exclusionOn(node, own, rules, state));
    const timed = reasons.flatMap((some) => some ?? []).find(({ id }) => usesDate(rules.get(id)));
    return timed === undefined || reasons.includes(undefined) ? [] : [{ cause: timed.constraintId, resource }];
  });
  return heldBackBy(holds, constraints).started;
}

/** By the id of the relation that each rule produces. */
const locationRules = ({ cib, ruleContext }: ClusterState): ReadonlyMap<string, Rule> =>
  new Map(
    cib.configuration.constraints.flatMap((constraint) =>
      (constraint.kind === 'location' ? constraint.rules : [])
        .flatMap((rule) => (rule.idRef === undefined ? rule : (ruleContext.references.rule(rule.idRef) ?? [])))
        .map((rule) => [rule.id ?? constraint.id, rule] as const),
    ),
  );

const usesDate = (rule: Rule | undefined): boolean =>
  rule?.expressions.some((one) => one.type === 'date' || (one.type === 'rule' && usesDate(one.rule))) === true;

/** The locations that exclude the node now, whatever its attributes are; undefined if they do not. */
function exclusionOn(
  node: Node,
  locations: readonly LocationRelation[],
  rules: ReadonlyMap<string, Rule>,
  state: ClusterState,
): readonly LocationRelation[] | undefined {
  const scoreOf = ({ scores }: LocationRelation): number | undefined => scores.find((one) => one.node === node)?.score;
  const applies = (location: LocationRelation): boolean | undefined => {
    const rule = rules.get(location.id);
    return rule === undefined ? scoreOf(location) !== undefined : outcomeOf(rule, node, state);
  };
  const bans = locations.filter((one) => (scoreOf(one) ?? 0) <= -INFINITY && applies(one) === true);
  if (bans.length > 0) return bans;
  // In an opt-in cluster, a node is excluded while no location allows it.
  return !state.options.isSymmetric && locations.every((one) => applies(one) === false) ? locations : undefined;
}

const fixedAttributes: readonly string[] = ['#uname', '#id', '#kind'];

/** Undefined if the outcome depends on an attribute that a failure could have changed, such as connectivity. */
function outcomeOf({ expressions, booleanOp, idRef }: Rule, node: Node, state: ClusterState): boolean | undefined {
  if (idRef !== undefined) return undefined;
  const outcomes = expressions.map((one) => {
    if (one.type === 'rule') return outcomeOf(one.rule, node, state);
    const isFixed = one.type === 'date' || (one.type === 'attribute' && fixedAttributes.includes(one.attribute));
    const context = { ...state.ruleContext, nodeAttributes: node.attributes };
    return isFixed ? evaluateRule({ expressions: [one] }, context) : undefined;
  });
  const decisive = booleanOp === 'or';
  if (outcomes.includes(decisive)) return decisive;
  return outcomes.includes(undefined) ? undefined : !decisive;
}
