/** Decides which node has the data of a service with `--local-data`. */
import type { StatusReport } from '@systole/api';
import { listed, sh } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { refused } from '@systole/procedures/run';
import type { SurveyedNode, SurveyedProgram } from './preflight.ts';
import type { ServiceRequest } from './request.ts';

type Cluster = Pick<StatusReport, 'node'> & {
  readonly nodes: readonly Pick<StatusReport['nodes'][number], 'name' | 'standby'>[];
};

const onNode = (request: ServiceRequest, dataNode: string): ServiceRequest => ({
  ...request,
  definition: { ...request.definition, 'data-from': dataNode },
  named: new Set([...request.named, 'data-from']),
});

/** @throws SystoleError `refused` */
export function needNode(node: string, { nodes }: Pick<Cluster, 'nodes'>): void {
  const names = nodes.map(({ name }) => name);
  if (!names.includes(node)) throw refused(`there is no node "${node}"${didYouMean(node, names)}`);
}

/** For a new service. @throws SystoleError `refused` if several nodes may have the data. */
export function withFirstDataNode(
  request: ServiceRequest,
  programs: readonly SurveyedProgram[],
  cluster: Cluster,
): ServiceRequest {
  const { name, definition } = request;
  if (definition['local-data'] !== true) return request;
  const where = (holds: (found: SurveyedNode['installation']) => boolean): readonly string[] => [
    ...new Set(programs.flatMap(({ nodes }) => nodes.flatMap((one) => (holds(one.installation) ? one.node : [])))),
  ];
  const [running, holders] = [where(({ isRunning }) => isRunning), where((one) => one.hasStoredData === true)];
  const isStandby = (node: string): boolean => cluster.nodes.some((one) => one.name === node && one.standby === true);
  const active = holders.filter((node) => running.includes(node));
  // A running copy may have data that the search has missed.
  const likely = active.length > 0 ? active : [...new Set([...holders, ...running])];
  if (definition['data-from'] === undefined && holders.length > 0 && likely.length > 1)
    throw refused(`${name} may have data on ${listed(likely)}. Specify the node whose data it keeps: --data-from NODE`);
  const candidates = (likely.length > 0 ? likely : where(() => true)).toSorted(
    (a, b) => Number(isStandby(a)) - Number(isStandby(b)) || Number(b === cluster.node) - Number(a === cluster.node),
  );
  const node = definition['data-from'] ?? candidates[0] ?? cluster.node;
  needNode(node, cluster);
  if (isStandby(node))
    throw refused(`${name} would run only on ${node}, which is in standby. Run: ${sh`systole node online ${node}`}`);
  return onNode(request, node);
}

/**
 * For an existing service. `home` is its data node or, if it has none, the node that runs it.
 *
 * @throws SystoleError `refused` if the request names another node, or if the node is unknown.
 */
export function withKeptDataNode(request: ServiceRequest, home: string | undefined, cluster: Cluster): ServiceRequest {
  const { name, definition, named } = request;
  if (definition['local-data'] !== true || !(named.has('local-data') || named.has('data-from'))) return request;
  const node = definition['data-from'] ?? home;
  if (node === undefined) throw refused(`${name} is not running. Specify the node that has its data: --data-from NODE`);
  needNode(node, cluster);
  needSameDataNode(name, home, node);
  return onNode(request, node);
}

/** @throws SystoleError `refused` */
export function needSameDataNode(name: string, home: string | undefined, node: string): void {
  if (home !== undefined && node !== home)
    throw refused(
      `the data of ${name} is on ${home}. To use the files on ${node} instead, run: ${sh`systole service abandon-data ${name} ${node}`}`,
    );
}
