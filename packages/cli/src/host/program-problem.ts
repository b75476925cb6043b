/** Checks that a local program is executable by users other than its owner, as alert agents must be. */
import { statSync } from 'node:fs';

const executableForOthers = 0o001;

/** Returns the problem as a phrase to follow the path, or undefined if there is none. */
export function programProblem(path: string): string | undefined {
  try {
    const found = statSync(path);
    if (!found.isFile()) return 'is not a regular file';
    return (found.mode & executableForOthers) === 0 ? 'is not executable by the cluster user' : undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return 'does not exist';
    if (code === 'EACCES') return undefined; // the caller is not allowed to check
    throw error;
  }
}
