/**
 * Marks as files in a server's runtime directory, so that they outlive the resident process and an upgrade.
 * They are written in place, and a flag is an empty file, so that they work while `/run` is full.
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { readIfPresent } from '@systole/linux/system/optional-file';
import type { Marks } from '../../src/replication/member.ts';

export function marksIn(directory: string, signal: AbortSignal): Marks {
  const path = (name: string): string => {
    signal.throwIfAborted();
    if (name.includes('/')) throw new Error(`invalid name of a state file: ${name}`);
    return `${directory}/${name}`;
  };
  const get = (name: string): string | undefined => readIfPresent(path(name))?.trim();
  return {
    get,
    has: (name) => existsSync(path(name)),
    set: (name, value) => {
      if (get(name) !== value) writeFileSync(path(name), value === '' ? '' : `${value}\n`);
    },
    delete: (name) => rmSync(path(name), { force: true }),
    keys: () => readdirSync(directory),
  };
}
