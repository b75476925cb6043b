/** Collects what systemd knows about some units, their parts, and the units that start them. The caller runs `systemctl`. */
import { isContainerCommand } from '@systole/ra/unit-processes';

interface UnitFacts {
  /** The unit's real name, which differs from that of an alias. */
  readonly id: string;
  /** False if the unit does not exist, is masked or cannot be parsed. */
  readonly isLoaded: boolean;
  /** `loaded`, `not-found`, `masked`, … */
  readonly loadState: string;
  /** It has its own root directory. */
  readonly isConfined: boolean;
  readonly isActive: boolean;
  /** `enabled`, `disabled`, `static`, … */
  readonly fileState: string;
  /** The absolute path of the program that it starts, if any. */
  readonly program?: string;
  /** The command line of that program. */
  readonly command?: string;
  /** Its working directory, if that must exist. */
  readonly directory?: string;
  readonly environmentFiles: readonly string[];
  /** The account that must exist. systemd needs none for a dynamic user or a numeric ID. */
  readonly user?: string;
  /** That account's own permissions decide whether the unit can enter its working directory. */
  readonly hasPlainAccess: boolean;
  /** It is active without a process of its own. `ra/drivers/systemd` defines launchers and parts. */
  readonly isLauncher: boolean;
  readonly parts: readonly string[];
  /** The units whose start also starts this one. */
  readonly pulledInBy: readonly string[];
  /** Sockets, timers and paths. */
  readonly triggeredBy: readonly string[];
  /** What it starts as a socket, timer or path. The instances for a socket's single connections are left out. */
  readonly triggers: readonly string[];
  readonly isBootTarget: boolean;
  readonly restart: string;
  /** As systemd prints it, such as `1min 30s` or `infinity`. */
  readonly stopTimeout: string;
  readonly killMode: string;
  /** Its start command is a container engine's client. */
  readonly runsContainer: boolean;
  /** A timer that makes up for missed runs. */
  readonly isPersistent: boolean;
  readonly canReload: boolean;
}

export type Units = ReadonlyMap<string, UnitFacts>;

/** Runs `systemctl` with these arguments, and returns its output. */
export type Systemctl = (...args: readonly string[]) => Promise<string>;

const pullingProperties = ['WantedBy', 'RequiredBy', 'BoundBy', 'UpheldBy'];
/** These give a unit more groups or another view of the file system, or may change permissions before it starts. */
const accessProperties = [
  'SupplementaryGroups',
  'AmbientCapabilities',
  'RootDirectory',
  'RootImage',
  'BindPaths',
  'BindReadOnlyPaths',
  'StateDirectory',
  'CacheDirectory',
  'LogsDirectory',
  'RuntimeDirectory',
  'ExecStartPre',
];
const properties = [
  'Id,Names,LoadState,ActiveState,SubState,UnitFileState,ExecStart,Type,RemainAfterExit,MainPID,Restart,TimeoutStopUSec',
  'ConsistsOf,Wants,Requires,BindsTo,TriggeredBy,Triggers,KillMode,Persistent,CanReload,User,DynamicUser,WorkingDirectory',
  'EnvironmentFiles,Group,ExecStartEx,Accept',
  ...accessProperties,
  ...pullingProperties,
].join();

const validName = /^[\w:.\\-]+(?:@[\w:.\\@-]+)?\.\w+$/;
/** Each round follows one more dependency. The longest usual chain is socket, sockets, basic and multi-user target. */
const roundsMax = 8;

/** Empty if systemd does not respond. */
export async function inspectUnits(names: readonly string[], systemctl: Systemctl): Promise<Units> {
  const units = new Map<string, UnitFacts>();
  let wanted = names;
  for (let round = 0; round < roundsMax; round++) {
    const unknown = [...new Set(wanted)].filter((name) => validName.test(name) && !units.has(name));
    if (unknown.length === 0) break;
    const found = parseUnits(unknown, await systemctl('show', `--property=${properties}`, '--', ...unknown));
    if (found.size === 0) return found;
    for (const [name, facts] of found) units.set(name, facts);
    const services = new Set(names.flatMap((name) => withTriggered(name, units)));
    wanted = [
      ...services,
      ...[...found.values()].flatMap((one) => (one.isBootTarget ? [] : [...one.pulledInBy, ...one.triggeredBy])),
    ];
  }
  return units;
}

