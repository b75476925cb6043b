/** Detects a full file system under the directories for runtime files. */
import { statfs } from 'node:fs/promises';

/** Returns the first directory in which no file could be written. One that is missing is not full. */
export async function firstFullDirectory(directories: readonly string[]): Promise<string | undefined> {
  for (const directory of directories) {
    const space = await statfs(directory).catch(() => undefined);
    if (space === undefined) continue;
    // A file system without a limit reports a total of 0.
    if ((space.blocks > 0 && space.bavail === 0) || (space.files > 0 && space.ffree === 0)) return directory;
  }
  return undefined;
}
