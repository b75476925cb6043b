/** Sets the name that `ps` and `top` show. Unlike `process.title`, this keeps the command line, which scripts match. */
import { writeFileSync } from 'node:fs';

export function setProcessName(name: string): void {
  try {
    writeFileSync('/proc/self/comm', name);
  } catch (error) {
    // A sandbox may hide /proc or make it read-only, and nothing depends on the name.
    if (!['ENOENT', 'EROFS', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
