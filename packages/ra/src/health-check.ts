/** Builds the command that runs a resource's health check. The function is `agents/check/resource-check.ts`. */
import { type AgentCommand, agentCommand, hungFileOf, serviceEnvironment } from './command.ts';
import type { OperationContext } from './environment.ts';
import { type AgentPlaces, driverPath, type LocatedAgent, unitName } from './places.ts';

export interface HealthCheck {
  /** A URL with options, or a shell command. */
  readonly target: string;
  /** The timeout of one attempt. */
  readonly timeoutMs: number;
  /** Repeat the check until it passes, the service exits or the operation times out. */
  readonly waits: boolean;
  /** Ends that wait before the operation's timeout. */
  readonly waitMs?: number;
  /** Start a second attempt while the first is slow, so that a hang is confirmed within one timeout. */
  readonly confirmsHang?: boolean;
  readonly isPromoted: boolean;
  /** The resource that starts before the checked one, if it is a systemd unit. */
  readonly previous?: { readonly resource: string; readonly type: string };
  /** The mark of the processes that the agent has started (`StartProcess.mark`). */
  readonly mark?: number;
}

/** How to recognize the processes of the checked service. */
export interface ServiceProcesses extends Pick<HealthCheck, 'mark'> {
  readonly unit?: string;
  /** A file in which the agent lists the IDs of the service's containers. */
  readonly containerList?: string;
}

/** What the checker reads from standard input. Arguments would be visible to all users, and to `pgrep -f`. */
export interface HealthCheckJob extends Omit<HealthCheck, 'previous'>, ServiceProcesses {
  /** What is left of the operation's timeout. */
  readonly remainingMs: number;
  /** The agent's monitor, which shows whether waiting is still worthwhile. */
  readonly monitor: readonly string[];
  /** A command that succeeds during a planned restart of the service. */
  readonly restartQuery?: readonly string[];
  /** See `reloadMarkerOf`. */
  readonly reloadMarker?: string;
  /** The unit that starts before the checked one, and the file that marks it as hung. */
  readonly backend?: { readonly unit: string; readonly hungFile: string };
}

/** Until this file's modification time, the resource is being reloaded, and a failed check only makes it degraded. */
export const reloadMarkerOf = (resource: string, { agentState = '/run/resource-agents' }: AgentPlaces): string =>
  `${agentState}/reloading-${resource.replace(/:\d+$/, '')}`;

const containerListOf = (resource: string, { agentState = '/run/resource-agents' }: AgentPlaces): string =>
  `${agentState}/compose-${resource}.active`;

/** Agents take a monitor without an interval for a probe. */
const monitorIntervalMs = 1000;

export function healthCheckCommand(
  { previous, ...check }: HealthCheck,
  context: OperationContext,
  located: LocatedAgent,
  places: AgentPlaces,
): AgentCommand {
  const intervalMs = context.intervalMs || monitorIntervalMs;
  const { argv, environment } = agentCommand({ ...context, operation: 'monitor', intervalMs }, located, places);
  const { environmentOf: source } = serviceEnvironment(context, located);
  const { provider, type } = context.agent;
  const job: HealthCheckJob = {
    ...check,
    ...(source !== undefined && 'unit' in source && { unit: source.unit }),
    ...(provider === 'systole' && type === 'compose' && { containerList: containerListOf(context.resource, places) }),
    ...(previous && { backend: { unit: unitName(previous.type), hungFile: hungFileOf(previous.resource, places) } }),
    remainingMs: context.timeoutMs,
    monitor: argv,
    ...(located.kind === 'systemd' && { restartQuery: [located.path, 'restarting', unitName(type)] }),
    ...(located.kind !== 'ocf' && { reloadMarker: reloadMarkerOf(context.resource, places) }),
  };
  const PATH = `${environment['PATH'] ?? ''}:${places.own.replace(/[^/]*$/, 'checks/bin')}`;
  return {
    argv: [driverPath(places, 'health-check')],
    environment: { ...environment, PATH },
    stdin: JSON.stringify(job),
  };
}
