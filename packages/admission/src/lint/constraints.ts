/** Finds constraints that have expired, contradict each other, can never be satisfied or form a cycle. */
import { type Configuration, type Constraint, INFINITY, namedResources, parseDateTime } from '@systole/cib';
import type { Finding } from './finding.ts';
import { ineffective } from './ineffective-constraints.ts';
import { nodeNames } from './references.ts';
import { error, warning } from './violation.ts';

export function constraints(configuration: Configuration, now: number, timeZone: string): readonly Finding[] {
  const expired = configuration.constraints
    .filter((constraint) => isExpired(constraint, now, timeZone))
    .map(({ id }) =>
      warning(['constraint.expired', id], `${id} has expired and no longer has any effect`, `delete ${id}`),
    );
  return [...expired, ...ineffective(configuration), ...unsatisfiable(configuration)];
}

/** Constraints that cannot all hold. */
export const unsatisfiable = (configuration: Configuration): readonly Finding[] => [
  ...contradictions(configuration.constraints),
  ...nowhere(configuration),
  ...cycles(configuration.constraints),
];

/** Whether every rule of a location constraint has an end date in the past. */
const isExpired = (constraint: Constraint, now: number, timeZone: string): boolean =>
  constraint.kind === 'location' &&
  constraint.rules.length > 0 &&
  constraint.rules.every(
    (rule) =>
      rule.booleanOp !== 'or' &&
      rule.expressions.some(
        (expression) =>
          expression.type === 'date' &&
          expression.end !== undefined &&
          expression.operation !== 'gt' &&
          (parseDateTime(expression.end, timeZone) ?? Infinity) * 1000 < now,
      ),
  );

/** Finds pairs that are required to be both together and apart, and orders that run opposite to a colocation. */
function contradictions(list: readonly Constraint[]): readonly Finding[] {
  const found: Finding[] = [];
  const together = new Map<string, Constraint>();
  const apart = new Map<string, Constraint>();
  const dependsOn = new Map<string, Constraint>();
  for (const constraint of list) {
    if (constraint.kind !== 'colocation' || constraint.sets !== undefined) continue;
    const pair = namedResources(constraint).toSorted().join(' ');
    const score = constraint.score ?? 0;
    if (score >= INFINITY) together.set(pair, constraint);
    if (score <= -INFINITY) apart.set(pair, constraint);
    if (score > 0) dependsOn.set(`${constraint.dependent ?? ''} ${constraint.primary ?? ''}`, constraint);
  }
  for (const [pair, constraint] of together) {
    const other = apart.get(pair);
    if (other !== undefined)
      found.push(
        error(
          ['colocation.contradiction', constraint.id, other.id, pair],
          `${constraint.id} keeps ${pair.replace(' ', ' and ')} together, but ${other.id} keeps them apart, so one of them can never run`,
          'delete one of the two constraints',
        ),
      );
  }
  for (const constraint of list) {
    if (constraint.kind !== 'order' || constraint.sets !== undefined || constraint.orderKind === 'Optional') continue;
    const { first = '', then = '', firstAction = 'start' } = constraint;
    const against = dependsOn.get(`${first} ${then}`);
    if (against !== undefined && firstAction === 'start' && (constraint.thenAction ?? 'start') === 'start') {
      found.push(
        warning(
          ['order.againstColocation', constraint.id, against.id, first, then],
          `${constraint.id} starts ${first} before ${then}, but ${against.id} makes the placement of ${first} depend on ${then}: ${first} cannot run anywhere that ${then} cannot`,
          `reverse the colocation: ${then} with ${first}`,
        ),
      );
    }
  }
  return found;
}

/** Finds resources that are banned from every node. */
function nowhere(configuration: Configuration): readonly Finding[] {
  if (configuration.nodes.length === 0) return [];
  const nodes = nodeNames(configuration);
  const banned = new Map<string, Set<string>>();
  for (const constraint of configuration.constraints) {
    if (
      constraint.kind !== 'location' ||
      constraint.resource === undefined ||
      constraint.node === undefined ||
      constraint.role !== undefined
    )
      continue;
    if ((constraint.score ?? 0) > -INFINITY) continue;
    const set = banned.get(constraint.resource) ?? new Set<string>();
    banned.set(constraint.resource, set.add(constraint.node));
  }
  return [...banned]
    .filter(([, set]) => nodes.every((node) => set.has(node)))
    .map(([id]) =>
      error(
        ['location.nowhere', id],
        `${id} is banned from every node and can never run`,
        `systole resource clear ${id}, or delete the constraints`,
      ),
    );
}

/** Finds cycles of mandatory order constraints. Orders for different actions, such as start and stop, form no cycle. */
function cycles(list: readonly Constraint[]): readonly Finding[] {
  const mandatory = list
    .filter((constraint) => constraint.kind === 'order')
    .filter(({ sets, orderKind = 'Mandatory' }) => sets === undefined && orderKind === 'Mandatory');
  const edges = mandatory.flatMap(
    ({ id, first = '', then = '', firstAction = 'start', thenAction = firstAction, symmetrical }) => {
      if (firstAction !== thenAction) return [];
      const inverse = { action: inverseOf[firstAction], from: then, to: first, id };
      return [{ action: firstAction, from: first, to: then, id }, ...(symmetrical === false ? [] : [inverse])];
    },
  );
  // A cycle of symmetric orders appears once for each direction.
  const byMembers = new Map<string, Finding>();
  for (const same of Map.groupBy(edges, ({ action }) => action).values())
    for (const { ids, finding } of cyclesIn(same)) if (!byMembers.has(ids)) byMembers.set(ids, finding);
  return [...byMembers.values()];
}

const inverseOf = { start: 'stop', stop: 'start', promote: 'demote', demote: 'promote' } as const;

function cyclesIn(
  edges: readonly { readonly from: string; readonly to: string; readonly id: string }[],
): readonly { readonly ids: string; readonly finding: Finding }[] {
  const next = Map.groupBy(edges, ({ from }) => from);
  const done = new Set<string>();
  const found: { ids: string; finding: Finding }[] = [];
  const visit = (name: string, path: readonly string[], ids: readonly string[]): void => {
    const start = path.indexOf(name);
    if (start !== -1) {
      const [cycle, members] = [[...path.slice(start), name].join(' → '), ids.slice(start)];
      const finding = error(
        ['order.cycle', ids.at(-1) ?? name, cycle],
        `order constraints form a cycle: ${cycle}`,
        `delete one of ${members.join(', ')}`,
      );
      found.push({ ids: members.toSorted().join(' '), finding });
      return;
    }
    if (done.has(name)) return;
    for (const { to, id } of next.get(name) ?? []) visit(to, [...path, name], [...ids, id]);
    done.add(name);
  };
  for (const name of next.keys()) visit(name, [], []);
  return found;
}
