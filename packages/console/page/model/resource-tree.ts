/** The resource list: instances under their group, clone or bundle, filtered, with problems first. */
import { type Instance, resourceStates, urgencyOf } from './states.ts';

/** A top-level resource with its instances. */
export interface Branch {
  readonly name: string;
  /** False for a primitive that stands alone. */
  readonly isContainer: boolean;
  readonly instances: readonly Instance[];
}

export interface ResourceFilter {
  /** Words that must all occur in the name, parent, agent, nodes or state. */
  readonly text: string;
  readonly state: string;
  readonly node: string;
}

export function filterInstances(
  instances: readonly Instance[],
  { text, state, node }: ResourceFilter,
): readonly Instance[] {
  const words = text.toLowerCase().match(/\S+/g) ?? [];
  return instances.filter((one) => {
    const { id, within, group, agent, nodes, role } = one.row;
    if ((state !== '' && one.state !== state) || (node !== '' && !nodes.includes(node))) return false;
    const searched = [id, within, group, agent, ...nodes, role, one.label, resourceStates[one.state].label].join(' ');
    return words.every((word) => searched.toLowerCase().includes(word));
  });
}

/** Branches with problems come first; otherwise the order of the configuration is kept. */
export function branchesOf(instances: readonly Instance[]): readonly Branch[] {
  return [...Map.groupBy(instances, ({ row, name }) => row.within ?? name)]
    .map(([name, own]) => ({
      branch: { name, isContainer: own[0]?.row.within !== undefined, instances: own },
      urgency: Math.min(...own.map(urgencyOf)),
    }))
    .toSorted((a, b) => a.urgency - b.urgency)
    .map(({ branch }) => branch);
}

/** The group that a resource is, or is a member of, with its members in start order. Groups inside clones do not move, and are ignored. */
export function groupOf(
  instances: readonly Instance[],
  name: string,
): { readonly name: string; readonly members: readonly string[] } | undefined {
  const row = instances.find((one) => one.name === name || one.row.within === name)?.row;
  if (row?.within === undefined || row.group !== undefined || row.parts !== undefined) return undefined;
  const members = [...new Set(instances.filter((one) => one.row.within === row.within).map((one) => one.name))];
  return members.length > 1 ? { name: row.within, members } : undefined;
}
