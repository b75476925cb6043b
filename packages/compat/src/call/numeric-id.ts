/** The numeric node ids that Pacemaker and Corosync have. Systole stores a node's name as its id, unless the CIB came from Pacemaker. */
import { type Cib, type ConfiguredNode, nodelistIndexOf } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import type { CommandContext } from './command-context.ts';

/** Agents derive SCSI reservation keys from this number, so it must never change. */
export const numericIdOf = ({ id, name }: Pick<ConfiguredNode, 'id' | 'name'>): string =>
  /^\d+$/.test(id) ? id : String(nodeIdOf(name));

export const numericId = ({ cib }: Pick<CommandContext, 'cib'>, name: string): string =>
  numericIdOf(cib.configuration.nodes.find((node) => node.name === name) ?? { id: '', name });

/** The CIB as Pacemaker's tools show it. Agents look up `node_state[@id=…]` with the output of `crm_node -i`. */
export const withNumericNodeIds = (cib: Cib): Cib => withNodeIds(cib, new Map(renumbered(cib)));

/** The inverse of `withNumericNodeIds`, for an edited copy of `stored`. */
export function withStoredNodeIds(edited: Cib, stored: Cib): Cib {
  const { nodes } = edited.configuration;
  const isSameNode = (number: string, id: string): boolean =>
    nodes.every(
      (node) => node.id !== number || node.name === stored.configuration.nodes.find((one) => one.id === id)?.name,
    );
  const pairs = renumbered(stored).filter(([id, number]) => isSameNode(number, id));
  return withNodeIds(edited, new Map(pairs.map(([id, number]) => [number, id])));
}

const renumbered = ({ configuration }: Cib): readonly (readonly [id: string, number: string])[] =>
  configuration.nodes
    .filter((node) => (node.type ?? 'member') === 'member' && numericIdOf(node) !== node.id)
    .map((node) => [node.id, numericIdOf(node)]);

function withNodeIds(cib: Cib, ids: ReadonlyMap<string, string>): Cib {
  if (ids.size === 0) return cib;
  const renamed = <T extends { readonly id: string }>(node: T): T => {
    const id = ids.get(node.id);
    return id === undefined ? node : { ...node, id };
  };
  const { header, configuration, status } = cib;
  const dcId = ids.get(header.dcId ?? '');
  return {
    ...cib,
    header: dcId === undefined ? header : { ...header, dcId },
    configuration: { ...configuration, nodes: configuration.nodes.map(renamed) },
    status: { ...status, nodes: status.nodes.map(renamed) },
  };
}

/** Above every index of a Corosync node list. */
const addedNodeOffset = 1000;

/**
 * The number from which `fence_scsi` derives a node's reservation key, so it must never change. It is the node's id, except in a
 * cluster taken over from Pacemaker, where it is the recorded index.
 */
export function nodelistIndex(context: CommandContext, name: string): number {
  const indexes = new Map(context.cib.configuration.nodes.map((node) => [node.name, nodelistIndexOf(node)]));
  const isTakenOver = [...indexes.values()].some((index) => index !== undefined);
  return indexes.get(name) ?? Number(numericId(context, name)) + (isTakenOver ? addedNodeOffset : 0);
}
