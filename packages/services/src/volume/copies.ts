/** Judges the state of a volume's two copies: which may be replaced, promoted by force, or read after the service is removed. */
import type { StatusReport } from '@systole/api';
import {
  type Cib,
  copyContents,
  type Replication,
  resourceIdOf,
  soleCopyOf,
  type Volume,
  type VolumeCopy,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';

export interface CopyState extends VolumeCopy {
  readonly isOnline: boolean;
  /** It is offline, and has not been fenced yet. */
  readonly isUnclean: boolean;
  readonly isPrimary: boolean;
  /** The cluster has recorded that no other copy is current. */
  readonly isSole: boolean;
  readonly replication: Replication | undefined;
}

export const copyStates = (
  cib: Cib,
  volume: Volume,
  status: Pick<StatusReport, 'nodes' | 'resources'>,
): readonly CopyState[] =>
  volume.copies.map((copy) => {
    const node = status.nodes.find(({ name }) => name === copy.node);
    const row = status.resources.find(
      ({ id, nodes }) => resourceIdOf(id) === volume.primitive && nodes.includes(copy.node),
    );
    const isOnline = node?.state === 'online';
    return {
      ...copy,
      isOnline,
      isUnclean: node?.unclean === true,
      isPrimary: isOnline && row?.role === 'Promoted',
      isSole: soleCopyOf(cib, volume)?.node === copy.node,
      replication: row?.replication,
    };
  });

/** The copy on this node, and the other one. */
export function pairOf(name: string, copies: readonly CopyState[], node: string): readonly [CopyState, CopyState] {
  const [own, other] = [copies.find((one) => one.node === node), copies.find((one) => one.node !== node)];
  if (own !== undefined && other !== undefined) return [own, other];
  throw refused(
    `${node} has no copy of the data of ${name}, which is on ${copies.map((one) => one.node).join(' and ')}`,
  );
}

/** It is blank, partly synchronized or unreadable, so it does not contain a usable file system. */
const isUnusable = ({ replication }: CopyState): boolean => copyContents(replication) !== 'all';

/** Why the `old` copy must not be given up. */
export function replacementObstacle(name: string, old: CopyState, keeper: CopyState): string | undefined {
  if (!keeper.isOnline) return `${keeper.node}, which has the other copy, is offline`;
  const isCurrent = keeper.isSole || keeper.isPrimary || keeper.replication?.state === 'in-sync';
  if (isCurrent && !old.isSole && !isUnusable(keeper)) return undefined;
  const state = keeper.replication?.cause ?? keeper.replication?.state ?? 'it is stopped';
  const obstacle = `the copy on ${keeper.node} is not known to be current (${state}). Wait until it is in sync`;
  if (isUnusable(keeper) || (old.isOnline && copyContents(old.replication) !== 'nothing')) return obstacle;
  return `${obstacle}. If the data on ${old.node} is lost permanently, run: ${sh`systole service promote ${name} ${keeper.node}`}`;
}

/** Why this copy must not be promoted by force. */
export function promotionObstacle(name: string, own: CopyState, other: CopyState): string | undefined {
  if (!own.isOnline) return `${own.node} is offline`;
  if (other.isUnclean) return `${other.node} has not been fenced yet, and may still be writing; see: systole status`;
  if (own.replication === undefined) return `the volume is not running on ${own.node}; see: systole status`;
  if (isUnusable(own))
    return `the copy on ${own.node} has no usable file system (${own.replication.cause ?? own.replication.state}). Bring ${other.node} back, or restore a backup`;
  if (other.isPrimary && !isUnusable(other))
    return `${other.node} is the primary, and has the current data. To move the service, run: ${sh`systole service move ${name} ${own.node}`}`;
  if (other.isOnline && other.isSole && other.replication !== undefined && !isUnusable(other))
    return `${other.node} is online, and has the current data. To find out why ${name} does not run there, run: systole status`;
  return undefined;
}

/** Why the copies cannot be compared now. */
export function verificationObstacle(copies: readonly CopyState[]): string | undefined {
  const behind = copies.find(({ replication }) => replication?.state !== 'in-sync');
  if (behind !== undefined)
    return `the copy on ${behind.node} is not in sync (${behind.replication?.cause ?? 'it is not running'})`;
  return copies.some(({ isPrimary }) => isPrimary) ? undefined : 'the volume has no primary';
}

/** The copy that certainly has every acknowledged write. Without a record, a copy may have missed writes while it was stopped. */
export function newestCopy(copies: readonly CopyState[]): CopyState | undefined {
  const usable = copies.filter((one) => !isUnusable(one));
  return (
    copies.find(({ isSole }) => isSole) ??
    usable.find(({ isPrimary }) => isPrimary) ??
    usable.find(({ replication }) => replication?.state === 'in-sync')
  );
}
