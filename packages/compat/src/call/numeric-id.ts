/** The numeric node ids that Pacemaker and Corosync have. Systole stores a node's name as its id, unless the CIB came from Pacemaker. */
import { type ConfiguredNode, nodelistIndexOf } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import type { CommandContext } from './command-context.ts';

/** Agents derive SCSI reservation keys from this number, so it must never change. */
export const numericIdOf = ({ id, name }: Pick<ConfiguredNode, 'id' | 'name'>): string =>
  /^\d+$/.test(id) ? id : String(nodeIdOf(name));

export const numericId = ({ cib }: Pick<CommandContext, 'cib'>, name: string): string =>
  numericIdOf(cib.configuration.nodes.find((node) => node.name === name) ?? { id: '', name });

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
