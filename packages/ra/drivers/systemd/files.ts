/** Synchronous access to small files in /run, /proc and /sys, which may disappear at any time. */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { ignoringCodes } from '@systole/kernel';

/** A process that has exited gives ESRCH, and a cgroup that has been removed gives ENODEV. */
const gone = ['ENOENT', 'ESRCH', 'ENODEV', 'ENOTDIR'];

export const readIfPresent = (path: string): string | undefined =>
  ignoringCodes(gone, () => readFileSync(path, 'utf8'));

export const subdirectories = (path: string): readonly string[] =>
  (ignoringCodes(gone, () => readdirSync(path, { withFileTypes: true })) ?? [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);

/** A concurrent reader, such as systemd, sees the whole file or none. */
export function writeWhole(path: string, text: string): void {
  const draft = `${path}.${process.pid}`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 });
  writeFileSync(draft, text, { mode: 0o644 });
  renameSync(draft, path);
}
