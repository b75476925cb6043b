/** Inspects the daemon's state directory before a node is set up or restored. */
import { existsSync, readdirSync } from 'node:fs';

/** The directory may be the mount point of a new file system. */
export const hasEarlierState = (directory: string): boolean =>
  existsSync(directory) && readdirSync(directory).some((name) => name !== 'lost+found');
