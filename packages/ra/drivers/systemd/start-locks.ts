/** Opens and closes the start guard of units that have `prevent-external-start`. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { guardDirectory, guardDropInOf, guardSuffix } from '../../src/unit-files.ts';
import type { Operation } from './operation.ts';

function isGuarded(name: string): boolean {
  const directory = dirname(guardDropInOf(name));
  return existsSync(directory) && readdirSync(directory).some((file) => file.endsWith(guardSuffix));
}

export function allowStarts(names: readonly string[]): void {
  for (const name of names) rmSync(`${guardDirectory}/${name}`, { force: true });
}

export function refuseStarts(op: Operation, names: readonly string[]): void {
  if (!existsSync(guardDirectory)) return;
  for (const name of names)
    if (isGuarded(name)) op.attempt(`lock ${name}`, () => writeFileSync(`${guardDirectory}/${name}`, ''));
}
