/**
 * Translates an operation into a command: path, arguments, environment and standard input. All differences between the
 * agent classes are in this file and in `exit-code.ts`.
 */
import { defined, type StartProcess } from '@systole/kernel';
import { baseEnvironment, ocfEnvironment, type OperationContext } from './environment.ts';
import { type AgentPlaces, driverPath, type LocatedAgent, unitName, unitOfScript } from './places.ts';

export interface AgentCommand {
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  /** Empty if the command gets no input. */
  readonly stdin: string;
}

/** The meta attribute of a probe that says why a stopped resource seems to be running: its `unit`, or its `check`. */
export const strayMeta = 'probe:stray';

/** While this file exists, the stop of a unit does not wait for processes that are idle. */
export const hungFileOf = (resource: string, { agentState = '/run/resource-agents' }: AgentPlaces): string =>
  `${agentState}/hung-${resource}`;

const unitEnvironment = (
  { resource, timeoutMs, intervalMs, meta }: OperationContext,
  places: AgentPlaces,
): AgentCommand['environment'] => ({
  ...baseEnvironment(places),
  SYSTOLE_TIMEOUT_MS: String(timeoutMs),
  SYSTOLE_INTERVAL_MS: String(intervalMs),
  SYSTOLE_HUNG_FILE: hungFileOf(resource, places),
  ...defined({
    SYSTOLE_ON_FAIL: (meta['on_fail'] ?? meta['on-fail'])?.toLowerCase(),
    SYSTOLE_STRAY: meta[strayMeta],
  }),
});

/** Returns the command for a resource operation. */
export function agentCommand(context: OperationContext, located: LocatedAgent, places: AgentPlaces): AgentCommand {
  switch (located.kind) {
    case 'ocf':
      return {
        argv: [located.path, context.operation],
        environment: ocfEnvironment(context, places),
        stdin: '',
      };
    case 'lsb': {
      const argv = [located.path, context.operation === 'monitor' ? 'status' : context.operation];
      return located.hasUnit === true
        ? {
            argv: [driverPath(places, 'init-script'), ...argv],
            environment: unitEnvironment(context, places),
            stdin: '',
          }
        : { argv, environment: baseEnvironment(places), stdin: '' };
    }
    case 'systemd':
      return {
        argv: [located.path, context.operation, unitName(context.agent.type)],
        environment: unitEnvironment(context, places),
        stdin: '',
      };
    case 'fence':
    case 'external':
      return fenceCommand({ located, places, action: context.operation, parameters: context.parameters });
  }
}

/** A call of a fence agent. */
export interface FenceCall {
  readonly located: LocatedAgent;
  readonly places: AgentPlaces;
  /** A fence agent action: `off`, `on`, `reboot`, `status`, `monitor`, `list`, `metadata`, … */
  readonly action: string;
  /** The configured parameters. Those for the fencer are filtered out before the call. */
  readonly parameters: Readonly<Record<string, string>>;
  /** The target, which the agent receives as `plug=3` and `nodename=alpha`, for example. */
  readonly target?: { readonly node: string; readonly argument?: string; readonly value: string };
}

/** Device parameters that are not passed to the agent. */
const isForFencer = (name: string): boolean =>
  name.startsWith('pcmk_') || name.startsWith('CRM_meta_') || name === 'crm_feature_set' || name === 'action';

/** The directory of the scripts that cluster-glue's plugins share. */
const glueDirectory = '/usr/share/cluster-glue';

/** The names of the actions in cluster-glue's plugins. */
const externalActions: Readonly<Record<string, string>> = { reboot: 'reset', monitor: 'status', list: 'gethosts' };

/**
 * Fence agents read `name=value` lines from standard input. Values are never passed as arguments, which any user could
 * see. A configured parameter overrides the one that would carry the target.
 */
export function fenceCommand(call: FenceCall): AgentCommand {
  const { target } = call;
  const own = Object.entries(call.parameters).filter(
    // The value `dynamic` selects the target, as if the parameter were not set.
    ([name, value]) => !isForFencer(name) && !(name === target?.argument && value === 'dynamic'),
  );
  const oneLine = (value: string): string => value.replaceAll('\n', ' ');
  const environment: Record<string, string> = {
    ...baseEnvironment(call.places),
    PYTHONWARNINGS: 'ignore',
    // With this value, the fence-agents library drops its own timeouts of 3 to 20 s and leaves the deadline to the cluster.
    PCMK_service: 'pacemaker-fenced',
  };
  if (call.located.kind === 'external') {
    const action = externalActions[call.action] ?? call.action;
    return {
      argv: [call.located.path, action, ...(call.target === undefined ? [] : [call.target.value])],
      // The plugins call ha_log.sh, which is not in the standard PATH.
      environment: {
        ...environment,
        PATH: `${environment['PATH'] ?? ''}:${glueDirectory}`,
        ...Object.fromEntries(own),
      },
      stdin: '',
    };
  }
  const lines = own.map(([name, value]) => `${name}=${oneLine(value)}`);
  // Without a key, fence_scsi derives one from the cluster name and node ID, which it gets from corosync-cmapctl.
  if (call.located.path.endsWith('/fence_scsi') && !('corosync_cmap_path' in call.parameters)) {
    lines.push(`corosync_cmap_path=${call.places.helpers}/corosync-cmapctl`);
  }
  if (call.target !== undefined) {
    const { argument, node, value } = call.target;
    if (argument !== undefined && !own.some(([name]) => name === argument)) lines.push(`${argument}=${oneLine(value)}`);
    lines.push(`nodename=${oneLine(node)}`);
  }
  return { argv: [call.located.path], environment, stdin: `action=${call.action}\n${lines.join('\n')}\n` };
}

