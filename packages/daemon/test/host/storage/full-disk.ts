/**
 * Runs a program that cannot write beyond the first KiB of a file. As on a nearly full disk, the kernel performs a
 * short write and fails only the next one. It needs a separate process, because the limit cannot be lifted.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Runs a module's source under that limit, and returns its output. */
export async function runWithFullDisk(program: string): Promise<string> {
  // Node.js writes its compile cache on exit, and the limit would then kill it.
  const script = 'unset NODE_COMPILE_CACHE; ulimit -f 2; exec "$0" --input-type=module -e "$1"'; // blocks of 512 bytes
  const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, program]);
  return stdout;
}
