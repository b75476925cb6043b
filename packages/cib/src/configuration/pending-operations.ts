/**
 * Restarts, moves and relocations that have begun. A client begins one with a single change, which adds temporary
 * elements to the configuration, and the cluster finishes it by removing them. Neither step depends on the client or on
 * a particular DC, because the configuration itself says what remains to be done.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Constraint } from '../model/constraints.ts';
import { type Resource, resourcesWithin } from '../model/resources.ts';
import { constraintPurpose, withPurpose } from './constraint-purpose.ts';

/** The id of the attribute set that requests the restart of a resource. */
export const restartId = (resource: string): string => `cli-restart-${resource}`;

/** The id of the attribute set that suspends the stickiness of a resource, or the default stickiness. */
export const relocateId = (resource?: string): string => `cli-relocate${resource === undefined ? '' : `-${resource}`}`;

/** The sets of one restart name the same resource in the ids of their rules, and are removed together. */
export const temporaryRuleId = (setId: string, first: string): string => `${setId}-with-${first}`;

export interface PendingOperation {
  readonly kind: 'restart' | 'move' | 'relocate';
  /** The resources that have a temporary element. */
  readonly resources: readonly string[];
  /** The ids of its attribute sets and constraints. */
  readonly ids: readonly string[];
}

export function pendingOperations(configuration: Configuration): readonly PendingOperation[] {
  const found = new Map<string, PendingOperation>();
  const add = (batch: string, operation: PendingOperation): void => {
    const key = `${operation.kind} ${batch}`;
    const { resources = [], ids = [] } = found.get(key) ?? {};
    const all = [...new Set([...resources, ...operation.resources])];
    found.set(key, { ...operation, resources: all, ids: [...ids, ...operation.ids] });
  };
  for (const { id: resource, meta } of configuration.resources.flatMap(resourcesWithin)) {
    // A resource that has been renamed keeps the ids of its sets.
    for (const { id = '', rule } of meta) {
      if (id.startsWith(relocateId(''))) add('', { kind: 'relocate', resources: [], ids: [id] });
      if (id.startsWith(restartId('')) && rule !== undefined)
        add(rule.id?.slice(id.length) ?? '', { kind: 'restart', resources: [resource], ids: [id] });
    }
  }
  for (const { id } of configuration.resourceDefaults)
    if (id === relocateId()) add('', { kind: 'relocate', resources: [], ids: [id] });
  for (const constraint of configuration.constraints) {
    if (constraint.kind !== 'location' || constraint.resource === undefined) continue;
    const { id, resource } = constraint;
    const elements = { resources: [resource], ids: [id] };
    // The previous release restarts one instance of a clone with a ban, which must not stay behind.
    if (id.startsWith(restartId(resource))) add(id, { kind: 'restart', ...elements });
    else if (constraintPurpose(constraint) === 'move') add(resource, { kind: 'move', ...elements });
  }
  return [...found.values()];
}

/** Removes the temporary elements of operations. Everything else keeps its identity. */
export function withoutOperations(
  configuration: Configuration,
  operations: readonly PendingOperation[],
): Configuration {
  if (operations.length === 0) return configuration;
  const ids = new Set<string | undefined>(operations.flatMap((operation) => operation.ids));
  const isTemporary = ({ id }: AttributeSet | Constraint): boolean => ids.has(id);
  const without = <Each extends Resource>(resource: Each): Each => {
    if (!resourcesWithin(resource).some(({ meta }) => meta.some(isTemporary))) return resource;
    const own: Each = { ...resource, meta: resource.meta.filter((set) => !isTemporary(set)) };
    if (own.kind === 'group') return { ...own, members: own.members.map(without) };
    if (own.kind === 'clone') return { ...own, member: without(own.member) };
    return own.kind === 'bundle' && own.primitive !== undefined ? { ...own, primitive: without(own.primitive) } : own;
  };
  return {
    ...configuration,
    resources: configuration.resources.map(without),
    constraints: configuration.constraints.filter((constraint) => !isTemporary(constraint)),
    resourceDefaults: configuration.resourceDefaults.filter((set) => !isTemporary(set)),
  };
}

/** An earlier configuration without its pending operations, and without the pins that `live` no longer has. */
export function withoutTemporaryElements(earlier: Configuration, live: Configuration): Configuration {
  const isReleasedPin = (constraint: Constraint): boolean =>
    constraintPurpose(constraint) === 'pin' && !live.constraints.some(({ id }) => id === constraint.id);
  const finished = withoutOperations(earlier, pendingOperations(earlier));
  return { ...finished, constraints: finished.constraints.filter((constraint) => !isReleasedPin(constraint)) };
}

/** Finishes a move by making its constraints permanent, because the resource would not stay without them. */
export function withMoveKept(configuration: Configuration, { ids }: PendingOperation): Configuration {
  const constraints = configuration.constraints.map((one) =>
    ids.includes(one.id) ? withPurpose(one, undefined) : one,
  );
  return { ...configuration, constraints };
}
