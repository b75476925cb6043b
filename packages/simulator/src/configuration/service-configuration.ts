/** What the simulated operator asks of `service add` and `service set`. The production code turns that into resources. */
import type { Configuration } from '@systole/cib';
import { defined, formatDuration } from '@systole/kernel';
import { withNewService } from '@systole/services/definition/apply';
import type { Definition } from '@systole/services/definition/options';
import { programsOf } from '@systole/services/definition/programs';
import { newRequest } from '@systole/services/definition/request';
import { jobIds, jobPeriodS } from '../plan/jobs.ts';
import type { ClusterSettings, ResourceSettings, ServiceSettings } from '../plan/settings.ts';
import { volumeIds } from '../plan/volumes.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { servicePort } from '../world/network/service-ports.ts';
import { releaseVariable, unitOf } from '../world/services/definitions.ts';

/** A unit that hangs must not outlast the run. */
const START_TIMEOUT_MS = 10_000;

export const programOptions = (name: string, program: ServiceSettings['program'], release: string): Definition =>
  program === 'unit'
    ? { units: [unitOf(name, release)] }
    : { commands: [`/usr/bin/${name}`], env: { [releaseVariable]: release } };

export function definitionFor(
  { resources, fastFailoverMs, job }: ClusterSettings,
  { id: name, kind, warmUpMs, service }: ResourceSettings,
  release = '0',
): Definition {
  const ip = resources.find(({ id, follows = id, ip: own }) => follows === name && own !== undefined)?.ip;
  return {
    ...programOptions(name, service?.program ?? 'unit', release),
    ...(ip !== undefined && { ip: [`${ip}/24`] }),
    ...(kind === 'clone' && { stateless: true }),
    ...(service?.needs !== undefined && service.needs.length > 0 && { needs: service.needs }),
    'start-timeout': formatDuration((warmUpMs ?? 0) + START_TIMEOUT_MS),
    ...(service?.hasFiles === true && { files: [`/etc/${name}`] }),
    ...(service?.dataNode !== undefined && { 'local-data': true, 'data-from': machineName(service.dataNode) }),
    ...(name === volumeIds.name && fastFailoverMs !== undefined && { 'fast-failover': formatDuration(fastFailoverMs) }),
    ...(name === jobIds.name && job !== undefined && { schedule: `*:*:0/${jobPeriodS}`, 'no-data': true }),
    ...(name === jobIds.name && job === 'repeats' && { 'repeat-interrupted': true }),
    ...defined({ check: warmUpMs === undefined ? undefined : `http://localhost:${servicePort}/warm-up/${warmUpMs}` }),
  };
}

export function withService(
  before: Configuration,
  settings: ClusterSettings,
  resource: ResourceSettings,
): Configuration {
  const request = newRequest(resource.id, definitionFor(settings, resource));
  return withNewService(
    before,
    request,
    programsOf(request.definition).map((program) => ({ program, nodes: [] })),
  );
}
