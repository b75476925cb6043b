/** Groups equal health checks, so that a host that serves many services is asked only once. */
import type { Check } from '../../../checks/check-line.ts';
import { targetOf } from '../../../checks/perform.ts';
import type { Pool } from './pool.ts';
import { checksOf } from './rules.ts';

interface Subscriber {
  readonly pool: Pool;
  readonly address: string;
  /** The check's position among the server's checks. */
  readonly index: number;
}

/** One recurring check, whose result counts for all its subscribers. */
export interface Probe {
  readonly check: Check;
  /** The real server and service of the first subscriber. */
  readonly address: string;
  readonly service: string;
  readonly subscribers: readonly Subscriber[];
}

/** What a check's result depends on, besides its options. */
function subjectOf(check: Check, address: string, service: string): string {
  // A script can read the server and the service from its environment, unless it was written for keepalived.
  const { arguments: hasArguments, client } = check.options;
  if (check.kind === 'script') return client === 'keepalived' && hasArguments === 'no' ? '' : `${address} ${service}`;
  if (check.kind === 'file') return '';
  const { host, port } = targetOf(check, address);
  return check.kind === 'ping' ? host : `${host} ${port}`;
}

export function probesOf(pools: readonly Pool[]): readonly Probe[] {
  const probes = new Map<string, Probe & { readonly subscribers: Subscriber[] }>();
  for (const pool of pools) {
    const { service } = pool;
    for (const server of service.servers) {
      const { address } = server;
      for (const [index, check] of checksOf(service, server).entries()) {
        const { kind, everyMs, retryMs, timeoutMs, options } = check;
        const settings = Object.entries(options).map(([name, value]) => `${name}=${value}`);
        const subject = subjectOf(check, address, service.name);
        const key = [kind, everyMs, retryMs, timeoutMs, subject, ...settings.toSorted()].join('\n');
        const probe = probes.get(key) ?? { check, address, service: service.name, subscribers: [] };
        probe.subscribers.push({ pool, address, index });
        probes.set(key, probe);
      }
    }
  }
  return [...probes.values()];
}
