/** Reads what the cluster has done with the units of this machine. */
import { existsSync } from 'node:fs';
import { isStartedAccordingTo, pathOf, runtimeUnits, type UnitFile } from '../../src/unit-files.ts';
import { subdirectories } from './files.ts';

export const has = (unit: string, file: UnitFile): boolean => existsSync(pathOf(unit, file));

export const isStartedByCluster = (unit: string): boolean => isStartedAccordingTo((file) => has(unit, file));

export const preparedUnits = (): readonly string[] =>
  subdirectories(runtimeUnits)
    .map((directory) => directory.replace(/\.d$/u, ''))
    .filter((unit) => has(unit, 'prepared'));
