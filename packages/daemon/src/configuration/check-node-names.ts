/** Finds node names in `systole.yaml` that would make the cluster count votes wrongly. */
import { clusterMembersMax, sameName } from '@systole/kernel';
import type { SettingsFile } from './settings-file.ts';

interface Named {
  readonly nodes?: readonly string[];
  readonly quorum?: { readonly votes?: Readonly<Record<string, number>> };
}

const withoutDomain = (name: string): string => name.replace(/\..*/, '');

/** Whether two names differ only in letter case or by a domain suffix. */
const isSameMachine = (a: string, b: string): boolean =>
  a !== b && (sameName(a, b) || sameName(withoutDomain(a), b) || sameName(a, withoutDomain(b)));

export function checkNodeNames(file: SettingsFile<Named>, self: string): void {
  const { nodes: listed = [], quorum: { votes = {} } = {} } = file.written;
  for (const [index, name] of listed.entries()) {
    const earlier = listed.slice(0, index);
    const twin = earlier.find((other) => other !== name && sameName(other, name));
    if (!listed.includes(self) && isSameMachine(name, self))
      file.refuse(
        ['nodes', index],
        `is ${name}, but this node is called ${self}, so it would be counted twice; set "node: ${name}", or list ${self}`,
      );
    else if (twin !== undefined)
      file.refuse(['nodes', index], `is ${name}, which differs from ${twin} only in letter case`);
    else if (earlier.includes(name))
      file.warn(['nodes', index], `lists ${name} a second time; is another node missing?`);
  }
  const all = [...new Set([...listed, self])];
  if (all.length > clusterMembersMax)
    file.refuse(
      ['nodes'],
      `lists ${listed.length} nodes besides ${self}; a cluster has at most ${clusterMembersMax} members`,
    );
  for (const name of Object.keys(votes).filter((each) => !all.includes(each))) {
    const meant = all.find((other) => isSameMachine(other, name));
    if (meant !== undefined) file.refuse(['quorum', 'votes', name], `does not name a node; did you mean ${meant}?`);
    else file.warn(['quorum', 'votes', name], `is not in "nodes", and has no effect unless the CIB has that node`);
  }
}
