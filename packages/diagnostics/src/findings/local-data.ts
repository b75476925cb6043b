/** Reports a service that waits for the node with its local data, or that has left data on another node. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, nodeFacts, readFacts, transientAttributes } from '@systole/cib';
import { listed, sh } from '@systole/kernel';
import type { FindingFacts } from './facts.ts';

/** By primitive, the nodes that report local data for it. */
export function localDataIn({ status }: Cib): NonNullable<FindingFacts['localData']> {
  const holders = new Map<string, readonly string[]>();
  for (const state of status.nodes)
    for (const [resource] of readFacts(transientAttributes(state), nodeFacts.localData))
      holders.set(resource, [...(holders.get(resource) ?? []), state.name ?? state.id]);
  return holders;
}

/** Why a service with local data is not running, if its node is the reason. */
export function awaitedDataNode(
  { nodes }: StatusReport,
  { dataNodes }: FindingFacts,
  resource: string,
): { readonly cause: string; readonly advice: string } | undefined {
  const home = dataNodes?.get(resource);
  if (home === undefined) return undefined;
  const { service, node } = home;
  const row = nodes.find(({ name }) => name === node);
  const waiting = (state: string, remedy: string) => ({
    cause: `waiting for ${node}, which has the only copy of the data and ${state}`,
    advice: `${remedy}; to give up that data, and run ${service} on another node: ${sh`systole service abandon-data ${service}`} NODE`,
  });
  if (row === undefined) return waiting('is not in the cluster', `add ${node} again`);
  if (row.state !== 'online') return waiting('is offline', `bring back ${node}`);
  if (row.standby === true) return waiting('is in standby', `run: ${sh`systole node online ${node}`}`);
  if (row.maintenance === true) return waiting('is in maintenance', `run: ${sh`systole node ready ${node}`}`);
  return undefined;
}

/** A service may have moved before its data was found. The cluster cannot know which of the two sets of data it needs. */
export const localDataNotes = ({ resources }: StatusReport, { localData }: FindingFacts): readonly StatusFinding[] =>
  resources.flatMap(({ id, nodes }): readonly StatusFinding[] => {
    const others = localData?.get(id)?.filter((node) => !nodes.includes(node)) ?? [];
    if (nodes.length === 0 || others[0] === undefined) return [];
    const name = namesIn({ resources }).serviceOf(id);
    return [
      {
        code: 'resource.dataLeftBehind',
        level: 'note',
        text: `${name} is running on ${listed(nodes)} without the local data that it has left on ${listed(others)}`,
        advice:
          `to use that data instead of the current data: ${sh`systole service abandon-data ${name} ${others[0]}`}; ` +
          `to keep the current data: ${sh`systole service set ${name} --local-data`}`,
        about: { resource: id },
        cures: [],
      },
    ];
  });
