/**
 * The one definition of whether a primitive is up, over all its instances. It works on status rows, so the daemon and its
 * clients get the same answer. It imports nothing, so the shell can load it cheaply. `services/src/state` combines
 * these states for the services that `cib` defines.
 */

/**
 * - `up`: an instance is serving clients. In a promotable clone, it must be the promoted one.
 * - `unknown`: it may be running, on a lost node or after a failed stop.
 * - `crash-loop`: it keeps failing soon after it starts, even if it is running at this moment.
 * - `changing`: it is being started, stopped, promoted or demoted.
 * - `no-primary`: only unpromoted instances are running.
 * - `down`: it is stopped or has failed.
 * - `unwanted`: it is stopped on purpose or by a time rule, is stopped and unmanaged, or belongs to another site.
 *
 * A service has the first of these states that any of its instances has.
 */
const states = ['up', 'unknown', 'crash-loop', 'changing', 'no-primary', 'down', 'unwanted'] as const;

export type ServiceState = (typeof states)[number];

/** The fields of a status row that determine the state. */
export interface InstanceRow {
  readonly id: string;
  readonly role: string;
  readonly nodes: readonly string[];
  readonly failed: boolean;
  readonly flags: readonly string[];
  readonly agent?: string;
  readonly within?: string;
  readonly parts?: readonly string[];
  readonly inside?: string;
  /** No instance is meant to be promoted at this site. */
  readonly isPassive?: true;
}

export interface Service<Row extends InstanceRow = InstanceRow> {
  readonly name: string;
  readonly state: ServiceState;
  /** Fence devices have a state, but no clients. */
  readonly isFenceDevice: boolean;
  /** The nodes that serve clients. Empty unless the state is `up`. */
  readonly servers: readonly string[];
  readonly rows: readonly Row[];
}

/** The id of the primitive, or of the bundle if it contains none. */
export const serviceNameOf = ({ id, inside, parts, within }: InstanceRow): string =>
  inside ?? (parts === undefined ? undefined : within) ?? id.replace(/:\d+$/, '');

/** The services of a status report, by name. */
export function servicesOf<Row extends InstanceRow>(status: {
  readonly resources: readonly Row[];
  readonly modes?: readonly string[];
}): ReadonlyMap<string, Service<Row>> {
  const stopsAll = status.modes?.includes('stop-all') === true;
  const services = new Map<string, Service<Row>>();
  for (const [name, rows] of Map.groupBy(status.resources, serviceNameOf)) {
    const byState = Map.groupBy(rows, (row) => instanceState(row, stopsAll));
    services.set(name, {
      name,
      state: states.find((state) => byState.has(state)) ?? 'unwanted',
      isFenceDevice: rows.some(({ agent }) => agent?.startsWith('stonith:')),
      servers: [...new Set(byState.get('up')?.flatMap(({ nodes }) => nodes))],
      rows,
    });
  }
  return services;
}

/** Whether the service should be serving clients and is not known to. */
export const isUnavailable = ({ state }: Pick<Service, 'state'>): boolean => state !== 'up' && state !== 'unwanted';

/** Whether the service is known to be unavailable, and no operation is about to change that. */
export const isDown = ({ state }: Pick<Service, 'state'>): boolean =>
  state === 'down' || state === 'no-primary' || state === 'crash-loop';

/** An interruption that lasts this long is an outage. It is long enough for an ordinary move, which must not page anyone. */
export const toleratedInterruptionMs = 30_000;

/** An instance that is running but degraded. `since` is set while a failure of its health check is tolerated. */
interface DegradedInstance {
  readonly resource: string;
  readonly node: string;
  readonly healthCheck?: string;
  readonly since?: number;
}

/** The failing health checks of a service, or none if the check passes on any node that serves clients. */
export function failingChecks(
  { servers, rows }: Service,
  degraded: readonly DegradedInstance[],
): readonly DegradedInstance[] {
  const own = degraded.filter((one) => one.healthCheck !== undefined && rows.some(({ id }) => id === one.resource));
  const checks = servers.flatMap((server) => own.find(({ node }) => node === server) ?? []);
  return checks.length < servers.length ? [] : checks;
}

/** Whether a running service has been failing its health check for so long that this is an outage. */
export function keepsFailingCheck(service: Service, degraded: readonly DegradedInstance[], now: number): boolean {
  const checks = failingChecks(service, degraded);
  return (
    checks.length > 0 && checks.every(({ since }) => since === undefined || now - since >= toleratedInterruptionMs)
  );
}

export const isMeantToRun = ({ flags }: InstanceRow): boolean =>
  !['disabled', 'removed', 'awaits-ticket', 'outside-time-rule', 'left-stopped'].some((flag) => flags.includes(flag));

/** Whether one instance is working, in any role. */
export const isKnownToRun = ({ role, failed, flags }: InstanceRow): boolean =>
  ['Started', 'Promoted', 'Unpromoted', 'Migrating'].includes(role) &&
  !failed &&
  !flags.includes('unclean') &&
  !flags.includes('crash-loop');

function instanceState(row: InstanceRow, stopsAll: boolean): ServiceState {
  const { role, flags } = row;
  const isReplica = role === 'Unpromoted' && row.isPassive !== true && !flags.includes('target-unpromoted');
  if (isKnownToRun(row) && !isReplica) return 'up';
  if (stopsAll || !isMeantToRun(row)) return 'unwanted';
  if (isKnownToRun(row)) return 'no-primary';
  if (flags.includes('unclean') || (flags.includes('blocked') && role !== 'Stopped')) return 'unknown';
  if (flags.includes('crash-loop')) return 'crash-loop';
  return role.endsWith('ing') ? 'changing' : 'down';
}
