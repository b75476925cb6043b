/** Turns the members' results of the standby checks into problems. */
import type { FileFacts, StandbyProblem, StandbyReport, StandbyResult } from '@systole/api';
import { ResourceNames } from '@systole/api/resource-names';
import { counted, printable } from '@systole/kernel';

/** How long a deployment may take to reach all nodes. */
export const deploymentMs = 180_000;

interface NodeResult extends StandbyResult {
  readonly node: string;
  /** What the messages call the resource. */
  readonly name: string;
}

const recheck = 'then run: systole resilience';

/**
 * @param earlier The problems of the previous round. A member without a report keeps its own.
 * @param now In milliseconds since the Unix epoch.
 */
export function compareReports(
  reports: ReadonlyMap<string, StandbyReport | undefined>,
  earlier: readonly StandbyProblem[],
  now: number,
  names = new ResourceNames([]),
): readonly StandbyProblem[] {
  const results = [...reports]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(
      ([node, report]) =>
        report?.results.map((result) => ({ ...result, node, name: names.serviceOf(result.resource) })) ?? [],
    );
  const keys = new Set([...reports.values()].flatMap((report) => report?.keyId ?? []));
  const withFiles = Map.groupBy(
    results.filter(({ files }) => files !== undefined),
    ({ resource }) => resource,
  );
  return [
    ...results.flatMap(failureOf),
    ...results.flatMap(restartFailureOf),
    ...(keys.size > 1
      ? earlier.filter(({ kind, node }) => kind === 'files' && reports.get(node) !== undefined)
      : [...withFiles.values()].flatMap((nodes) => fileProblems(nodes, earlier, now))),
    ...earlier.filter(({ node }) => reports.has(node) && reports.get(node) === undefined),
  ];
}

function failureOf({ resource, name, primitives, node, failure }: NodeResult): readonly StandbyProblem[] {
  if (failure === undefined) return [];
  const { kind } = failure;
  const [text, fix] =
    kind === 'command'
      ? [`the standby check of ${name} fails on ${node}`, `repair ${name} on ${node}`]
      : [`the files of ${name} cannot be compared on ${node}`, `correct standby-files of ${name}`];
  return [{ kind, resource, primitives, node, text: printable(`${text}: ${failure.text}`), fix: `${fix}, ${recheck}` }];
}

/** The fix names no node, so that a configuration that is broken everywhere is one weak point. */
function restartFailureOf({ resource, name, primitives, node, restartFailure }: NodeResult): readonly StandbyProblem[] {
  if (restartFailure === undefined) return [];
  const text = printable(
    `the standby check of ${name} fails on ${node}, so the instance that runs there may not start again: ${restartFailure}`,
  );
  const fix = `repair the configuration of ${name} on each node where the check fails, ${recheck}`;
  return [{ kind: 'restart', resource, primitives, node, text, fix }];
}

/**
 * Referenced files are compared separately, so that they have no effect on the verdict about the listed ones. That needs all nodes to
 * report them, and makes sense only among the nodes whose listed files are the same.
 */
function fileProblems(
  nodes: readonly NodeResult[],
  earlier: readonly StandbyProblem[],
  now: number,
): readonly StandbyProblem[] {
  const known = Map.groupBy(earlier, ({ isUnlisted }) => isUnlisted === true);
  const listed = driftAmong(nodes, known.get(false) ?? [], now);
  if (nodes.some(({ referencedFiles }) => referencedFiles === undefined)) return listed;
  const equal = nodes
    .filter(({ node }) => !listed.some((problem) => problem.node === node))
    .map((one) => ({ ...one, files: [...(one.files ?? []), ...(one.referencedFiles ?? [])] }));
  return [...listed, ...driftAmong(equal, known.get(true) ?? [], now).map(asUnlisted)];
}

const asUnlisted = (problem: StandbyProblem): StandbyProblem => ({
  ...problem,
  fix: `if the difference is intended, add the file to standby-files-exclude of ${problem.resource}; otherwise ${problem.fix}`,
  isUnlisted: true,
});

const versionOf = ({ files = [] }: NodeResult): string =>
  JSON.stringify(files.map(({ path, type, content, mode, owner }) => [path, type, content, mode, owner]));

