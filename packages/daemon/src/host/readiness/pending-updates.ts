/**
 * Finds the units of the cluster that still run code from before an update. Automatic restarts are disabled for them
 * (`packaging/needrestart.conf`), so the status has to report them.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import {
  isDaemonRestartRequired,
  isRebootRequired,
  type MachineFiles,
  runsReplacedCode,
} from '@systole/procedures/reboot/pending-restart';
import { isResourceUnit, printable, resourcesUnit } from '@systole/kernel';
import { statOf } from '@systole/linux/processes/process-stat';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Readiness } from '@systole/status/resilience/readiness';

/** Reading all processes is expensive, so it is done after one of these has changed, and otherwise rarely. */
export const packageDatabases = ['/var/lib/dpkg/status', '/var/lib/rpm/rpmdb.sqlite', '/etc/ld.so.cache'];
const daemonUnit = 'systoled.service';
const rescanMs = 600_000;
/** While a restart is pending. */
const confirmMs = 15_000;

const files: MachineFiles = {
  read: (path) => readFile(path, 'latin1').catch(() => ''),
  list: (directory) => readdir(directory).catch(() => []),
  changedAt: (path) =>
    stat(path).then(
      ({ ctimeMs }) => ctimeMs,
      () => undefined,
    ),
};

export class PendingUpdates {
  readonly #runDirectory: string;
  #listed: string | undefined;
  #stamp = '';
  #validUntil = 0;
  #outdated: readonly string[] = [];

  constructor(runDirectory: string) {
    this.#runDirectory = runDirectory;
  }

  async check(units: readonly string[], now: number): Promise<Pick<Readiness, 'outdatedUnits' | 'isRebootRequired'>> {
    const names = [...new Set(units)];
    const listed = names.map((unit) => `${unit}\n`).join('');
    if (listed !== this.#listed) await replaceFile(join(this.#runDirectory, 'managed-units'), listed, 0o644);
    this.#listed = listed;
    const stamp = (await Promise.all(packageDatabases.map(files.changedAt))).join();
    if (stamp !== this.#stamp || now >= this.#validUntil) {
      this.#outdated = await outdatedAmong([...names, resourcesUnit]);
      this.#stamp = stamp;
      this.#validUntil = now + (this.#outdated.length === 0 ? rescanMs : confirmMs);
    }
    const needsReboot = await isRebootRequired(files, Date.now());
    return { outdatedUnits: this.#outdated, ...(needsReboot ? { isRebootRequired: true } : {}) };
  }
}

const isPlaceholder = (commandLine: string): boolean =>
  /(?:^|\/)sleep infinity $/.test(commandLine.replaceAll('\0', ' '));

/** A process may exit at any moment. */
const read = (pid: string, name: string): Promise<string> => files.read(`/proc/${pid}/${name}`);

/** A service inherits its resource's name from the agent. If even its main process has lost that, the program's name has to do. */
async function serviceName(pid: string): Promise<string> {
  const resource = /(?:^|\0)OCF_RESOURCE_INSTANCE=([^\0:]+)/.exec(await read(pid, 'environ'))?.[1];
  const { parent = 1 } = statOf(Number(pid)) ?? {};
  if (resource === undefined && parent > 1) return serviceName(String(parent));
  return printable(resource ?? ((await read(pid, 'comm')).trim() || resourcesUnit));
}

async function outdatedAmong(units: readonly string[]): Promise<readonly string[]> {
  const outdated = new Set<string>();
  if (await isDaemonRestartRequired(files, process.pid)) outdated.add(daemonUnit);
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
    const groups = (await read(pid, 'cgroup'))
      .split(/[/\n]/)
      .map((name) => (isResourceUnit(name) ? resourcesUnit : name));
    const unit = units.find((name) => name !== daemonUnit && !outdated.has(name) && groups.includes(name));
    // This process only keeps the unit's cgroup alive, and no restart of a service replaces it.
    if (unit === resourcesUnit && isPlaceholder(await read(pid, 'cmdline'))) continue;
    if (unit === undefined || !runsReplacedCode(await read(pid, 'maps'))) continue;
    outdated.add(unit === resourcesUnit ? await serviceName(pid) : unit);
  }
  return [...outdated].toSorted();
}
