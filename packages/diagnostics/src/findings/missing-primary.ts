/** What to do about a clone that has no primary, because no replica is in sync. */
import type { StatusReport } from '@systole/api';
import { listed, sh } from '@systole/kernel';
import { isVolumeCopy, type Replica } from './replicas.ts';
import { volumePromotionAdvice } from './volume-copies.ts';

const mentions = (text: string, node: string): boolean =>
  text.split(/[^\w.-]+/u).some((word) => word === node || word === `${node}.`);

/** Only the agents know which server has the newest data, so their reports decide. */
export function missingPrimaryAdvice(
  clone: string,
  replicas: readonly Replica[],
  { nodes }: Pick<StatusReport, 'nodes'>,
): string {
  const online = nodes.filter(({ state }) => state === 'online').map(({ name }) => name);
  const forVolume = volumePromotionAdvice(replicas.filter(isVolumeCopy), online);
  if (forVolume !== undefined) return forVolume;
  const explain = sh`systole explain ${clone}`;
  const bringBack = (what: string): string =>
    `bring back ${what}; to see why it does not run: ${explain}. If it is lost permanently, promote a replica manually, which loses the writes that it has missed (docs/how-to/troubleshooting.md)`;
  const reports = replicas.flatMap(({ node, replication }) =>
    replication.cause === undefined ? [] : { node, ...replication, cause: replication.cause },
  );
  const absent = nodes.map(({ name }) => name).filter((name) => !replicas.some(({ node }) => node === name));
  const awaited = absent.filter((name) => reports.some(({ cause }) => mentions(cause, name)));
  if (awaited.length > 0) return bringBack(`${clone} on ${listed(awaited)}, which may have newer data`);
  // The former primary may be running again as a replica. A report that names only running nodes is waiting for no other.
  const specific = reports.filter(({ cause }) => replicas.some(({ node }) => mentions(cause, node)));
  if (specific.length === 0 && absent.length > 0) return bringBack('the former primary, which has the newest data');
  const candidates = specific.length > 0 ? specific : reports;
  const report = candidates.find(({ state }) => state === 'broken') ?? candidates[0];
  return report === undefined ? `for details: ${explain}` : `see the report from ${report.node}: ${report.cause}`;
}