/** The reference is a node that runs the resource, and among those one with the most common files, or else the newest. */
function driftAmong(
  nodes: readonly NodeResult[],
  earlier: readonly StandbyProblem[],
  now: number,
): readonly StandbyProblem[] {
  const versions = Map.groupBy(nodes, versionOf);
  const copies = new Map([...versions.values()].flatMap((same) => same.map((one) => [one, same.length] as const)));
  const [reference] = nodes.toSorted(
    (a, b) =>
      Number(b.isRunning) - Number(a.isRunning) ||
      (copies.get(b) ?? 0) - (copies.get(a) ?? 0) ||
      Number(hasNewerFiles(b, a)) - Number(hasNewerFiles(a, b)),
  );
  if (reference === undefined) return [];
  return nodes.flatMap((own) => {
    const { resource, name, primitives, node } = own;
    const [first, ...others] = differences(own, reference);
    if (first === undefined) return [];
    const ageMs = Math.max(...[first, ...others].map((one) => one.ageMs));
    const known = earlier.find((one) => one.kind === 'files' && one.resource === resource && one.node === node);
    // A file that keeps changing must not extend the tolerance.
    const until = known === undefined ? now + deploymentMs - ageMs : (known.toleratedUntil ?? now);
    const more = others.length === 0 ? '' : ` (and ${counted(others.length, 'more file')} of ${name})`;
    const fix =
      own === reference
        ? `create the file on ${node}, or correct standby-files of ${name}`
        : `make the files of ${name} the same on ${node} and ${reference.node}${hasNewerFiles(own, reference) ? ` (${node} has the newer ones)` : ''}`;
    return {
      kind: 'files',
      resource,
      primitives,
      node,
      text: printable(`${first.text}${more}`),
      fix: `${fix}, ${recheck}`,
      ...((copies.get(own) ?? 0) > 1 ? { isShared: true } : {}),
      ...(until > now ? { toleratedUntil: until } : {}),
    } as const;
  });
}

const byPath = ({ files = [] }: NodeResult): ReadonlyMap<string, FileFacts> =>
  new Map(files.map((file) => [file.path, file]));

/** Whether every file that differs was changed on `own` after the last deployment to `other`. */
function hasNewerFiles(own: NodeResult, other: NodeResult): boolean {
  const found = differences(own, other);
  return found.length > 0 && found.every((one) => one.isNewer);
}

function differences(
  own: NodeResult,
  reference: NodeResult,
): readonly { text: string; ageMs: number; isNewer: boolean }[] {
  const [here, there] = [byPath(own), byPath(reference)];
  return [...new Set([...here.keys(), ...there.keys()])].toSorted().flatMap((path) => {
    const [mine, theirs] = [here.get(path), there.get(path)];
    const text = describeDifference(mine, theirs, own.node, reference.node);
    const [ownAge, otherAge] = [ageIn(here, path), ageIn(there, path)];
    const isNewer = mine !== undefined && mine.type !== 'missing' && ownAge + deploymentMs < otherAge;
    return text === undefined ? [] : { text: `${path} ${text}`, ageMs: Math.min(ownAge, otherAge), isNewer };
  });
}

/** Deleting a file changes its directory. */
const ageIn = (files: ReadonlyMap<string, FileFacts>, path: string): number =>
  files.get(path)?.ageMs ?? (path === '' ? Infinity : ageIn(files, path.slice(0, path.lastIndexOf('/'))));

function describeDifference(
  mine: FileFacts | undefined,
  theirs: FileFacts | undefined,
  node: string,
  reference: string,
): string | undefined {
  // A listed path must exist, even if it is missing everywhere.
  if (mine === undefined || mine.type === 'missing') return `is missing on ${node}`;
  if (theirs === undefined) return `exists on ${node}, but not on ${reference}`;
  if (theirs.type === 'missing') return undefined;
  if (mine.type !== theirs.type || mine.content !== theirs.content) return `on ${node} differs from ${reference}`;
  const name = (['mode', 'owner'] as const).find(
    (one) => mine[one] !== undefined && theirs[one] !== undefined && mine[one] !== theirs[one],
  );
  return name && `has ${name} ${mine[name]} on ${node}, but ${theirs[name]} on ${reference}`;
}
