/** Reads files that may be unavailable, such as those in /run, /proc and /sys. */
import { readdirSync, readFileSync } from 'node:fs';
import { ignoringCodes } from '@systole/kernel';

/** A process that has exited gives ESRCH, and a cgroup that has been removed gives ENODEV. */
const gone = ['ENOENT', 'ESRCH', 'ENODEV', 'ENOTDIR'];

/** Returns undefined if the file is gone. Any other error is thrown, so it cannot pass for that. */
export const readIfPresent = (path: string): string | undefined =>
  ignoringCodes(gone, () => readFileSync(path, 'utf8'));

export const subdirectories = (path: string): readonly string[] =>
  (ignoringCodes(gone, () => readdirSync(path, { withFileTypes: true })) ?? [])
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name);

/** For a value that is optional: returns an empty string if the file cannot be read for any reason. */
export function textOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
