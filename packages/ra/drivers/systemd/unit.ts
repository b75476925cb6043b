/** A snapshot of one systemd unit, and what follows from it. */
import { isContainerCommand } from '../../src/unit-processes.ts';

export interface Unit {
  /** The name by which it was queried, which may be an alias. */
  readonly name: string;
  readonly id: string;
  readonly description: string;
  readonly load: string;
  readonly active: string;
  readonly subState: string;
  readonly result: string;
  readonly hasJob: boolean;
  readonly fragment: string;
  readonly dropIns: readonly string[];
  /** Its files have changed since systemd loaded them. */
  readonly isStale: boolean;
  readonly type: string;
  readonly remainsAfterExit: boolean;
  readonly restart: string;
  readonly restarts: number;
  readonly restartDelayMs: number;
  readonly startTimeoutMs: number;
  readonly stopTimeoutMs: number;
  readonly killMode: string;
  readonly sendsSigkill: boolean;
  readonly cgroup: string;
  readonly commands: readonly { readonly program: string; readonly line: string }[];
  readonly requiredEnvironmentFiles: readonly string[];
  readonly mainPid: number;
  /** How the main process ended, as a `CLD_*` code, and its exit status or signal. */
  readonly mainCode: number;
  readonly mainStatus: number;
  /** Undefined until a start has checked the conditions. */
  readonly isConditionMet: boolean | undefined;
  /** Wall-clock times. All times are 0 until the event has happened. */
  readonly startedAtMs: number;
  readonly mainStartedAtMs: number;
  /** Monotonic times. */
  readonly startedUs: number;
  readonly changedUs: number;
  readonly mainExitUs: number;
  readonly activeExitUs: number;
  readonly consistsOf: readonly string[];
  readonly boundBy: readonly string[];
  readonly pullsIn: readonly string[];
  readonly pulledInBy: readonly string[];
  readonly onSuccess: readonly string[];
  readonly onSuccessOf: readonly string[];
  readonly triggers: readonly string[];
  readonly triggeredBy: readonly string[];
  readonly before: readonly string[];
}

/** Which properties exist depends on the unit's type and on the version of systemd. */
export function parseUnit(name: string, properties: Readonly<Record<string, unknown>>): Unit {
  const text = (key: string): string => (properties[key] as string | undefined) ?? '';
  const number = (key: string): number => (properties[key] as number | undefined) ?? 0;
  const list = <T = string>(...keys: readonly string[]): readonly T[] =>
    keys.flatMap((key) => (properties[key] as readonly T[] | undefined) ?? []);
  return {
    name,
    id: text('Id'),
    description: text('Description'),
    load: text('LoadState'),
    active: text('ActiveState'),
    subState: text('SubState'),
    result: text('Result'),
    hasJob: (list<number>('Job')[0] ?? 0) !== 0,
    fragment: text('FragmentPath'),
    dropIns: list('DropInPaths'),
    isStale: properties['NeedDaemonReload'] === true,
    type: text('Type'),
    remainsAfterExit: properties['RemainAfterExit'] === true,
    restart: text('Restart'),
    restarts: number('NRestarts'),
    restartDelayMs: number('RestartUSec') / 1000,
    startTimeoutMs: number('TimeoutStartUSec') / 1000,
    stopTimeoutMs: number('TimeoutStopUSec') / 1000,
    killMode: text('KillMode'),
    sendsSigkill: properties['SendSIGKILL'] === true,
    cgroup: text('ControlGroup'),
    commands: list<readonly [string, readonly string[]]>('ExecStart').map(([program, argv]) => ({
      program,
      line: [program, ...argv].join(' '),
    })),
    requiredEnvironmentFiles: list<readonly [string, boolean]>('EnvironmentFiles')
      .filter(([, isOptional]) => !isOptional)
      .map(([path]) => path),
    mainPid: number('MainPID'),
    mainCode: number('ExecMainCode'),
    mainStatus: number('ExecMainStatus'),
    isConditionMet: number('ConditionTimestampMonotonic') === 0 ? undefined : properties['ConditionResult'] === true,
    startedAtMs: number('InactiveExitTimestamp') / 1000,
    mainStartedAtMs: number('ExecMainStartTimestamp') / 1000,
    startedUs: number('InactiveExitTimestampMonotonic'),
    changedUs: number('StateChangeTimestampMonotonic'),
    mainExitUs: number('ExecMainExitTimestampMonotonic'),
    activeExitUs: number('ActiveExitTimestampMonotonic'),
    consistsOf: list('ConsistsOf'),
    boundBy: list('BoundBy'),
    pullsIn: list('Requires', 'Wants', 'BindsTo'),
    pulledInBy: list('RequiredBy', 'WantedBy', 'BoundBy', 'UpheldBy'),
    onSuccess: list('OnSuccess'),
    onSuccessOf: list('OnSuccessOf'),
    triggers: list('Triggers'),
    triggeredBy: list('TriggeredBy'),
    before: list('Before'),
  };
}

export const namesOf = (units: readonly Unit[]): readonly string[] => units.map(({ name }) => name);

export const isUp = ({ active }: Unit): boolean => ['active', 'reloading', 'refreshing'].includes(active);

export const isDown = ({ active }: Unit): boolean => ['inactive', 'failed', 'maintenance'].includes(active);

export const isService = ({ name }: Unit): boolean => name.endsWith('.service');

export const isTarget = ({ name }: Unit): boolean => name.endsWith('.target');

export const isTrigger = ({ name }: Unit): boolean => /\.(?:timer|socket|path)$/u.test(name);

export const awaitsRestart = ({ subState }: Unit): boolean => subState.startsWith('auto-restart');

/**
 * A launcher is active without a process of its own, such as Debian's postgresql.service. Units that systemd generates for init
 * scripts also remain after exit, but their daemon runs in them.
 */
export const isLauncher = (unit: Unit): boolean =>
  isTarget(unit) || (unit.remainsAfterExit && unit.mainPid === 0 && unit.type !== 'forking');

/** Whether the unit does no work of its own. */
export const onlyLaunches = (unit: Unit): boolean =>
  !isService(unit) || unit.commands.some(({ program }) => /\btrue$/u.test(program));

export const runsContainer = ({ commands }: Unit): boolean => commands.some(({ line }) => isContainerCommand(line));

/** Whether systemd leaves some of the unit's processes running when it stops the unit. */
export const leavesProcesses = (unit: Unit): boolean => isService(unit) && ['process', 'none'].includes(unit.killMode);

/** Whether an inactive unit is not meant to run: it is masked, skipped by a condition, has done its job, or runs on demand. */
export const isIdleByDesign = ({ load, triggeredBy, isConditionMet, type, remainsAfterExit }: Unit): boolean =>
  load !== 'loaded' ||
  triggeredBy.length > 0 ||
  isConditionMet === false ||
  (isConditionMet === true && type === 'oneshot' && !remainsAfterExit);
