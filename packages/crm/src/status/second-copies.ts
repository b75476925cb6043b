/**
 * Detects resources that are running twice, when a member joins with a resource that was started elsewhere meanwhile or
 * when a probe finds one. That can follow a daemon pause, a node wrongly declared down, or a manual start. The cluster
 * stops one copy, and a minute later no trace would remain. The resource and its nodes are therefore recorded in the
 * status until an operator cleans up.
 */
import {
  allPrimitives,
  type Cib,
  externalStartOf,
  type ResourceHistory,
  resourceIdOf,
  startCallsName,
} from '@systole/cib';
import { by, byCodeUnit, byNumber, defined, inTurn } from '@systole/kernel';
import { isPending, newestOf, runsNothing } from './may-run.ts';
import { nodeState, transientAttributes } from './node-state.ts';

const prefix = '#ran-twice-';
/** A separate attribute, because every word of a note is a node. It applies to the note of the same time. */
const originPrefix = '#second-copy-origin-';
const separator = ' | ';

export interface SecondCopy {
  readonly resource: string;
  /** The nodes, sorted by name. */
  readonly nodes: readonly string[];
  /** Set if the cluster did not start the extra copies, so this is not a split brain. Lists what is known of who did. */
  readonly externalStarts?: readonly string[];
}

/**
 * The resources that are certainly running both on `node` and on another member. Checks only `resource` if it is given,
 * which a monitor or probe has just found on `node`.
 */
export function secondCopies(cib: Cib, node: string, resource?: string): readonly SecondCopy[] {
  const here = nodeState(cib, node)?.history ?? [];
  const others = cib.status.nodes.filter((state) => state.inCluster === 'true' && (state.name ?? state.id) !== node);
  const isCertain = (other: ResourceHistory): boolean =>
    runs(other) && (resource === undefined || !awaitsMonitor(cib, other));
  return here.flatMap((history): readonly SecondCopy[] => {
    const { id } = history;
    if ((resource !== undefined && id !== resource) || !runs(history)) return [];
    const elsewhere = others.filter((state) => state.history.some((other) => other.id === id && isCertain(other)));
    if (elsewhere.length === 0 || !isSingle(cib, id)) return [];
    const nodes = [node, ...elsewhere.map(({ name, id: uuid }) => name ?? uuid)].toSorted();
    return [{ resource: id, nodes, ...defined({ externalStarts: externalStarts(cib, id, nodes) }) }];
  });
}

/** Maintenance cancels a copy's monitor. Until that has run again, an operator may have stopped the copy. */
function awaitsMonitor({ configuration }: Cib, { id, operations }: ResourceHistory): boolean {
  if (newestOf(operations)?.operation === 'monitor') return false;
  const primitive = allPrimitives(configuration.resources).find((one) => one.id === resourceIdOf(id));
  return primitive?.operations.list.some(({ name, enabled }) => name === 'monitor' && enabled !== false) === true;
}

function externalStarts(cib: Cib, id: string, nodes: readonly string[]): readonly string[] | undefined {
  const copies = nodes.flatMap((node) =>
    (nodeState(cib, node)?.history ?? []).filter((one) => one.id === id).map((history) => ({ node, history })),
  );
  const known = copies.flatMap(({ node, history }) => {
    const cause = externalStartOf(history);
    return cause === undefined ? [] : [`on ${node}, ${cause}`];
  });
  return known.length >= nodes.length - 1 || copies.every(({ history }) => isOnlyFound(history)) ? known : undefined;
}

/** Whether the cluster has neither started nor monitored the copy, as when the resource has just been configured. */
const isOnlyFound = ({ operations }: ResourceHistory): boolean =>
  operations.every(
    ({ operation, intervalMs, other }) =>
      operation === 'monitor' && intervalMs === 0 && other?.[startCallsName] === undefined,
  );

const activeCodes: ReadonlySet<number> = new Set([0, 8]);
const startsIt: ReadonlySet<string> = new Set(['start', 'promote', 'demote', 'monitor']);

/**
 * Whether the resource is certainly running. One that is migrating or has a pending operation may legitimately be on
 * two nodes.
 */
function runs({ agent, operations }: ResourceHistory): boolean {
  if (runsNothing(agent) || operations.some(isPending)) return false;
  const newest = newestOf(operations);
  return newest?.status === 0 && startsIt.has(newest.operation) && activeCodes.has(newest.exitCode);
}

/**
 * Whether a name in the history denotes a single instance. All instances of an anonymous clone share one name without a
 * number.
 */
export const isSingle = ({ configuration }: Cib, id: string): boolean =>
  id.includes(':') ||
  allPrimitives(configuration.resources.filter(({ kind }) => kind === 'primitive' || kind === 'group')).some(
    (primitive) => primitive.id === id,
  );

/**
 * The attribute to set on each member, so that the note lasts while any of them remains. `at` is in seconds since the
 * Unix epoch.
 */
export const noteOf = (
  { resource, nodes, externalStarts: starts }: SecondCopy,
  at: number,
): Readonly<Record<string, string>> => ({
  [`${prefix}${resource}`]: `${at} ${nodes.join(' ')}`,
  ...(starts === undefined ? {} : { [`${originPrefix}${resource}`]: [at, ...starts].join(separator) }),
});

export interface NotedCopy extends SecondCopy {
  /** When it was detected, in seconds since the Unix epoch. */
  readonly at: number;
}

/** The newest note for each resource. */
export function notedCopies(cib: Cib): readonly NotedCopy[] {
  const found = new Map<string, NotedCopy>();
  for (const state of cib.status.nodes) {
    const attributes = transientAttributes(state);
    for (const [name, value] of attributes) {
      if (!name.startsWith(prefix)) continue;
      const [at = '', ...nodes] = value.split(' ');
      const resource = name.slice(prefix.length);
      const [originAt, ...starts] = attributes.get(`${originPrefix}${resource}`)?.split(separator) ?? [];
      const note = { resource, nodes, at: Number(at), ...(originAt === at ? { externalStarts: starts } : {}) };
      if (note.at > (found.get(note.resource)?.at ?? -1)) found.set(note.resource, note);
    }
  }
  return [...found.values()].toSorted(
    inTurn(
      by(({ at }) => at, byNumber),
      by(({ resource }) => resource, byCodeUnit),
    ),
  );
}

/** The names of a node's notes about one resource, or about all. */
export const notesOn = (cib: Cib, node: string, resource: string | undefined): readonly string[] =>
  [...transientAttributes(nodeState(cib, node)).keys()].filter(
    (name) =>
      name.startsWith(prefix) &&
      (resource === undefined || resourceIdOf(name.slice(prefix.length)) === resourceIdOf(resource)),
  );
