/**
 * Defines where agents are installed. This module lists the candidate paths in order, and the caller checks which
 * exist.
 */
import { type AgentName, checkAgentName, ourProvider } from './agent-name.ts';

export interface AgentPlaces {
  /** `OCF_ROOT`, under which agents find their shared shell functions. */
  readonly ocfRoot: string;
  /** Directories with one subdirectory per provider. The first match is used. */
  readonly ocf: readonly string[];
  /** The bundled agents (provider `systole`). Each has a directory that contains a program of the same name. */
  readonly own: string;
  /** Directories of init scripts. The first match is used. */
  readonly lsb: readonly string[];
  /** Directories of systemd units, used to decide whether a `service` is a unit or an init script. */
  readonly systemdUnits: readonly string[];
  /** The program that runs one action on a unit. */
  readonly systemdDriver: string;
  /** Directories of fence agents. The first match is used. */
  readonly fence: readonly string[];
  /** The directory of cluster-glue's `external/` plugins. SUSE has it in /usr/lib64, which is searched too. */
  readonly external: string;
  /** Our replacements for the Pacemaker tools that agents call. This directory comes first in their PATH. */
  readonly helpers: string;
  /** The daemon's local socket, which those tools use. */
  readonly socket?: string;
  /** `HA_RSCTMP`, where agents keep state until the next boot. Defaults to /run/resource-agents. */
  readonly agentState?: string;
  /** `SYSTOLE_STATE`, the daemon's own state directory, which survives a reboot. */
  readonly state?: string;
  /**
   * The directory in which agents request address announcements from the daemon. If absent, they announce addresses
   * themselves.
   */
  readonly announcements?: string;
  /** The JavaScript program that sends notifications. */
  readonly alertSender?: string;
  /** The Node.js executable for agents and helper programs. */
  readonly node?: string;
  /** More variables for agents: those of `environment_file`, or a container's own environment. */
  readonly inherited?: Readonly<Record<string, string>>;
  /** Absent on a machine that is not a cluster member. */
  readonly replicas?: ReplicaPlaces;
}

/** The paths that a member needs for bundle replicas that contain a primitive. */
export interface ReplicaPlaces {
  /**
   * The command that adds an executor to a container. Its arguments are the replica's node and the container agent's
   * command.
   */
  readonly starter: readonly string[];
  /** The directory that contains each replica's socket. */
  readonly sockets: string;
}

/** The standard paths on Debian and Red Hat. `ours` has the installed directories of this package and of `stonith`. */
export function standardPlaces(ours: { readonly ra: string; readonly stonith: string }): AgentPlaces {
  return {
    ocfRoot: '/usr/lib/ocf',
    ocf: ['/usr/lib/ocf/resource.d'],
    own: `${ours.ra}/agents`,
    lsb: ['/etc/init.d'],
    systemdUnits: [
      '/etc/systemd/system',
      '/run/systemd/system',
      '/usr/local/lib/systemd/system',
      '/lib/systemd/system',
      '/usr/lib/systemd/system',
    ],
    systemdDriver: `${ours.ra}/drivers/systemd-unit`,
    fence: [`${ours.stonith}/agents`, '/usr/sbin', '/sbin', '/usr/bin'],
    external: '/usr/lib/stonith/plugins',
    helpers: `${ours.ra}/helpers`,
  };
}

/**
 * Puts the agent directories from the configuration file first. One named `init.d` is searched for init scripts. Any
 * other is searched for fence agents, and for OCF agents in its `resource.d` (or in itself, if it has that name).
 */
export function searchedFirst(directories: readonly string[], places: AgentPlaces): AgentPlaces {
  const name = (directory: string): string => directory.replace(/\/+$/, '').split('/').at(-1) ?? '';
  const lsb = directories.filter((directory) => name(directory) === 'init.d');
  const others = directories.filter((directory) => name(directory) !== 'init.d');
  const ocf = others.map((directory) => (name(directory) === 'resource.d' ? directory : `${directory}/resource.d`));
  return {
    ...places,
    lsb: [...lsb, ...places.lsb],
    ocf: [...ocf, ...places.ocf],
    fence: [...others, ...places.fence],
  };
}

