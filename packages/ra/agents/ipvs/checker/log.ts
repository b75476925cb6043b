/** The checker's log. The agent appends standard error to a file under /run, which takes memory, so its size is limited. */
import { fstatSync, ftruncateSync, readFileSync } from 'node:fs';

const logBytesMax = 1 << 20;

export function log(lines: readonly string[]): void {
  if (lines.length === 0) return;
  const time = new Date().toISOString();
  process.stderr.write(lines.map((line) => `${time} ${line}\n`).join(''));
  try {
    trim(process.stderr.fd);
  } catch (error) {
    process.stderr.write(`${time} cannot trim the log: ${(error as Error).message}\n`);
  }
}

/** Keeps the newer half of a full log. */
function trim(descriptor: number): void {
  const file = fstatSync(descriptor);
  if (!file.isFile() || file.size <= logBytesMax) return;
  const content = readFileSync(`/proc/self/fd/${descriptor}`);
  ftruncateSync(descriptor);
  process.stderr.write(content.subarray(content.indexOf('\n', -logBytesMax / 2) + 1));
}
