/** What "Survives" rests on without having observed it. */
import type { ReachabilityRow, ResourceRow, StatusReport, WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { commandFor, type ResourceNames } from '@systole/cib';
import { dataAssumption } from './local-data.ts';

function standbyAssumption(row: ReachabilityRow, names: ResourceNames): readonly WeakPoint[] {
  if (row.state !== 'unverified') return [];
  const { service, node, reason } = row;
  const move = commandFor(names, 'move', service, node);
  if (reason === 'no-socket') {
    const text = `${service} on ${node} opens a socket for the floating address when it arrives (not verified)`;
    return [{ text, fix: `make ${service} listen on all addresses, or test it with: ${move}` }];
  }
  const firewall = `check the firewall on ${node}`;
  const doubts: Partial<Record<typeof reason, WeakPoint>> = {
    'only-others-reached': { text: 'a port that answers on another node has never answered there', fix: firewall },
    'floating-only': {
      text: 'it listens only on the floating address',
      fix: `make ${service} listen on all addresses`,
    },
    'failed-before': {
      text: 'they could not when it last ran there',
      fix: `${firewall}, then run: ${commandFor(names, 'cleanup', service)}`,
    },
  };
  const doubt = doubts[reason];
  if (doubt === undefined) return [];
  return [{ text: `clients can connect to ${service} on ${node} (not verified: ${doubt.text})`, fix: doubt.fix }];
}

/** After a failure, Redis and MariaDB promote the standby with the newest data, even if clients cannot reach it. */
function electionAssumption({ replication, nodes, partOf, rsc }: ResourceRow): readonly WeakPoint[] {
  if (replication?.isLastResort !== true || replication.isUnreachable !== true) return [];
  const [service, node] = [partOf?.service ?? rsc, nodes.join()];
  const text = `another standby of ${service} has data as new as ${node}'s, which clients cannot reach`;
  return [{ text, fix: `check the firewall on ${node}` }];
}

export function assumptionOf(
  {
    services = [],
    reachability = [],
    resources = [],
  }: Partial<Pick<StatusReport, 'services' | 'reachability' | 'resources'>>,
  others: readonly WeakPoint[] = [],
): WeakPoint | undefined {
  const all = [
    ...others,
    ...reachability.flatMap((row) => standbyAssumption(row, namesIn({ resources }))),
    ...resources.flatMap(electionAssumption),
    ...[dataAssumption(services) ?? []].flat(),
  ];
  if (all.length === 0) return undefined;
  return {
    text: all.map(({ text }) => text).join(', and that '),
    fix: [...new Set(all.map(({ fix }) => fix))].join('; '),
  };
}
