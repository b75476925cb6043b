/** Read-only checks of the Pacemaker installation on this machine. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sbdStopProblem } from '@systole/api';
import { allPrimitives, type Cib } from '@systole/cib';
import { runFileSync } from '@systole/machine/system/run-file';
import { formatAgentName } from '@systole/ra';
import { absenceOf } from '../../host/installed-agents.ts';
import type { TakeoverFinding } from '@systole/takeover/finding';
import { graceFindings } from './grace.ts';
import { scsiNodelist } from '@systole/takeover/scsi-keys';
import { type TranslatedDropIns, translateDropIns } from '@systole/takeover/unit-drop-ins';
import { scsiEvidence } from '../cib/scsi-evidence.ts';

/** Adds the sbin directories, so that administrative programs are found for any user. */
export const environment = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` };

/** Returns a program's standard output, or undefined if it is missing or fails. */
export function outputOf(program: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = runFileSync(program, args, {
    env: environment,
    timeout: 30_000,
  });
  return status === 0 ? stdout : undefined;
}

const lastCib = '/var/lib/pacemaker/cib/cib.xml';

/** Returns the local Pacemaker CIB, live if possible and otherwise from disk. Undefined if there is none. */
export function pacemakersCib(): { readonly xml: string; readonly isLive: boolean } | undefined {
  const live = outputOf('cibadmin', '--query');
  if (live !== undefined) return { xml: live, isLive: true };
  return existsSync(lastCib) ? { xml: readFileSync(lastCib, 'utf8'), isLive: false } : undefined;
}

export const checkMachine = (cib: Cib): readonly TakeoverFinding[] => [
  ...agents(cib),
  ...sharedFileSystems(),
  ...watchdog(),
  ...graceFindings(cib.configuration),
  ...scsiKeys(cib),
  ...units(cib),
  ...pacemakerDropIns().findings,
  ...dependentUnits(),
  ...pcsBootCommands(),
  ...monitoring(),
];

function agents({ configuration }: Cib): readonly TakeoverFinding[] {
  // The agents of bundled resources are in the container image.
  const names = new Map(
    allPrimitives(configuration.resources.filter(({ kind }) => kind !== 'bundle')).flatMap(({ id, agent }) =>
      agent === undefined ? [] : [[formatAgentName(agent), { id, agent }]],
    ),
  );
  return [...names].flatMap(([name, { id, agent }]): readonly TakeoverFinding[] =>
    // Systole has its own SBD agent; a separate finding covers it.
    absenceOf(agent) === undefined || name.endsWith('sbd')
      ? []
      : [
          {
            level: 'lost',
            about: id,
            text: `the agent ${name}, required by ${id}, is not installed on this machine`,
            advice: 'install its package, or add its directory to agents: in /etc/systole/systole.yaml',
          },
        ],
  );
}

const filesIn = (parent: string): readonly string[] => {
  try {
    return readdirSync(parent);
  } catch {
    return []; // missing, or not readable by this user
  }
};

/** Finds cluster file systems and DLM lockspaces, whose locks depend on Corosync's membership. */
function sharedFileSystems(): readonly TakeoverFinding[] {
  const mounts = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, , type]) => type === 'gfs2' || type === 'ocfs2');
  const mounted = mounts.map(([, path = '', type = '']): TakeoverFinding => ({
    level: 'lost',
    about: path,
    text: `${path} is a mounted ${type} file system: it will freeze when Corosync stops, and so will a shutdown of this machine`,
    advice: 'before the takeover, stop the resource that mounts it and the resources that depend on it',
  }));
  const spaces = filesIn('/sys/kernel/dlm').map((name): TakeoverFinding => ({
    level: 'lost',
    about: name,
    text: `the DLM lockspace ${name} is in use and requires dlm_controld and Corosync`,
    advice: 'before the takeover, stop its users (GFS2, OCFS2, lvmlockd)',
  }));
  return [...mounted, ...(mounted.length > 0 ? [] : spaces)];
}

function watchdog(): readonly TakeoverFinding[] {
  const problem =
    outputOf('systemctl', 'is-active', '--quiet', 'sbd') === undefined ? undefined : sbdStopProblem(textOf);
  return problem === undefined ? [] : [{ level: 'lost', about: 'sbd', ...problem }];
}

function scsiKeys({ configuration }: Cib): readonly TakeoverFinding[] {
  const self = outputOf('crm_node', '--name')?.trim();
  const nodelist = self === undefined ? undefined : scsiNodelist(configuration, scsiEvidence(self));
  return nodelist === undefined || nodelist.ok ? [] : [{ level: 'lost', about: 'fence_scsi', ...nodelist.error }];
}

const isEnabled = (unit: string): boolean => outputOf('systemctl', 'is-enabled', '--quiet', unit) !== undefined;

export const hasQuorumDevice = (): boolean => isEnabled('corosync-qdevice');

function units({ configuration }: Cib): readonly TakeoverFinding[] {
  const managed = allPrimitives(configuration.resources).filter(({ agent }) => agent?.class === 'systemd');
  const enabled = managed
    .filter(({ agent }) => isEnabled(agent?.type ?? ''))
    .map(({ id, agent }): TakeoverFinding => ({
      level: 'known',
      about: id,
      text: `${agent?.type ?? ''} is managed by the cluster but is also enabled to start at boot`,
      advice: `systemctl disable ${agent?.type ?? ''}`,
    }));
  const device: readonly TakeoverFinding[] = hasQuorumDevice()
    ? [
        {
          level: 'known',
          about: 'corosync-qdevice',
          text: 'corosync-qdevice provides a quorum vote, but Systole cannot use its protocol',
          advice:
            'run systole-arbiter alongside corosync-qnetd and set quorum.device; see docs/reference/configuration.md',
        },
      ]
    : [];
  return [...enabled, ...device];
}

/** The site's drop-ins for Pacemaker's unit, without the takeover's own and those that apply to every service. */
export function pacemakerDropIns(): TranslatedDropIns {
  const paths = (outputOf('systemctl', 'show', '--value', '--property=DropInPaths', 'pacemaker.service') ?? '')
    .split(/\s+/u)
    .filter((path) => /\/pacemaker\.service\.d\/(?!50-systole)/u.test(path));
  return translateDropIns(paths.map((path) => ({ path, text: textOf(path) })));
}

/** Other units that refer to Pacemaker's. The podman agent writes such drop-ins for its containers' transient scopes. */
function dependentUnits(): readonly TakeoverFinding[] {
  const pathsIn = (directory: string): readonly string[] => filesIn(directory).map((name) => join(directory, name));
  return ['/etc/systemd/system', '/run/systemd/transient']
    .flatMap(pathsIn)
    .flatMap((path) => (path.endsWith('.d') ? pathsIn(path) : [path]))
    .flatMap((path): readonly TakeoverFinding[] => {
      const lines = textOf(path).match(/^\w+=(?:.* )?pacemaker\.service\b/gmu);
      if (lines === null) return [];
      const text = `${path} has ${lines.join(', ')}, which does not apply to systoled.service`;
      const advice = path.startsWith('/run/')
        ? 'run systole cluster stop before you shut down or reboot this machine'
        : 'after the switch, replace pacemaker.service with systoled.service there';
      return [{ level: 'different', about: path, text, advice }];
    });
}

const pcsBootCommands = (): readonly TakeoverFinding[] =>
  existsSync('/usr/sbin/pcs')
    ? [
        {
          level: 'known',
          about: 'pcs',
          text: '"pcs cluster enable" and "pcs cluster disable" will report success, but do not affect systoled',
          advice: 'after the switch, use systole cluster enable and systole cluster disable',
        },
      ]
    : [];

const scriptDirectories = [
  '/etc/cron.d',
  '/etc/cron.hourly',
  '/etc/cron.daily',
  '/etc/nagios',
  '/etc/nagios/nrpe.d',
  '/etc/sudoers.d',
  '/etc/zabbix/zabbix_agentd.d',
  '/etc/zabbix/zabbix_agentd.conf.d',
  '/etc/zabbix/zabbix_agent2.d',
];

/** Cron jobs, monitoring checks and sudo rules that run Pacemaker's commands. */
function monitoring(): readonly TakeoverFinding[] {
  const callers = scriptDirectories
    .flatMap((directory) => filesIn(directory).map((name) => join(directory, name)))
    .filter((path) => /\b(?:crm_mon|crm_attribute|pcs|crm_resource|crmadmin)\b/.test(textOf(path)));
  return callers.map((path) => ({
    level: 'known',
    about: path,
    text: `${path} runs Pacemaker's commands, which report on this cluster from "takeover switch" until "takeover forget"`,
    advice: 'install the package systole-pacemaker-names, which provides these commands once Pacemaker is removed',
  }));
}

export const textOf = (path: string): string => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return ''; // a directory, or not readable by this user
  }
};
