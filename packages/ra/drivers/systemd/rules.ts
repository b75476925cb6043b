/** The decisions of the driver for systemd units. They depend only on their arguments. */
import { unitTimeoutMs } from '@systole/kernel';
import { hostsSessions } from '../../src/unit-processes.ts';
import { runsContainer, type Unit } from './unit.ts';

const exited = 1; // CLD_EXITED

/**
 * Whether an inactive service is a job that has completed. A service that was told to stop left the active state before its
 * process exited.
 */
export const hasFinished = (unit: Unit, ownRestart: string): boolean =>
  ['simple', 'exec', 'idle'].includes(unit.type) &&
  restartSetting(ownRestart) === 'no' &&
  unit.result === 'success' &&
  unit.mainCode === exited &&
  unit.mainStatus === 0 &&
  (unit.activeExitUs === 0 || unit.activeExitUs >= unit.mainExitUs);

/**
 * Whether a service that a job pulls in does part of its work, and is not a server or a preparation that the job needs. A triggered
 * target does no work itself, so its plain services count too.
 */
export const isJobStep = ({ type, remainsAfterExit }: Unit, ownRestart: string, isInTarget: boolean): boolean =>
  !remainsAfterExit &&
  (type === 'oneshot' || (['simple', 'exec'].includes(type) && ['', 'no'].includes(ownRestart) && isInTarget));

/** The `Restart=` that a unit gets from the cluster. Only a clean exit is left to systemd. */
export const restartSetting = (ownRestart: string): 'on-success' | 'no' =>
  ['always', 'on-success'].includes(ownRestart) ? 'on-success' : 'no';

/**
 * The statuses with which a service exits when its `RuntimeMaxSec=` expires, if it asks to be restarted then. systemd counts that
 * planned exit as a timeout. 143 is how Java and shells report SIGTERM.
 */
export function expiryStatuses(ownRestart: string, runtimeMax: string, type: string): string {
  if (['', 'infinity'].includes(runtimeMax) || type === 'oneshot') return '';
  if (ownRestart === 'always') return 'SIGTERM 143 0';
  // 0 is also the status of a job that has completed.
  return ['on-failure', 'on-abnormal'].includes(ownRestart) ? 'SIGTERM 143' : '';
}

/** A loop of exits is judged over this many restarts. */
export const loopRestarts = 10;

/** Whether a service exits within a second of each start, and restarts faster than systemd's default start limit allows. */
export const isTightLoop = (restarts: number, elapsedMs: number, restartDelayMs: number): boolean =>
  restarts >= loopRestarts && elapsedMs / restarts < Math.min(2000, restartDelayMs + 1000);

/** The timeout of an operation for which neither the configuration nor the agent gives one. */
export const generalTimeoutMs = 20_000;

const isDefaultTimeout = (timeoutMs: number): boolean => timeoutMs === generalTimeoutMs || timeoutMs === unitTimeoutMs;

/**
 * Whether systemd would give up before the time that the operator has chosen. A default does not replace the unit's timeout:
 * a unit with a short one may rely on it to stop promptly.
 */
export const needsMoreTime = (unitMs: number, operationMs: number): boolean =>
  !isDefaultTimeout(operationMs) && unitMs > 0 && unitMs < operationMs;

/**
 * Whether a hung service may be killed before its stop timeout. A busy worker looks the same, so any explicit setting rules that
 * out.
 */
export const mayKillEarly = (sendsSigkill: boolean, ownStopTimeout: string, operationMs: number): boolean =>
  sendsSigkill && ownStopTimeout === '' && isDefaultTimeout(operationMs);

/**
 * Which processes must be gone after the stop of a unit with `KillMode=process` or `none`. The helper processes of a container
 * engine may serve other containers.
 */
export const stopScope = (unit: Unit): 'workers' | 'main' =>
  runsContainer(unit) || hostsSessions(unit.name, unit.commands[0]?.program ?? '') ? 'main' : 'workers';

/** Times are clock ticks since boot. */
export interface UnitProcess {
  readonly pid: number;
  readonly session: number;
  readonly startTicks: number;
}

export interface StartRecord {
  readonly starts: readonly { readonly mainPid: number; readonly from: number; readonly until: number }[];
  /** The sessions that those starts have created. */
  readonly sessions: readonly number[];
}

/**
 * Selects the processes that must not survive a stop: the main process and, in the scope `workers`, every process in a session that
 * began during a start, or that accepts clients. Any other process that detached into a session of its own later is meant to outlive
 * the service, as a login is.
 */
export function selectWorkers(
  scope: 'workers' | 'main',
  { starts, sessions }: StartRecord,
  processes: readonly UnitProcess[],
  listeners: readonly number[],
): readonly UnitProcess[] {
  const isMain = ({ pid }: UnitProcess): boolean => starts.some(({ mainPid }) => mainPid === pid);
  if (scope === 'main') return processes.filter(isMain);
  const own = new Set(sessions);
  for (const [session, members] of Map.groupBy(processes, (one) => one.session)) {
    const began = Math.min(...members.map(({ startTicks }) => startTicks));
    const serves = members.some((one) => isMain(one) || listeners.includes(one.pid));
    if (serves || starts.some(({ from, until }) => began >= from && began <= until)) own.add(session);
  }
  return processes.filter(({ session }) => own.has(session));
}

/**
 * The drop-ins order a unit before the daemons' slice, so that a system shutdown leaves its stop to the cluster. An order before the
 * daemons themselves would also make their stop block the unit's start, and any job of the unit block their restart after a crash.
 */
export const daemonSlice = 'systole.slice';

export const daemonUnits: readonly string[] = [daemonSlice, 'systoled.service', 'systole-remote.service'];

export interface Job {
  readonly unit: string;
  readonly type: string;
  readonly state: string;
}

/**
 * The units of a service whose stop jobs must be released from systemd's ordering now. While the daemon is being stopped, they may
 * wait for it, and it waits for them. Each still waits for the other units that systemd would stop first. In a system shutdown, one of
 * those may wait for the daemon too, so after `isOverdue` only the order within the service is kept.
 */
export function stopsToRelease(
  service: readonly Pick<Unit, 'id' | 'before'>[],
  jobs: readonly Job[],
  isOverdue: boolean,
): readonly string[] {
  const stopping = new Set(jobs.filter(({ type }) => type === 'stop' || type === 'restart').map(({ unit }) => unit));
  if (!isOverdue && !daemonUnits.some((name) => stopping.has(name))) return [];
  const goesFirst = (name: string): boolean =>
    stopping.has(name) && !daemonUnits.includes(name) && (!isOverdue || service.some(({ id }) => id === name));
  return service
    .filter(({ id }) => jobs.some(({ unit, type, state }) => unit === id && type === 'stop' && state === 'waiting'))
    .filter(({ before }) => !before.some(goesFirst))
    .map(({ id }) => id);
}

/** The last value that these unit files give each setting. */
export const parseSettings = (files: readonly string[]): ReadonlyMap<string, string> =>
  new Map(
    files
      .flatMap((text) => [...text.matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gmu)])
      .map(([, name = '', value = '']) => [name === 'TimeoutSec' ? 'TimeoutStopSec' : name, value.trim()]),
  );
