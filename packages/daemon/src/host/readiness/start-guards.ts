/**
 * Enforces `prevent-external-start`. A persistent drop-in makes systemd skip a unit's start while a lock file exists.
 * The lock files belong to `systole-guard.service`, which creates them at boot and removes them when the daemon stops.
 * A drop-in that is left behind therefore has no effect. `ra/drivers/systemd-unit` unlocks a unit to start it.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { glob, mkdir, readdir, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { guardDirectory } from '@systole/diagnostics/findings/unit-hazards';
import { reloadUnits } from '../takeover/systemctl.ts';

export const guardDropInOf = (unit: string): string => `/etc/systemd/system/${unit}.d/50-systole-guard.conf`;

const dropInText = (
  unit: string,
): string => `# The cluster manages this unit (prevent-external-start). To start it here, use "systole resource move".
# To start it with systemctl, first run "systole node maintenance" or "systole cluster stop".
[Unit]
After=systole-guard.service
ConditionPathExists=!${join(guardDirectory, unit)}
`;

export const canGuard = (): boolean => existsSync(guardDirectory);

/** `unknown` leaves the lock as it is, while the resource is being probed, started or stopped. */
export type Presence = 'running' | 'stopped' | 'unknown';

/** Synchronous, so that the locks always follow the current CIB. They are in memory. */
export function updateLocks(guarded: ReadonlyMap<string, Presence>): void {
  if (!canGuard()) return;
  const locked = new Set(readdirSync(guardDirectory));
  for (const unit of locked)
    if ((guarded.get(unit) ?? 'running') === 'running') rmSync(join(guardDirectory, unit), { force: true });
  for (const [unit, presence] of guarded) {
    if (presence !== 'stopped' || locked.has(unit)) continue;
    // The result of an earlier probe may arrive after a start has begun.
    if (!existsSync(`/run/systemd/system/${unit}.d/50-systole.conf`)) writeFileSync(join(guardDirectory, unit), '');
  }
}

const failed = '?';

export class GuardDropIns {
  /** The units whose drop-ins systemd has loaded, or `failed`. */
  #applied: string | undefined;

  async update(units: readonly string[]): Promise<void> {
    const key = units.toSorted().join();
    if (key === this.#applied || !canGuard()) return;
    const isRetry = this.#applied === failed;
    this.#applied = failed;
    const present = (await Array.fromAsync(glob(guardDropInOf('*')))).map((path) => basename(dirname(path), '.d'));
    const removed = present.filter((unit) => !units.includes(unit));
    const added = units.filter((unit) => !present.includes(unit));
    for (const path of removed.map(guardDropInOf)) {
      await rm(path);
      if ((await readdir(dirname(path))).length === 0) await rmdir(dirname(path));
    }
    for (const unit of added) {
      await mkdir(dirname(guardDropInOf(unit)), { recursive: true });
      // A full disk or a power cut must not leave an empty drop-in, which would count as installed.
      await writeFile(`${guardDropInOf(unit)}.new`, dropInText(unit), { flush: true, mode: 0o644 });
      await rename(`${guardDropInOf(unit)}.new`, guardDropInOf(unit));
    }
    if (isRetry || removed.length + added.length > 0) await reloadUnits();
    this.#applied = key;
  }
}
