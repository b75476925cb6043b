/** What this machine has of the cluster software that is to be replaced. Only reads. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sbdStopProblem } from '@systole/api';
import { allPrimitives, type Cib } from '@systole/cib';
import { formatAgentName } from '@systole/ra';
import { absenceOf } from '../../shell/installed-agents.ts';
import type { TakeoverFinding } from '@systole/takeover/finding';
import { graceFindings } from './grace.ts';
import { scsiNodelist } from '@systole/takeover/scsi-keys';
import { scsiEvidence } from '../configure/scsi-evidence.ts';

/** Administrators' programs are found whoever asks. */
export const environment = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` };

/** What a program prints; undefined where it is missing or fails. */
export function says(program: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync(program, args, {
    env: environment,
    encoding: 'utf8',
    timeout: 30_000,
    maxBuffer: 256 * 1024 * 1024,
  });
  return status === 0 ? stdout : undefined;
}

const lastCib = '/var/lib/pacemaker/cib/cib.xml';

/** Pacemaker's CIB on this machine; undefined where there is none. */
export function pacemakersCib(): { readonly xml: string; readonly isLive: boolean } | undefined {
  const live = says('cibadmin', '--query');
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
  ...monitoring(),
];

function agents({ configuration }: Cib): readonly TakeoverFinding[] {
  // What runs inside a bundle has its agent in the image.
  const names = new Map(
    allPrimitives(configuration.resources.filter(({ kind }) => kind !== 'bundle')).flatMap(({ id, agent }) =>
      agent === undefined ? [] : [[formatAgentName(agent), { id, agent }]],
    ),
  );
  return [...names].flatMap(([name, { id, agent }]): readonly TakeoverFinding[] =>
    // Disks for fencing have an agent of ours, which the finding about them names.
    absenceOf(agent) === undefined || name.endsWith('sbd')
      ? []
      : [
          {
            head: 'lost',
            about: id,
            text: `this machine has no agent ${name}, which ${id} needs`,
            cure: 'install its package here, or say in agents: of the node\u2019s file where it is',
          },
        ],
  );
}

const filesIn = (folder: string): readonly string[] => {
  try {
    return readdirSync(folder);
  } catch {
    return []; // not on this machine, or not for this user
  }
};

/** Their locks hang on Corosync's membership. */
function sharedFileSystems(): readonly TakeoverFinding[] {
  const mounts = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '))
    .filter(([, , type]) => type === 'gfs2' || type === 'ocfs2');
  const mounted = mounts.map(([, path = '', type = '']): TakeoverFinding => ({
    head: 'lost',
    about: path,
    text: `${path} is a mounted ${type}: it stands still when Corosync ends, and so does the machine's way down`,
    cure: 'stop the resource that mounts it, and what is ordered after it, before the takeover',
  }));
  const spaces = filesIn('/sys/kernel/dlm').map((name): TakeoverFinding => ({
    head: 'lost',
    about: name,
    text: `the kernel's lock manager has a lockspace ${name}, which needs dlm_controld and Corosync`,
    cure: 'stop what uses it (GFS2, OCFS2, lvmlockd) before the takeover',
  }));
  return [...mounted, ...(mounted.length > 0 ? [] : spaces)];
}

function watchdog(): readonly TakeoverFinding[] {
  const problem = says('systemctl', 'is-active', '--quiet', 'sbd') === undefined ? undefined : sbdStopProblem(textOf);
  return problem === undefined ? [] : [{ head: 'lost', about: 'sbd', ...problem }];
}

function scsiKeys({ configuration }: Cib): readonly TakeoverFinding[] {
  const self = says('crm_node', '--name')?.trim();
  const nodelist = self === undefined ? undefined : scsiNodelist(configuration, scsiEvidence(self));
  return nodelist === undefined || nodelist.ok ? [] : [{ head: 'lost', about: 'fence_scsi', ...nodelist.error }];
}

const isEnabled = (unit: string): boolean => says('systemctl', 'is-enabled', '--quiet', unit) !== undefined;

function units({ configuration }: Cib): readonly TakeoverFinding[] {
  const managed = allPrimitives(configuration.resources).filter(({ agent }) => agent?.class === 'systemd');
  const enabled = managed
    .filter(({ agent }) => isEnabled(agent?.type ?? ''))
    .map(({ id, agent }): TakeoverFinding => ({
      head: 'known',
      about: id,
      text: `systemd starts ${agent?.type ?? ''} at each boot here, and so does the cluster`,
      cure: `systemctl disable ${agent?.type ?? ''}`,
    }));
  const device: readonly TakeoverFinding[] = isEnabled('corosync-qdevice')
    ? [
        {
          head: 'known',
          about: 'corosync-qdevice',
          text: "a third site has a vote through corosync-qdevice, which does not speak Systole's language",
          cure: 'run systole-arbiter beside corosync-qnetd on that site, and name it in quorum.device: docs/reference/configuration.md',
        },
      ]
    : [];
  return [...enabled, ...device];
}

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
    head: 'known',
    about: path,
    text: `${path} runs Pacemaker's commands, which report on this cluster from "takeover switch" until "takeover forget"`,
    cure: 'install the package systole-pacemaker-names, which provides these commands once Pacemaker is removed',
  }));
}

export const textOf = (path: string): string => {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return ''; // a folder, or not for this user
  }
};
