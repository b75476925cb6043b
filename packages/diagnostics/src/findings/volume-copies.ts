/** What to do about a copy of a replicated volume that is not in sync. */
import { copyContents, type Replication } from '@systole/cib';
import { sh } from '@systole/kernel';

export interface VolumeCopy {
  readonly node: string;
  readonly replication: Replication & Required<Pick<Replication, 'volume'>>;
}

export function volumeCopyAdvice({ node, replication }: VolumeCopy): string {
  const { service, peer } = replication.volume;
  if (replication.state === 'catching-up') return `wait until the data of ${service} on ${node} is in sync`;
  if (copyContents(replication) === 'nothing')
    return `check the disk on ${node} (journalctl -k), or replace it: ${sh`systole service replace-disk ${service} ${node}`} DEVICE`;
  return `check that ${peer} is online, and that the network and the firewalls allow the replication port between ${node} and ${peer}; the copies then reconnect by themselves`;
}

/** For a volume without a primary. `copies` are those that are running. */
export function volumePromotionAdvice(copies: readonly VolumeCopy[]): string | undefined {
  const complete = copies.find(({ replication }) => copyContents(replication) === 'all');
  const { node, replication } = complete ?? copies[0] ?? {};
  if (node === undefined || replication === undefined) return undefined;
  const { service, peer } = replication.volume;
  const other = copies.find((one) => one.node === peer);
  const restore = other === undefined ? `bring back ${peer}, which may have newer data` : volumeCopyAdvice(other);
  return complete === undefined
    ? `${restore}. The copy on ${node} is incomplete, and cannot be promoted`
    : `${restore}. If the data on ${peer} is lost permanently, continue with the copy on ${node}, without the writes that it has missed: ${sh`systole service promote ${service} ${node}`}`;
}