/** All drivers are installed in one directory. */
export const driverPath = ({ own }: AgentPlaces, name: string): string => own.replace(/[^/]*$/, `drivers/${name}`);

/** Returns the first path that exists, without opening it. */
export type FirstExisting = (paths: readonly string[]) => string | undefined;

/** An agent's program and class, with `service` resolved to `lsb` or `systemd`. */
export interface LocatedAgent {
  readonly kind: 'ocf' | 'lsb' | 'systemd' | 'fence' | 'external';
  readonly path: string;
  /** Set for an init script if systemd is running and has a unit of the same name, to which the script may hand over. */
  readonly hasUnit?: true;
}

const unitSuffix = /\.(?:service|socket|target|mount|automount|timer|path|slice|scope|swap|device)$/;

/** Adds `.service` to a unit name that has no type suffix. */
export const unitName = (type: string): string => (unitSuffix.test(type) ? type : `${type}.service`);

/** The unit that systemd uses for an init script, given its name or path. */
export const unitOfScript = (script: string): string => `${script.replace(/^.*\//, '').replace(/\.sh$/, '')}.service`;

/** Where systemd puts the units that it generates for init scripts. */
const generatedUnits = '/run/systemd/generator.late';

/**
 * The files that may define a unit. An instance such as `dummy@3.service` may come from the template `dummy@.service`.
 */
const unitFiles = (type: string): readonly string[] => {
  const unit = unitName(type);
  const template = unit.replace(/@[^.]*\./, '@.');
  return template === unit ? [unit] : [unit, template];
};

/** Whether a file for the unit is installed. */
export const hasUnit = (type: string, { systemdUnits }: AgentPlaces, exists: (path: string) => boolean): boolean =>
  systemdUnits.some((directory) => unitFiles(type).some((unit) => exists(`${directory}/${unit}`)));

/**
 * Returns undefined if the agent is not installed. A `service` is the init script of that name if it exists, and
 * otherwise the unit.
 */
export function locateAgent(
  agent: AgentName,
  places: AgentPlaces,
  firstExisting: FirstExisting,
): LocatedAgent | undefined {
  if (!checkAgentName(agent).ok) return undefined; // the name could escape from the agent directories
  const found = (kind: LocatedAgent['kind'], paths: readonly string[]): LocatedAgent | undefined => {
    const path = firstExisting(paths);
    return path === undefined ? undefined : { kind, path };
  };
  const initScripts = agent.type.startsWith('/')
    ? [agent.type]
    : places.lsb.map((directory) => `${directory}/${agent.type}`);
  const initScript = (): LocatedAgent | undefined => {
    const script = found('lsb', initScripts);
    if (script === undefined || firstExisting(['/run/systemd/system']) === undefined) return script;
    const unit = unitOfScript(script.path);
    const files = [...places.systemdUnits, generatedUnits].map((directory) => `${directory}/${unit}`);
    return firstExisting(files) === undefined ? script : { ...script, hasUnit: true };
  };
  switch (agent.class) {
    case 'ocf': {
      const provider = agent.provider ?? '';
      const own = provider === ourProvider ? [`${places.own}/${agent.type}/${agent.type}`] : [];
      return found('ocf', [...own, ...places.ocf.map((directory) => `${directory}/${provider}/${agent.type}`)]);
    }
    case 'lsb':
      return initScript();
    case 'systemd':
      return { kind: 'systemd', path: places.systemdDriver };
    case 'service': {
      const isUnit = firstExisting(
        places.systemdUnits.flatMap((directory) => unitFiles(agent.type).map((unit) => `${directory}/${unit}`)),
      );
      return initScript() ?? (isUnit === undefined ? undefined : { kind: 'systemd', path: places.systemdDriver });
    }
    case 'stonith':
      return agent.type.includes('/')
        ? found(
            'external',
            [places.external, places.external.replace(/^\/usr\/lib\//, '/usr/lib64/')].map(
              (directory) => `${directory}/${agent.type}`,
            ),
          )
        : found(
            'fence',
            places.fence.map((directory) => `${directory}/${agent.type}`),
          );
    default:
      return undefined;
  }
}
