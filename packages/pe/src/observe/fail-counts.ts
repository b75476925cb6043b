/** Reads fail counts from a node's attributes. */
import { addScores, healingNotes, INFINITY, parseScore, resourceIdOf } from '@systole/cib';
import { wholeNumber } from '../configuration/values.ts';
import { type Draft, type FailCount, type Node, none, type PrimitiveInstance } from './cluster-state.ts';

export function readFailCounts(attributes: ReadonlyMap<string, string>): Node['failures'] {
  const byResource = new Map<string, Draft<FailCount>[]>();
  for (const [name, value] of attributes) {
    const [, kind, resource, operation = '', interval] = /^(fail-count|last-failure)-(.+)#(.+)_(\d+)$/.exec(name) ?? [];
    if (resource === undefined) continue;
    const intervalMs = Number(interval);
    const counts = byResource.get(resource) ?? [];
    byResource.set(resource, counts);
    let entry = counts.find((one) => one.operation === operation && one.intervalMs === intervalMs);
    if (entry === undefined) counts.push((entry = { operation, intervalMs, count: 0, lastFailure: 0 }));
    if (kind === 'fail-count') entry.count = parseScore(value) ?? 0;
    else entry.lastFailure = wholeNumber(value) ?? 0;
  }
  return byResource;
}

const namesById = new WeakMap<Node, ReadonlyMap<string, readonly string[]>>();

const isRefusalNote = ({ operation }: FailCount): boolean => operation === healingNotes.refused;

export const hasStandingRefusal = ({ failures }: Node, name: string): boolean =>
  failures.get(name)?.some((one) => isRefusalNote(one) && one.lastFailure > 0) === true;

/** The stops that a working program has refused are left out, because they do not count against the node. */
export function failCountsOf(node: Node, name: string, isUnique: boolean): readonly FailCount[] {
  const counts = recordedCounts(node, name, isUnique);
  if (!counts.some(isRefusalNote)) return counts;
  return counts.filter((one) => !isRefusalNote(one) && (one.operation !== 'stop' || one.count >= INFINITY));
}

/** The instances of an anonymous clone share their counts, whatever number they were recorded under. */
function recordedCounts(node: Node, name: string, isUnique: boolean): readonly FailCount[] {
  const { failures } = node;
  if (isUnique || failures.size === 0) return failures.get(name) ?? none;
  if (!namesById.has(node)) namesById.set(node, Map.groupBy(failures.keys(), resourceIdOf));
  const names = namesById.get(node)?.get(resourceIdOf(name));
  return names?.flatMap((each) => failures.get(each) ?? none) ?? none;
}

export type FailTotal = Pick<FailCount, 'count' | 'lastFailure'>;

export const totalOf = (counts: readonly FailCount[]): FailTotal => ({
  count: counts.reduce((sum, { count }) => addScores(sum, count), 0),
  lastFailure: counts.reduce((latest, { lastFailure }) => Math.max(latest, lastFailure), 0),
});

/** The failures of all operations of an instance on a node, including expired ones. */
export const failCount = ({ historyId, isUnique }: PrimitiveInstance, node: Node): FailTotal =>
  totalOf(failCountsOf(node, historyId, isUnique));
