/** Numbers of nodes, which Pacemaker and Corosync always have. */
import { nodelistIndexOf } from '@systole/cib';
import { nodeIdOf } from '@systole/kernel';
import type { CommandContext } from './command-context.ts';

/** Agents calculate with ids (reservation keys of disks are made of them); ours are names, unless a CIB of Pacemaker's brought numbers. */
export function numericId(context: CommandContext, name: string): string {
  const id = context.cib.configuration.nodes.find((node) => node.name === name)?.id ?? '';
  return /^\d+$/.test(id) ? id : String(nodeIdOf(name));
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
