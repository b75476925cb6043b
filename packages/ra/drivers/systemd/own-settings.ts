/** Reads what a unit's own files say, without the cluster's drop-ins and systemd's defaults. */
import { readFile } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import { parseSettings } from './rules.ts';
import type { Unit } from './unit.ts';

/** The result gives an empty string for a setting that is not written. */
export async function ownSettings({ fragment, dropIns }: Unit): Promise<(name: string) => string> {
  const paths = [fragment, ...dropIns].filter((path) => !/-(?:systole|pacemaker)\.conf$/u.test(path));
  const texts = await Promise.all(paths.map((path) => readFile(path, 'utf8').catch(ignoreCodes('ENOENT'))));
  const settings = parseSettings(texts.filter((text) => text !== undefined));
  return (name) => settings.get(name) ?? '';
}
