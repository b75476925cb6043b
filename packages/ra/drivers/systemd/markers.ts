/** Records and reads what the cluster has done with the units of this machine. */
import { existsSync } from 'node:fs';
import { readIfPresent, subdirectories } from '@systole/linux/system/optional-file';
import { isStartedAccordingTo, pathOf, runtimeUnits, type UnitFile } from '../../src/unit-files.ts';
import { writeWhole } from './write-whole.ts';

export const has = (unit: string, file: UnitFile): boolean => existsSync(pathOf(unit, file));

export const isStartedByCluster = (unit: string): boolean => isStartedAccordingTo((file) => has(unit, file));

export const preparedUnits = (): readonly string[] =>
  subdirectories(runtimeUnits)
    .map((directory) => directory.replace(/\.d$/u, ''))
    .filter((unit) => has(unit, 'prepared'));

/** The parts of a started unit, for when systemd may not respond. The script `systemd-unit` reads them too. */
export const recordedParts = (unit: string): readonly string[] =>
  readIfPresent(pathOf(unit, 'started'))?.match(/.+/gu) ?? [];

export function recordParts(unit: string, parts: readonly string[]): void {
  if (parts.length > 0 && has(unit, 'started') && recordedParts(unit).join() !== parts.join())
    writeWhole(pathOf(unit, 'started'), `${parts.join('\n')}\n`);
}
