/** Disables a unit without uninstalling it: `systemctl disable` also removes the link to a unit file that is stored elsewhere. */
import { readdir, readlink, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { runFile } from '../system/run-file.ts';
import { inspectionMs, reloadUnits, systemctlOutput } from '../system/systemctl.ts';

const unitDirectory = '/etc/systemd/system';

/** The target of each symbolic link, by its name. */
type Links = ReadonlyMap<string, string>;

async function readLinks(): Promise<Links> {
  const links = new Map<string, string>();
  for (const name of await readdir(unitDirectory)) {
    const target = await readlink(join(unitDirectory, name)).catch(ignoreCodes('EINVAL', 'ENOENT'));
    if (target !== undefined) links.set(name, target);
  }
  return links;
}

/** The unit's own file name, and that of its template. */
const fileNames = (unit: string): readonly string[] => [unit, unit.replace(/@.*\./, '@.')];

export async function isLinked(unit: string): Promise<boolean> {
  const links = await readLinks();
  return fileNames(unit).some((name) => links.has(name));
}

/** The removed links that installed a unit file: that of `unit`, or of one that it names in `Also=`. Aliases are not among them. */
export const linksToRestore = (unit: string, before: Links, after: Links): readonly (readonly [string, string])[] =>
  [...before].filter(
    ([name, target]) => !after.has(name) && (fileNames(unit).includes(name) || basename(target) === name),
  );

/** @throws if the unit is still enabled afterwards. */
export async function disableUnit(unit: string, timeout: number): Promise<void> {
  const before = await readLinks();
  try {
    await runFile('systemctl', ['disable', '--no-reload', '--', unit], { timeout });
  } finally {
    for (const [name, target] of linksToRestore(unit, before, await readLinks()))
      await symlink(target, join(unitDirectory, name));
  }
  await reloadUnits();
  if ((await systemctlOutput(inspectionMs, 'is-enabled', '--', unit)) === 'enabled')
    throw new Error(`systemctl disable had no effect; see: systemctl is-enabled --full ${unit}`);
}
