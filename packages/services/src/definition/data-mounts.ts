/** Decides from the surveys which mounts hold a service's data. Without them, it would start on an empty mount point. */
import { printable } from '@systole/kernel';
import type { Definition } from './options.ts';
import type { SurveyedNode, SurveyedProgram } from './preflight.ts';
import type { ServiceRequest } from './request.ts';

/** Docker and Podman mount such a volume themselves, when a container starts. */
const isEngineVolume = (point: string): boolean => /\/volumes\/[^/]+\/_data$/u.test(point);

/** The value of `data-mounts` for one program. */
export function dataMountsOf(
  { 'local-data': hasLocalData, 'shared-data': hasSharedData, 'data-from': dataNode }: Definition,
  nodes: readonly SurveyedNode[],
): string | undefined {
  const found = nodes
    .filter(({ node }) => hasSharedData === true || (hasLocalData === true && node === dataNode))
    .flatMap(({ installation }) => installation.dataMounts ?? []);
  // A shared disk looks like a local one, so it counts only if no network file system was found.
  const isShared = hasSharedData === true && found.some((one) => one.isShared);
  const points = found.flatMap((one) => (one.isShared === isShared && !isEngineVolume(one.point) ? one.point : []));
  return [...new Set(points)].toSorted().join(':') || undefined;
}

/** Contradicts `--shared-data` and `--stateless` for each node that has all the data that was found on its system disk. */
export function unsharedData(
  { name, definition, named }: ServiceRequest,
  programs: readonly SurveyedProgram[],
): readonly string[] {
  const isClaimed = (key: 'shared-data' | 'stateless'): boolean => definition[key] === true && named.has(key);
  const isStateless = isClaimed('stateless') && definition['no-data'] !== true;
  if (!isStateless && !isClaimed('shared-data')) return [];
  const advice = isStateless
    ? 'With --stateless, every node would use its own files. Use --local-data or --data instead. If a failover does not need them, add --no-data'
    : 'Move them to the shared storage and mount it there, or use --local-data. If a failover does not need them, add --force';
  const byNode = Map.groupBy(
    programs.flatMap(({ nodes }) => nodes),
    ({ node }) => node,
  );
  return [...byNode].flatMap(([node, surveys]) => {
    if (surveys.some(({ installation }) => installation.dataMounts?.length !== 0)) return [];
    const directories = surveys.flatMap(({ installation: { hasStoredData, stateDirectories = [] } }) =>
      hasStoredData === true ? stateDirectories : [],
    );
    if (directories.length === 0) return [];
    return (
      `${name} has files in ${printable([...new Set(directories)].join(', '))} on the system disk of ${node}, which is not shared.\n` +
      `    → ${advice}`
    );
  });
}
