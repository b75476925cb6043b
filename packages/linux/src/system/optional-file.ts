/** Reads files that may be unavailable, such as those in /proc and /sys. */
import { readFileSync } from 'node:fs';

/** Returns the content of a file, or an empty string if it cannot be read. */
export function textOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
