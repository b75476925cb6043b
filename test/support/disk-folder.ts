/** Creates a directory whose files can simulate disks, which requires a file system that supports O_DIRECT. */
import { closeSync, constants, mkdtempSync, openSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export function diskFolder(name: string): string {
  // tmpfs on older kernels lacks O_DIRECT, so fall back to the checkout's file system.
  for (const place of [tmpdir(), '/var/tmp', import.meta.dirname]) {
    const folder = mkdtempSync(join(place, `systole-${name}-`));
    const probe = join(folder, 'probe');
    writeFileSync(probe, '');
    try {
      closeSync(openSync(probe, constants.O_RDWR | constants.O_DIRECT));
      rmSync(probe);
      return folder;
    } catch {
      rmSync(folder, { recursive: true });
    }
  }
  throw new Error('no file system here supports O_DIRECT');
}

/** Creates an empty disk file of one megabyte. */
export function newDiskFile(folder: string, name: string): string {
  const path = join(folder, name);
  writeFileSync(path, '');
  truncateSync(path, 1024 * 1024);
  return path;
}
