/** Evaluates a location constraint: which resources it selects, and which score it gives them on each node. */
import { evaluateRule, type Location, parseScore, type Role, type Rule, type Score } from '@systole/cib';
import { fail, ok } from '@systole/kernel';
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import type { ClusterState, Instance, Node } from '../observe/cluster-state.ts';
import { parametersOn } from '../configuration/parameters.ts';
import { type References, type Resolved, setOf } from './references.ts';
import type { LocationRelation } from './relations.ts';

/** In a location rule, `true` on the nodes that would take the resource away from a healthy node. */
export const activeElsewhereAttribute = '#active-elsewhere';

interface Target {
  readonly resource: Instance;
  readonly role: Role | undefined;
  /** The score of its resource set, which overrides the constraint's. */
  readonly score?: Score | undefined;
  /** What `%0` to `%9` stand for, if a pattern selected the resource. */
  readonly submatches?: readonly (string | undefined)[];
}

export function readLocation(
  constraint: Location,
  references: References,
  state: ClusterState,
): Resolved<LocationRelation> {
  const targets = targetsOf(constraint, references, state);
  if (!targets.ok) return targets;
  const relations: LocationRelation[] = [];
  const { id: constraintId, discovery = 'always' } = constraint;
  const add = (id: string, resource: Instance, role: Role | undefined, scores: LocationRelation['scores']): void => {
    // An instance is unpromoted before and after it is promoted, so that role cannot have locations of its own.
    relations.push({ id, constraintId, resource, role: role === 'Promoted' ? role : undefined, discovery, scores });
  };
  const node = state.nodeByName.get(constraint.node ?? '');
  if (node !== undefined) {
    for (const { resource, role, score = constraint.score ?? 0 } of targets.value)
      add(constraintId, resource, role, [{ node, score }]);
  }
  for (const given of constraint.rules) {
    const rule = given.idRef === undefined ? given : state.ruleContext.references.rule(given.idRef);
    if (rule === undefined) return fail(`rule "${given.idRef}" does not exist`);
    for (const target of targets.value)
      add(rule.id ?? constraintId, target.resource, rule.role, ruleScores(rule, target, state));
  }
  return ok(relations);
}

function targetsOf(constraint: Location, references: References, state: ClusterState): Resolved<Target> {
  const { pattern, role } = constraint;
  if (pattern !== undefined) return matching(pattern, role, state.roots);
  const sets = references.resolve(constraint.sets ?? [setOf(constraint.resource ?? '')]);
  if (!sets.ok) return sets;
  return ok(
    sets.value.flatMap((set) =>
      set.members.map((resource) => ({ resource, role: set.role ?? role, score: set.score })),
    ),
  );
}

function matching(pattern: string, role: Role | undefined, resources: readonly Instance[]): Resolved<Target> {
  const isInverted = pattern.startsWith('!');
  const regex = compilePosixRegex(isInverted ? pattern.slice(1) : pattern);
  if (!regex.ok) return fail(`"${pattern}" is not a valid regular expression: ${regex.error}`);
  return ok(
    resources.flatMap((resource): readonly Target[] => {
      const submatches = regex.value.match(resource.id);
      if (submatches === undefined) return isInverted ? [{ resource, role }] : [];
      return isInverted ? [] : [{ resource, role, submatches }];
    }),
  );
}

function ruleScores(rule: Rule, target: Target, state: ClusterState): LocationRelation['scores'] {
  const { resource, submatches } = target;
  const inputs = inputsOf(rule);
  const context = { ...state.ruleContext, meta: resource.meta, ...(submatches && { submatches }) };
  const scores: { node: Node; score: Score }[] = [];
  for (const node of state.nodes) {
    context.nodeAttributes = inputs.usesActivity ? withActivity(node, resource) : node.attributes;
    if (inputs.usesParameters) context.parameters = parametersOn(state, resource, node);
    const score = evaluateRule(rule, context) ? scoreOf(rule, target, node) : undefined;
    if (score !== undefined) scores.push({ node, score });
  }
  return scores;
}

/** Which of the inputs that are costly to prepare a rule may read. */
function inputsOf({ expressions, idRef }: Rule): { usesActivity: boolean; usesParameters: boolean } {
  const inputs = { usesActivity: idRef !== undefined, usesParameters: idRef !== undefined };
  for (const expression of expressions) {
    if (expression.type === 'attribute') {
      inputs.usesActivity ||= expression.attribute === activeElsewhereAttribute;
      inputs.usesParameters ||= expression.valueSource === 'param';
    } else if (expression.type === 'rule') {
      const nested = inputsOf(expression.rule);
      inputs.usesActivity ||= nested.usesActivity;
      inputs.usesParameters ||= nested.usesParameters;
    }
  }
  return inputs;
}

function withActivity(node: Node, { activeNodes }: Instance): ReadonlyMap<string, string> {
  const isElsewhere = !activeNodes.includes(node) && activeNodes.some((other) => other.isOnline && !other.isUnclean);
  return new Map(node.attributes).set(activeElsewhereAttribute, String(isElsewhere));
}

function scoreOf({ score, scoreAttribute }: Rule, { resource, submatches }: Target, node: Node): Score | undefined {
  if (score !== undefined || scoreAttribute === undefined) return score;
  const name = scoreAttribute.replace(/%(\d)/g, (text, digit: string) =>
    submatches === undefined ? text : (submatches[Number(digit)] ?? ''),
  );
  const host = usesHostAttributes(resource) ? node.connection?.launcher?.activeNodes[0] : undefined;
  const value = (host ?? node).attributes.get(name);
  return value === undefined || value === '' ? undefined : (parseScore(value) ?? 0);
}

/** On a guest node, the resource reads the attributes of the node that hosts the guest. */
export const usesHostAttributes = ({ meta }: Instance): boolean => meta.get('container-attribute-target') === 'host';
