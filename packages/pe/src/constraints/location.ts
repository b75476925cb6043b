/**
 * Reads location constraints into node scores. A rule is evaluated for every node and contributes no score where it is
 * false.
 *
 * The roles `Started` and `Unpromoted` match any role, because an instance is unpromoted before it is promoted.
 *
 * Semantics: Pacemaker Explained, "Deciding Which Nodes a Resource Can Run On" and "Rules".
 */
import {
  evaluateRule,
  type Location,
  metaAttribute,
  parseScore,
  type Role,
  type Rule,
  type RuleContext,
} from '@systole/cib';
import { unreachable } from '@systole/kernel';
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import type { Instance } from '../cluster-state/nodes-and-instances.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import type { LocationRule, NodeScore } from './constraint.ts';
import { ignored, unknown, type References } from './references.ts';

/** A resource that a constraint applies to, with the role and score specific to that resource. */
interface Target {
  readonly resource: Instance;
  readonly role?: Role | undefined;
  readonly score?: number | undefined;
  /** The result of matching the constraint's pattern: the whole match, then the capture groups. */
  readonly submatches?: readonly (string | undefined)[];
}

export function readLocation(
  constraint: Location,
  clusterState: ClusterState,
  references: References,
  noteChange: (at: number) => void,
): readonly LocationRule[] {
  return targetsOf(constraint, clusterState, references).flatMap((target) => {
    const score = target.score ?? constraint.score;
    if (constraint.node !== undefined && score !== undefined) {
      return onNamedNode(constraint, target, constraint.node, score, clusterState);
    }
    return constraint.rules.flatMap((rule) => byRule(constraint, target, rule, clusterState, references, noteChange));
  });
}

function targetsOf(constraint: Location, clusterState: ClusterState, references: References): readonly Target[] {
  if (constraint.sets !== undefined && constraint.sets.length > 0) {
    return constraint.sets.flatMap((given) => {
      const set = references.set(given);
      const resources = set === undefined ? [] : (references.members(set, constraint.id) ?? []);
      return resources.map((resource) => ({ resource, role: set?.role ?? constraint.role, score: set?.score }));
    });
  }
  if (constraint.pattern !== undefined) return matching(constraint, constraint.pattern, clusterState, references);
  const id = constraint.resource ?? '';
  const reference = references.lookUp(id);
  switch (reference.type) {
    case 'resource':
      return [{ resource: reference.resource, role: constraint.role }];
    case 'several': {
      const resources = references.members({ members: [id] }, constraint.id) ?? [];
      return resources.map((resource) => ({ resource, role: constraint.role }));
    }
    case 'unknown':
      references.messages.push(unknown(constraint.id, id));
      return [];
    default:
      return unreachable(reference);
  }
}

/** The top-level resources whose id matches the pattern or, with a leading `!`, does not match it. */
function matching(
  constraint: Location,
  pattern: string,
  clusterState: ClusterState,
  references: References,
): readonly Target[] {
  const isInverted = pattern.startsWith('!');
  const expression = compilePosixRegex(isInverted ? pattern.slice(1) : pattern);
  if (!expression.ok) {
    references.messages.push(
      ignored(constraint.id, `"${pattern}" is not a valid regular expression: ${expression.error}`),
    );
    return [];
  }
  const targets: Target[] = [];
  for (const resource of clusterState.roots) {
    const match = expression.value.match(resource.id);
    if (match !== undefined && !isInverted) targets.push({ resource, role: constraint.role, submatches: match });
    if (match === undefined && isInverted) targets.push({ resource, role: constraint.role });
  }
  return targets;
}

function onNamedNode(
  constraint: Location,
  target: Target,
  name: string,
  score: number,
  clusterState: ClusterState,
): readonly LocationRule[] {
  const node = clusterState.nodeByName.get(name);
  // A constraint that names a removed node is common and harmless, so it is not reported.
  if (node === undefined) return [];
  return [
    {
      id: constraint.id,
      constraintId: constraint.id,
      resource: target.resource,
      role: countedRole(target.role),
      discovery: constraint.discovery ?? 'always',
      scores: inLifetime(constraint, clusterState, [{ node, score }]),
    },
  ];
}

