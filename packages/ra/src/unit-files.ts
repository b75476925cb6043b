/**
 * The files with which the cluster changes how systemd treats a unit, and records what it has done with it. Those in /run last
 * until the next boot. systemd ignores the markers, so changing them needs no daemon-reload.
 */

export const runtimeUnits = '/run/systemd/system';

/** systemd applies drop-ins in the order of their names. */
export const unitFile = {
  order: '50-systole.conf',
  /** Overrides `systemctl edit`. */
  restart: 'zz-systole.conf',
  /** These raise the unit's timeouts to those of the operations. */
  startTimeout: 'zz-start-systole.conf',
  stopTimeout: 'zz-stop-systole.conf',
  /** Follows the start guard's drop-in. */
  stray: '~systole-stray.conf',
  pacemaker: '50-pacemaker.conf',
  /** The unit keeps its drop-ins while it is stopped. */
  prepared: 'systole-prepared',
  /** Lists the unit's parts, one per line. */
  started: 'systole-started',
  /** The cluster has stopped this socket, timer or path. */
  suspended: 'systole-suspended',
} as const;

export type UnitFile = keyof typeof unitFile;

export const pathOf = (unit: string, file: UnitFile): string => `${runtimeUnits}/${unit}.d/${unitFile[file]}`;

/** Whether the cluster has started a unit that has these files. One that is not prepared has drop-ins only in that case. */
export const isStartedAccordingTo = (has: (file: UnitFile) => boolean): boolean =>
  has('started') || (has('order') && !has('prepared'));

/** Exists while `prevent-external-start` can be enforced on a machine, and has a file for each unit that must not start. */
export const guardDirectory = '/run/systole-guard';

export const guardSuffix = 'systole-guard.conf';

/** An empty `Condition…=` removes all earlier conditions, so this name sorts after every letter and digit. */
export const guardDropInOf = (unit: string): string => `/etc/systemd/system/${unit}.d/~${guardSuffix}`;

/** The driver's action `prepare` reads a list of these from standard input. */
export interface PreparedUnit {
  readonly unit: string;
  readonly startTimeoutMs: number;
}
