/** Reports the data that a service has left on the local disk of a node where it no longer runs. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, localDataPrefix } from '@systole/cib';
import { listed, sh } from '@systole/kernel';
import type { FindingFacts } from './facts.ts';

/** By primitive, the nodes that report local data for it. */
export function localDataIn({ status }: Cib): NonNullable<FindingFacts['localData']> {
  const holders = new Map<string, readonly string[]>();
  for (const { id, name: node = id, transientAttributes } of status.nodes)
    for (const { name = '' } of transientAttributes.flatMap(({ pairs }) => pairs)) {
      if (!name.startsWith(localDataPrefix)) continue;
      const resource = name.slice(localDataPrefix.length);
      holders.set(resource, [...(holders.get(resource) ?? []), node]);
    }
  return holders;
}

/** This is only a note, because the cluster cannot know which data the service needs. */
export const localDataNotes = ({ resources }: StatusReport, { localData }: FindingFacts): readonly StatusFinding[] =>
  resources.flatMap(({ id, nodes }): readonly StatusFinding[] => {
    const others = localData?.get(id)?.filter((node) => !nodes.includes(node)) ?? [];
    if (nodes.length === 0 || others[0] === undefined) return [];
    return [
      {
        code: 'resource.dataLeftBehind',
        level: 'note',
        text: `${namesIn({ resources }).serviceOf(id)} is running on ${listed(nodes)} without the local data that it has left on ${listed(others)}`,
        advice:
          `if it needs that data, copy it, or run: ${sh`systole resource move ${id} ${others[0]}`}; ` +
          `if not: ${sh`systole resource meta ${id} set data-storage none`}`,
        about: { resource: id },
        cures: [],
      },
    ];
  });
