/** What `--fast-failover` requires, and what it gives up. */
import { type Configuration, fastFailoversOf } from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import type { ServiceRequest } from './request.ts';

/** @throws SystoleError `refused` if the request sets the option where it has no effect. */
export function fastFailoverWarnings({ name, named }: ServiceRequest, after: Configuration): readonly string[] {
  const found = fastFailoversOf(after).find(({ service }) => service.name === name);
  if (found === undefined) return [];
  const { service, delayMs, obstacle } = found;
  const isNamed = named.has('fast-failover');
  if (isNamed && service.volume === undefined)
    throw refused(`--fast-failover requires a replicated volume; give ${name} one with --data and --disk`);
  if (obstacle !== undefined && isNamed) throw refused(`--fast-failover would have no effect, because ${obstacle}`);
  if (obstacle !== undefined) return [`--fast-failover has no effect, because ${obstacle}`];
  if (!isNamed) return [];
  return [
    `with --fast-failover, a pause or a loss of quorum of more than ${formatDuration(delayMs)} kills ${name}, and can cause a failover and a reset of its node`,
    'a suspended machine may briefly serve old data or act on other systems when it resumes; no synced write is lost',
  ];
}