/** The units that make up a service: the unit, and the parts of a launcher. */
export function withParts(name: string, units: Units): readonly string[] {
  const all = new Set([name]);
  if (units.get(name)?.isLauncher === true)
    for (const one of all) for (const part of units.get(one)?.parts ?? []) all.add(part);
  return [...all];
}

/** The units that must not run where the service is stopped: those that make it up, and what they trigger. */
export const withTriggered = (name: string, units: Units): readonly string[] => [
  ...new Set(withParts(name, units).flatMap((one) => [one, ...(units.get(one)?.triggers ?? [])])),
];

/** `systemctl show` prints one paragraph for each unit, in order. Anything else means that systemd did not respond. */
function parseUnits(names: readonly string[], output: string): Units {
  const paragraphs = output.split('\n\n').filter((text) => text.includes('LoadState='));
  if (paragraphs.length !== names.length) return new Map();
  return new Map(names.map((name, index) => [name, parseUnit(name, paragraphs[index] ?? '')]));
}

/** The environment files without which a unit cannot start. One outside /etc may be generated by another unit. */
const requiredEnvironmentFiles = (shown: string): readonly string[] =>
  [...shown.matchAll(/^EnvironmentFiles=(\/etc\/[^*?\n]+) \(ignore_errors=no\)$/gm)].map(([, path = '']) => path);

function parseUnit(name: string, text: string): UnitFacts {
  const values = new Map([...text.matchAll(/^(\w+)=(.*)$/gm)].map(([, key = '', value = '']) => [key, value]));
  const value = (key: string): string => values.get(key) ?? '';
  // A name that contains an escape sequence is quoted.
  const list = (...keys: readonly string[]): readonly string[] =>
    keys.flatMap((key) => value(key).replaceAll('"', '').replaceAll('\\\\', '\\').match(/\S+/g) ?? []);
  const [start = '', program] = /^ExecStart=\{ path=(\/\S+) ;.*ignore_errors=no/m.exec(text) ?? [];
  const command = /argv\[\]=(.*) ; ignore_errors/.exec(start)?.[1];
  const pullsIn = list('Wants', 'Requires', 'BindsTo');
  const remains = value('RemainAfterExit') === 'yes';
  return {
    id: values.get('Id') ?? name,
    isLoaded: value('LoadState') === 'loaded',
    loadState: value('LoadState'),
    isConfined: value('RootDirectory') + value('RootImage') !== '',
    isActive: value('ActiveState') === 'active',
    fileState: value('UnitFileState'),
    ...(program === undefined ? {} : { program }),
    ...(command === undefined ? {} : { command }),
    ...(value('WorkingDirectory').startsWith('/') && { directory: value('WorkingDirectory') }),
    environmentFiles: requiredEnvironmentFiles(text),
    ...(/\D/.test(value('User')) && value('DynamicUser') !== 'yes' && { user: value('User') }),
    hasPlainAccess:
      ['', value('User')].includes(value('Group')) &&
      !/flags=.*(?:privileged|no-setuid)/.test(value('ExecStartEx')) &&
      accessProperties.every((key) => value(key) === ''),
    isLauncher:
      name.endsWith('.target') || (remains && (value('Type') === 'oneshot' || value('SubState') === 'exited')),
    parts: list('ConsistsOf', 'BoundBy').filter((part) => pullsIn.includes(part)),
    pulledInBy: list(...pullingProperties),
    triggeredBy: list('TriggeredBy'),
    triggers: value('Accept') === 'yes' ? [] : list('Triggers'),
    isBootTarget: list('Names').some((one) => one === 'default.target' || one === 'multi-user.target'),
    restart: value('Restart'),
    stopTimeout: value('TimeoutStopUSec'),
    killMode: value('KillMode'),
    runsContainer: (text.match(/^ExecStart=.*/gm) ?? []).some(isContainerCommand),
    isPersistent: value('Persistent') === 'yes',
    canReload: value('CanReload') === 'yes',
  };
}