/**
 * Returns the command that prints an agent's metadata, or undefined for an init script, whose metadata is generated.
 */
export function describeCommand(
  agent: OperationContext['agent'],
  located: LocatedAgent,
  places: AgentPlaces,
): AgentCommand | undefined {
  switch (located.kind) {
    case 'ocf':
      return {
        argv: [located.path, 'meta-data'],
        environment: {
          ...baseEnvironment(places),
          OCF_ROOT: places.ocfRoot,
          OCF_RA_VERSION_MAJOR: '1',
          OCF_RA_VERSION_MINOR: '1',
          OCF_RESOURCE_TYPE: agent.type,
          OCF_RESOURCE_PROVIDER: agent.provider ?? '',
          OCF_RESOURCE_INSTANCE: agent.type,
        },
        stdin: '',
      };
    case 'fence':
      return fenceCommand({ located, places, action: 'metadata', parameters: {} });
    case 'external':
      return fenceCommand({ located, places, action: 'getinfo-xml', parameters: {} });
    case 'systemd':
      return {
        argv: [located.path, 'meta-data', unitName(agent.type)],
        environment: baseEnvironment(places),
        stdin: '',
      };
    case 'lsb':
      return undefined;
  }
}

/** Init scripts rarely print why they failed to start or stop, so the service's own log is read afterwards. */
export function failureLogCommand(
  { kind, path }: LocatedAgent,
  operation: string,
  places: AgentPlaces,
): { readonly onFailure?: readonly string[] } {
  if (kind !== 'lsb' || (operation !== 'start' && operation !== 'stop')) return {};
  return { onFailure: [driverPath(places, 'init-script-log'), path.replace(/^.*\//, '')] };
}

/** A service that fails often prints its settings, including those from its environment file. */
export function serviceEnvironment(
  { agent, parameters }: Pick<OperationContext, 'agent' | 'parameters'>,
  { kind }: LocatedAgent,
): Pick<StartProcess, 'environmentOf'> {
  if (kind === 'systemd') return { environmentOf: { unit: unitName(agent.type) } };
  if (kind === 'lsb') return { environmentOf: { unit: unitOfScript(agent.type) } };
  const file = environmentFile({ agent, parameters });
  return file === undefined ? {} : { environmentOf: { file } };
}

/** The environment file of an OCF agent's service. */
const environmentFile = ({ agent, parameters }: Pick<OperationContext, 'agent' | 'parameters'>): string | undefined =>
  agent.provider === 'systole' && agent.type === 'compose'
    ? `${parameters['directory'] ?? ''}/.env`
    : parameters['environment_file'];

/** The directory of an agent's traces, which is where resource-agents' own tracing writes them. */
export const traceDirectory = (type: string, base = '/var/lib/heartbeat/trace_ra'): string =>
  `${base}/${type.replace(/^.*\//, '')}`;

/** The wrapper command that fails a start unless the mount points in `data-mounts` are mounted. */
export function mountCheckOf(
  { agent, resource, operation, meta }: OperationContext,
  { kind }: LocatedAgent,
  places: AgentPlaces,
): readonly string[] {
  const points = meta['data_mounts'] ?? '';
  if (operation !== 'start' || points === '') return [];
  const unit = kind === 'systemd' ? unitName(agent.type) : '';
  return mountCheck(places, { resource, unit, storage: meta['data_storage'] ?? '', points: points.split(/:(?=\/)/u) });
}

/** The wrapper command that fails unless these mount points are mounted. `unit` may be empty, and `storage` is a value of `data-storage`. */
export const mountCheck = (
  places: AgentPlaces,
  {
    resource,
    unit,
    storage,
    points,
  }: Readonly<Record<'resource' | 'unit' | 'storage', string> & { points: readonly string[] }>,
): readonly string[] =>
  points.length === 0 ? [] : [driverPath(places, 'require-mounts'), resource, unit, storage, ...points, '--'];

/** The wrapper command for an operation with the parameter `trace_ra`. */
export function tracerOf(
  { agent, resource, operation, parameters }: OperationContext,
  places: AgentPlaces,
): readonly string[] {
  if (!/^(?:1|true|yes|on)$/i.test(parameters['trace_ra'] ?? '')) return [];
  return [
    driverPath(places, 'trace'),
    `${traceDirectory(agent.type, parameters['trace_dir'])}/${resource}.${operation}`,
  ];
}
