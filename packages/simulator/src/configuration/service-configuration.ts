/** What the simulated operator asks of `service add` and `service set`. The production code turns that into resources. */
import type { Installation } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { defined } from '@systole/kernel';
import { withNewService } from '@systole/services/definition/addition';
import type { SurveyedProgram } from '@systole/services/definition/preflight';
import type { ServiceRequest } from '@systole/services/definition/request';
import { noSettings, type Settings } from '@systole/services/definition/settings';
import type { ClusterSettings, ResourceSettings, ServiceSettings } from '../plan/settings.ts';
import { volumeIds } from '../plan/volumes.ts';
import { machineName } from '../world/machines/machine-names.ts';
import { servicePort } from '../world/network/service-ports.ts';
import { releaseVariable, unitOf } from '../world/services/definitions.ts';

/** A unit that hangs must not outlast the run. */
const START_TIMEOUT_MS = 10_000;

export const programSettings = (
  name: string,
  program: ServiceSettings['program'],
  release: string,
): Pick<Settings, 'programs' | 'environment'> =>
  program === 'unit'
    ? { programs: [{ kind: 'unit', value: unitOf(name, release) }], environment: [] }
    : { programs: [{ kind: 'command', value: `/usr/bin/${name}` }], environment: [`${releaseVariable}=${release}`] };

export function additionRequest(
  { resources, fastFailoverMs }: ClusterSettings,
  { id: name, kind, warmUpMs, service }: ResourceSettings,
  release = '0',
): ServiceRequest {
  const ip = resources.find(({ id, follows = id, ip: own }) => follows === name && own !== undefined)?.ip;
  const settings: Settings = {
    ...noSettings,
    ...programSettings(name, service?.program ?? 'unit', release),
    addresses: ip === undefined ? [] : [{ ip, prefix: 24 }],
    isStateless: kind === 'clone',
    needs: service?.needs ?? [],
    startTimeoutMs: (warmUpMs ?? 0) + START_TIMEOUT_MS,
    ...(service?.dataNode !== undefined && { hasLocalData: true, dataNode: machineName(service.dataNode) }),
    ...(name === volumeIds.name && defined({ fastFailoverMs })),
    ...defined({ check: warmUpMs === undefined ? undefined : `http://localhost:${servicePort}/warm-up/${warmUpMs}` }),
  };
  return { name, settings, named: new Set(Object.keys(settings) as (keyof Settings)[]) };
}

/** The programs are installed on all these nodes. `isInUse` says where they are enabled and running outside the cluster. */
export function surveyedPrograms(
  { settings }: ServiceRequest,
  nodes: readonly string[],
  isInUse: (node: string) => boolean = () => false,
): readonly SurveyedProgram[] {
  const installationOn = (node: string): Installation => ({
    problems: [],
    warnings: [],
    isRunning: isInUse(node),
    isSetUp: isInUse(node),
    namedFiles: [],
    configuration: {},
    networks: [],
  });
  const surveys = nodes.map((node) => ({ node, isBusy: false, listeners: [], installation: installationOn(node) }));
  return settings.programs.map((program) => ({ program, nodes: surveys }));
}

export function withService(
  before: Configuration,
  settings: ClusterSettings,
  resource: ResourceSettings,
): Configuration {
  const request = additionRequest(settings, resource);
  return withNewService(before, request, surveyedPrograms(request, [])).configuration;
}
