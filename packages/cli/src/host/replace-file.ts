import { renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import process from 'node:process';

/** Replaces a file atomically, so that a power failure leaves the old or the new content. By default, it keeps its mode. */
export function replaceFile(path: string, content: string | Uint8Array, mode = statSync(path).mode & 0o777): void {
  const partial = `${path}.${process.pid}.partial`;
  try {
    writeFileSync(partial, content, { mode, flag: 'wx', flush: true });
    renameSync(partial, path);
  } catch (error) {
    rmSync(partial, { force: true });
    throw error;
  }
}