/** In a location rule, true on the nodes that would take the resource from another node on which it is running. */
export const activeElsewhereAttribute = '#active-elsewhere';

const mentionsActivity = (rule: Rule): boolean =>
  rule.expressions.some((one) =>
    one.type === 'rule'
      ? mentionsActivity(one.rule)
      : one.type === 'attribute' && one.attribute === activeElsewhereAttribute,
  );

function byRule(
  constraint: Location,
  target: Target,
  given: Rule,
  clusterState: ClusterState,
  references: References,
  noteChange: (at: number) => void,
): readonly LocationRule[] {
  const rule = given.idRef === undefined ? given : clusterState.ruleContext.references.rule(given.idRef);
  if (rule === undefined) {
    references.messages.push(ignored(constraint.id, `rule "${given.idRef}" does not exist`));
    return [];
  }
  const { resource, submatches } = target;
  const scoreAttribute = rule.scoreAttribute?.replace(/%(\d)/g, (whole, digit: string) =>
    submatches === undefined ? whole : (submatches[Number(digit)] ?? ''),
  );
  const scores: NodeScore[] = [];
  const asksForActivity = mentionsActivity(rule);
  let at = clusterState.nodes[0];
  // Reuse one context for all nodes, because there are rules × nodes evaluations.
  const context: RuleContext = {
    ...clusterState.ruleContext,
    get nodeAttributes() {
      if (at === undefined) return nothing;
      if (!asksForActivity) return at.attributes;
      const { activeNodes } = resource;
      const isElsewhere = !activeNodes.includes(at) && activeNodes.some((node) => node.isOnline && !node.isUnclean);
      return new Map(at.attributes).set(activeElsewhereAttribute, String(isElsewhere));
    },
    get parameters() {
      return at === undefined ? nothing : references.parameters(resource, at);
    },
    meta: resource.meta,
    noteChange,
    ...(submatches === undefined ? {} : { submatches }),
  };
  for (const node of clusterState.nodes) {
    at = node;
    if (!evaluateRule(rule, context) || !isInLifetime(constraint, context)) continue;
    if (scoreAttribute === undefined) {
      scores.push({ node, score: rule.score ?? 0 });
      continue;
    }
    const host = metaAttribute(resource.meta, 'container-attribute-target') === 'host' ? hostOf(node) : node;
    const value = host?.attributes.get(scoreAttribute);
    const score = value === undefined || value === '' ? undefined : parseScore(value);
    if (score !== undefined) scores.push({ node, score });
  }
  return [
    {
      id: rule.id ?? constraint.id,
      constraintId: constraint.id,
      resource,
      role: countedRole(rule.role),
      discovery: constraint.discovery ?? 'always',
      scores,
    },
  ];
}

const nothing: ReadonlyMap<string, string> = new Map();

/** The current host of a guest node. Any other node is its own host. */
function hostOf(node: ClusterState['nodes'][number]): ClusterState['nodes'][number] | undefined {
  const connection = node.connection;
  if (connection?.kind !== 'primitive' || connection.launcher === undefined) return node;
  return connection.launcher.activeNodes[0];
}

const countedRole = (role: Role | undefined): LocationRule['role'] =>
  role === 'Promoted' || role === 'Stopped' ? role : 'Unknown';

const isInLifetime = (constraint: Location, context: RuleContext): boolean =>
  constraint.lifetime === undefined || constraint.lifetime.some((rule) => evaluateRule(rule, context));

function inLifetime(
  constraint: Location,
  clusterState: ClusterState,
  scores: readonly NodeScore[],
): readonly NodeScore[] {
  if (constraint.lifetime === undefined) return scores;
  return scores.filter(({ node }) =>
    isInLifetime(constraint, {
      ...clusterState.ruleContext,
      nodeAttributes: node.attributes,
    }),
  );
}
