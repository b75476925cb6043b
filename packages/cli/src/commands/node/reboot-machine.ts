/** What `node reboot` asks of and does to this machine. */
import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import process from 'node:process';
import type { StatusReport } from '@systole/api';
import { type Cib, configuredNames } from '@systole/cib';
import { unitServices } from '@systole/diagnostics/findings/service-units';
import { type DescribedHazard, describeHazards } from '@systole/diagnostics/findings/unit-hazards';
import { type Ran, runFileSync } from '@systole/machine/system/run-file';
import type { Restart } from '@systole/procedures/host';
import {
  isDaemonRestartRequired,
  isRebootRequired,
  type MachineFiles,
} from '@systole/procedures/reboot/pending-restart';
import { localHazards } from '../../host/unit-hazards.ts';

const DAEMON_UNIT = 'systoled.service';
const QUERY_TIMEOUT_MS = 120_000;

const query = (program: string, ...args: readonly string[]): Ran =>
  runFileSync(program, args, { timeout: QUERY_TIMEOUT_MS, env: { ...process.env, LC_ALL: 'C' } });

const unitProperty = (unit: string, name: string): string =>
  query('systemctl', 'show', '--value', `--property=${name}`, '--', unit).stdout.trim();

export const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

/** Why this machine could not reboot and rejoin safely. */
export function machineProblem(): string | undefined {
  if (process.getuid?.() !== 0) return 'only root can reboot a node';
  if (!existsSync('/run/systemd/system') || unitProperty(DAEMON_UNIT, 'ActiveState') !== 'active')
    return `the daemon is not running as the systemd unit ${DAEMON_UNIT}`;
  if (unitProperty(DAEMON_UNIT, 'UnitFileState') === 'disabled')
    return 'the daemon is not enabled at boot, so the node would not rejoin; run: systole cluster enable';
  return undefined;
}

/**
 * What could start a second copy on this machine. It is a `problem` if the service's own unit is enabled, unless the resource is a
 * clone or unmanaged. An indirect start is among the `warnings`, because the probe after the boot stops that copy.
 */
export async function otherStarters(
  cib: Cib,
  { node, resources, timeZone = 'UTC' }: StatusReport,
): Promise<{ readonly problem: string | undefined; readonly warnings: readonly string[] }> {
  const hazards = describeHazards(
    [{ name: node, unitHazards: await localHazards(cib, node) }],
    configuredNames(cib.configuration),
  ).filter(({ kind }) => kind === 'boot' || kind === 'trigger');
  const services = unitServices(cib, node, { now: Date.now(), timeZone });
  const certain = hazards.find(({ kind, resource, detail = '' }) => {
    const isOwnUnit = services.some(({ id, units }) => id === resource && units.includes(detail));
    const rows = resources.filter(({ rsc }) => rsc === resource);
    return kind === 'boot' && isOwnUnit && rows.length === 1 && rows.every(({ managed }) => managed);
  });
  const format = ({ text, advice }: DescribedHazard): string => `${text}; ${advice}`;
  return { problem: certain && format(certain), warnings: hazards.filter((one) => one !== certain).map(format) };
}

const files: MachineFiles = {
  read: (path) => readFile(path, 'latin1').catch(() => ''),
  list: (directory) => readdir(directory).catch(() => []),
  changedAt: (path) =>
    stat(path).then(
      ({ ctimeMs }) => ctimeMs,
      () => undefined,
    ),
};

/** What the installed updates require. Services need no restart of their own, because the drain stops them. */
export async function neededRestart(): Promise<Restart> {
  const isRebootNeeded =
    (await isRebootRequired(files, Date.now())) ||
    // RHEL. dnf also exits with 1 if it lacks the plugin.
    [query('needs-restarting', '-r'), query('dnf', 'needs-restarting', '-r')].some(
      ({ status, stdout }) => status === 1 && /reboot is (?:probably )?required/i.test(stdout),
    ) ||
    // needrestart also finds kernels outside /boot, and those with other file names.
    /^NEEDRESTART-KSTA: [23]$/m.test(query('needrestart', '-b', '-k').stdout);
  if (isRebootNeeded) return 'machine';
  const pid = unitProperty(DAEMON_UNIT, 'MainPID');
  return !existsSync(`/proc/${pid}/maps`) || (await isDaemonRestartRequired(files, pid)) ? 'daemon' : 'nothing';
}

/** Starts a graceful reboot. Returns why it failed. */
export function rebootMachine(): string | undefined {
  // The shutdown terminates this process too, which systemd would record as a failure of the timer's service.
  process.once('SIGTERM', () => process.exit(0));
  const { status, signal, stderr, error } = query('systemctl', 'reboot');
  // The shutdown may terminate systemctl before it exits.
  return status === 0 || (signal !== null && error === undefined)
    ? undefined
    : `systemctl reboot failed: ${error?.message ?? stderr.trim()}`;
}
