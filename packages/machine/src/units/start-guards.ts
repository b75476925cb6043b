/**
 * Enforces `prevent-external-start`. A persistent drop-in makes systemd skip a unit's start while a lock file exists.
 * It also pulls in `systole-guard.service`, which creates the lock files after a boot, whether or not the daemon runs.
 * Without the package, a drop-in that is left behind therefore has no effect. `ra/drivers/systemd` unlocks a unit to start it.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { glob, mkdir, readdir, readFile, rm, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { guardDirectory, guardDropInOf, guardSuffix } from '@systole/ra/unit-files';
import { isStartedByCluster } from '@systole/ra/unit-markers';
import { reloadUnits } from '../system/systemctl.ts';

const dropInText = (
  unit: string,
): string => `# The cluster manages this unit (prevent-external-start). To start it here, use "systole resource move" or "systole service run".
# To start it with systemctl, first run "systole resource maintenance", or "systole node unguard" if the daemon is stopped.
[Unit]
Wants=systole-guard.service
After=systole-guard.service
ConditionPathExists=!${join(guardDirectory, unit)}
`;

export const canGuard = (): boolean => existsSync(guardDirectory);

/** `unknown` leaves the lock as it is, while the resource is being probed, started or stopped. */
export type Presence = 'running' | 'stopped' | 'unknown';

/**
 * The locks to create and to remove. A unit that is not in `guarded` must not stay locked. `isStarted`: the driver has begun to
 * start the unit, which the result of an earlier probe does not reflect.
 */
export const lockChanges = (
  guarded: ReadonlyMap<string, Presence>,
  locked: readonly string[],
  isStarted: (unit: string) => boolean,
): { readonly lock: readonly string[]; readonly unlock: readonly string[] } => ({
  lock: [...guarded.keys()].filter(
    (unit) => guarded.get(unit) === 'stopped' && !locked.includes(unit) && !isStarted(unit),
  ),
  unlock: locked.filter((unit) => (guarded.get(unit) ?? 'running') === 'running'),
});

/**
 * Synchronous, so that the locks always follow the current CIB. They are in memory. `triggersOf` gives the units that trigger one:
 * the driver marks only those as started, and a timer may fire before its start has been reported.
 */
export function updateLocks(
  guarded: ReadonlyMap<string, Presence>,
  triggersOf: (unit: string) => readonly string[],
): void {
  if (!canGuard()) return;
  const isStarted = (unit: string): boolean => [unit, ...triggersOf(unit)].some(isStartedByCluster);
  const { lock, unlock } = lockChanges(guarded, readdirSync(guardDirectory), isStarted);
  for (const unit of unlock) rmSync(join(guardDirectory, unit), { force: true });
  for (const unit of lock) writeFileSync(join(guardDirectory, unit), '');
}

/** The guards' drop-ins below `root`, whatever precedes the fixed part of their names. */
const presentDropIns = (root: string): Promise<readonly string[]> =>
  Array.fromAsync(glob(join(root, dirname(guardDropInOf('*')), `*${guardSuffix}`)));

const unitOf = (dropIn: string): string => basename(dirname(dropIn), '.d');

/** The units that have a guard's drop-in on this machine. */
export const guardedUnits = async (): Promise<readonly string[]> =>
  [...new Set((await presentDropIns('/')).map(unitOf))].toSorted();

async function removeDropIn(path: string): Promise<void> {
  await rm(path);
  if ((await readdir(dirname(path))).length === 0) await rmdir(dirname(path));
}

/** Lets anything start these units, until a daemon guards them again. */
export async function releaseUnits(units: readonly string[]): Promise<void> {
  for (const unit of units) await rm(join(guardDirectory, unit), { force: true });
  for (const path of await presentDropIns('/')) if (units.includes(unitOf(path))) await removeDropIn(path);
  await reloadUnits();
}

const failed = '?';

export class GuardDropIns {
  readonly #root: string;
  readonly #reload: () => Promise<void>;
  /** The units whose drop-ins systemd has loaded, or `failed`. */
  #applied: string | undefined;

  constructor(root = '/', reload = reloadUnits) {
    this.#root = root;
    this.#reload = reload;
  }

  async update(units: readonly string[]): Promise<void> {
    const key = units.toSorted().join();
    const wanted = new Map(units.map((unit) => [join(this.#root, guardDropInOf(unit)), dropInText(unit)]));
    // `systemctl revert` deletes all drop-ins of a unit.
    const isApplied = key === this.#applied && wanted.keys().every((path) => existsSync(path));
    if (isApplied || !existsSync(join(this.#root, guardDirectory))) return;
    let needsReload = this.#applied === failed;
    this.#applied = failed;
    for (const [path, text] of wanted) {
      if ((await readFile(path, 'utf8').catch(ignoreCodes('ENOENT'))) === text) continue;
      await mkdir(dirname(path), { recursive: true });
      // A full disk or a power cut must not leave an empty drop-in.
      await replaceFile(path, text, 0o644);
      needsReload = true;
    }
    // This comes second, so that a unit whose drop-in is renamed always has one.
    for (const path of await presentDropIns(this.#root)) {
      if (wanted.has(path)) continue;
      await removeDropIn(path);
      needsReload = true;
    }
    if (needsReload) await this.#reload();
    this.#applied = key;
  }
}
