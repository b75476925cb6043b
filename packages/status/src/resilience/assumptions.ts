/** What "Survives" rests on without having observed it. */
import type { ReachabilityRow, StatusReport, WeakPoint } from '@systole/api';
import { sh } from '@systole/kernel';
import { dataAssumption } from './local-data.ts';

function standbyAssumption(row: ReachabilityRow): readonly WeakPoint[] {
  if (row.state !== 'unverified') return [];
  const { service, node, reason } = row;
  const move = sh`systole resource move ${service} ${node}`;
  if (reason === 'no-socket') {
    const text = `${service} on ${node} opens a socket for the floating address when it arrives (not verified)`;
    return [{ text, fix: `make ${service} listen on all addresses, or test it with: ${move}` }];
  }
  if (reason !== 'only-others-reached') return [];
  const text = `clients can connect to ${service} on ${node} (not verified: a port that answers on another node has never answered there)`;
  return [{ text, fix: `check the firewall on ${node}` }];
}

export function assumptionOf({
  services = [],
  reachability = [],
}: Pick<StatusReport, 'services' | 'reachability'>): WeakPoint | undefined {
  const all = [...reachability.flatMap(standbyAssumption), ...[dataAssumption(services) ?? []].flat()];
  if (all.length === 0) return undefined;
  return {
    text: all.map(({ text }) => text).join(', and that '),
    fix: [...new Set(all.map(({ fix }) => fix))].join('; '),
  };
}
