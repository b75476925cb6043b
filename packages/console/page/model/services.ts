/** How the console presents services. Their states come from the daemon. */
import type { JobRow, ServiceInstance, ServiceRow } from '@systole/api';
import type { ConsoleStatus } from '@systole/api/console';
import { isDeployKind, serviceStates } from '@systole/api/service-rows';
import { timeOf } from '../format.ts';
import type { Tone } from './states.ts';

export const stateStyles: Readonly<
  Record<ServiceRow['state'] | ServiceInstance['state'], { readonly label: string; readonly tone: Tone }>
> = {
  down: { label: 'Down', tone: 'error' },
  failed: { label: 'Failed', tone: 'error' },
  unknown: { label: 'Unknown', tone: 'error' },
  unhealthy: { label: 'Unhealthy', tone: 'error' },
  unreachable: { label: 'Unreachable', tone: 'error' },
  degraded: { label: 'Degraded', tone: 'warning' },
  changing: { label: 'In progress', tone: 'busy' },
  healthy: { label: 'Healthy', tone: 'ok' },
  stopped: { label: 'Stopped', tone: 'neutral' },
};

/** Services with problems come first; otherwise the order of the configuration is kept. */
export const byUrgency = (services: readonly ServiceRow[]): readonly ServiceRow[] =>
  services.toSorted((a, b) => serviceStates.indexOf(a.state) - serviceStates.indexOf(b.state));

export const serviceOf = (services: readonly ServiceRow[], resource: string): ServiceRow | undefined =>
  services.find(({ resources }) => resources.includes(resource));

/** A database with replicas is updated node by node instead, and an address has no release. */
export const isDeployable = ({ state, instances, resources, addresses }: ServiceRow): boolean =>
  state !== 'stopped' && instances.every(({ role }) => role === undefined) && resources.length > addresses.length;

/**
 * What a move of the service means, and the nodes to which it can go. A cloned service moves its primary role or its addresses,
 * which need a healthy instance. Undefined if there is nothing to move.
 */
export function moveOf(
  { isCloned, instances, addresses }: ServiceRow,
  onlineNodes: readonly string[],
): { readonly what: 'service' | 'primary' | 'address'; readonly targets: readonly string[] } | undefined {
  const hasRoles = instances.some(({ role }) => role !== undefined);
  const what = !isCloned ? 'service' : hasRoles ? 'primary' : 'address';
  const holders = {
    service: instances,
    primary: instances.filter(({ role }) => role === 'primary'),
    address: addresses,
  }[what].flatMap(({ node }) => node ?? []);
  const targets = onlineNodes.filter(
    (node) =>
      holders.some((holder) => holder !== node) &&
      (!isCloned || instances.some((one) => one.node === node && one.state === 'healthy')),
  );
  return targets.length === 0 || (what !== 'address' && holders.length > 1) ? undefined : { what, targets };
}

export const runStyles = {
  running: { label: 'Running', tone: 'busy' },
  succeeded: { label: 'Succeeded', tone: 'ok' },
  failed: { label: 'Failed', tone: 'error' },
  timedOut: { label: 'Timed out', tone: 'error' },
  interrupted: { label: 'Interrupted', tone: 'warning' },
  missed: { label: 'Missed', tone: 'warning' },
} as const;

export function nextRunOf({ state, next, node }: JobRow, now: number): string {
  if (state !== 'enabled') return `no run while the job is ${state === 'stopped' ? state : 'in maintenance'}`;
  if (next === undefined) return 'no run is planned';
  return `next run: ${timeOf(next * 1000, now)}${node === undefined ? '' : `, on ${node}`}`;
}

export const proceduresOf = ({ procedure, concurrent = {} }: ConsoleStatus) =>
  [procedure ?? [], Object.values(concurrent)].flat();

export const resultStyles = {
  succeeded: ['ok', 'succeeded'],
  rolledBack: ['error', 'rolled back'],
  failed: ['error', 'failed'],
  cancelled: ['warning', 'cancelled'],
  abandoned: ['warning', 'abandoned'],
} as const;

interface CommandRow {
  readonly runId: string;
  readonly service: string;
  readonly command: string;
  readonly user: string;
  /** When it began or, if it is over, ended. In milliseconds since 1970. */
  readonly at: number;
  readonly tone: Tone;
  /** Its step, or its result. */
  readonly text: string;
  readonly isFailedDeploy: boolean;
}

/** The command in progress or else the last one, for each service. The newest comes first. */
export function commandsOf(status: ConsoleStatus): readonly CommandRow[] {
  const { outcomes = [] } = status;
  const running = proceduresOf(status).flatMap(
    ({ runId, command, user, startedAt, step, failure, data }): readonly CommandRow[] => {
      const service = data?.['service'];
      // A procedure is kept for a moment after its end.
      if (service === undefined || outcomes.some((one) => one.runId === runId)) return [];
      const tone = failure === undefined ? 'busy' : 'error';
      return [
        { runId, service, command, user, at: startedAt * 1000, tone, text: failure ?? step, isFailedDeploy: false },
      ];
    },
  );
  const ended = outcomes.flatMap(
    ({ runId, service, kind, command, user, endedAt, result, cause }): readonly CommandRow[] => {
      if (service === undefined || running.some((one) => one.service === service)) return [];
      const [tone, word] = resultStyles[result];
      const text = cause === undefined ? word : `${word}: ${cause}`;
      return [
        {
          runId,
          service,
          command,
          user,
          at: endedAt * 1000,
          tone,
          text,
          isFailedDeploy: isDeployKind(kind) && tone === 'error',
        },
      ];
    },
  );
  return [...running, ...ended.toSorted((a, b) => b.at - a.at)];
}
