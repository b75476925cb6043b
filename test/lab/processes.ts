/** Inspects and signals processes that may exit at any moment. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** Reads something below `/proc/PID`; undefined if the process has exited meanwhile. */
export function unlessExited<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    // The links of an exiting process report EACCES or EINVAL.
    if (['ESRCH', 'ENOENT', 'EACCES', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}

export const childrenOf = (pid: number | undefined): readonly number[] =>
  unlessExited(() => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'))
    ?.match(/\d+/gu)
    ?.map(Number) ?? [];

export function parentOf(pid: number): number | undefined {
  const parent = /^PPid:\s+(\d+)/mu.exec(unlessExited(() => readFileSync(`/proc/${pid}/status`, 'utf8')) ?? '')?.[1];
  return parent === undefined ? undefined : Number(parent);
}

export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  unlessExited(() => process.kill(pid, signal));
}

/** All processes in the PID namespace of `init`, by their ids outside it. */
export function processesOfMachine(init: number): readonly number[] {
  const namespaceOf = (pid: number | string): string | undefined =>
    unlessExited(() => readlinkSync(`/proc/${pid}/ns/pid`));
  const namespace = namespaceOf(init);
  if (namespace === undefined || namespace === namespaceOf('self')) return [];
  return readdirSync('/proc')
    .filter((name) => /^\d+$/u.test(name) && namespaceOf(name) === namespace)
    .map(Number);
}
