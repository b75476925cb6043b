/** What to do about a clone that has no primary, because no replica is in sync. */
import type { StatusReport } from '@systole/api';
import { listed, sh } from '@systole/kernel';
import { isVolumeCopy, type Replica } from './replicas.ts';
import { volumePromotionAdvice } from './volume-copies.ts';

const mentions = (text: string, node: string): boolean =>
  text.split(/[^\w.-]+/u).some((word) => word === node || word === `${node}.`);

interface Report {
  readonly node: string;
  readonly state: Replica['replication']['state'];
  readonly cause: string;
}

const reportsOf = (replicas: readonly Replica[]): readonly Report[] =>
  replicas.flatMap(({ node, replication: { state, cause } }) => (cause === undefined ? [] : { node, state, cause }));

/** The former primary may be running again as a replica. A report that names only running nodes is waiting for no other. */
const specificReports = (replicas: readonly Replica[]): readonly Report[] =>
  reportsOf(replicas).filter(({ cause }) => replicas.some(({ node }) => mentions(cause, node)));

/** The nodes without a running replica that may have newer data. Only the agents know, so their reports decide. */
export function nodesWithNewerData(
  replicas: readonly Replica[],
  { nodes }: Pick<StatusReport, 'nodes'>,
): { readonly nodes: readonly string[]; readonly areNamed: boolean } {
  const absent = nodes.map(({ name }) => name).filter((name) => !replicas.some(({ node }) => node === name));
  const named = absent.filter((name) => reportsOf(replicas).some(({ cause }) => mentions(cause, name)));
  const areNamed = named.length > 0 || specificReports(replicas).length > 0;
  return { nodes: areNamed ? named : absent, areNamed };
}

export function missingPrimaryAdvice(
  clone: string,
  replicas: readonly Replica[],
  { nodes }: Pick<StatusReport, 'nodes'>,
): string {
  const online = nodes.filter(({ state }) => state === 'online').map(({ name }) => name);
  const forVolume = volumePromotionAdvice(replicas.filter(isVolumeCopy), online);
  if (forVolume !== undefined) return forVolume;
  const explain = sh`systole explain ${clone}`;
  const awaited = nodesWithNewerData(replicas, { nodes });
  if (awaited.nodes.length > 0) {
    const what = awaited.areNamed
      ? `${clone} on ${listed(awaited.nodes)}, which may have newer data`
      : 'the former primary, which has the newest data';
    return `bring back ${what}; to see why it does not run: ${explain}. If it is lost permanently, promote a replica manually, which loses the writes that it has missed (docs/how-to/troubleshooting.md)`;
  }
  const specific = specificReports(replicas);
  const candidates = specific.length > 0 ? specific : reportsOf(replicas);
  const report = candidates.find(({ state }) => state === 'broken') ?? candidates[0];
  return report === undefined ? `for details: ${explain}` : `see the report from ${report.node}: ${report.cause}`;
}
