/** Confirms a reload. `systemctl reload` usually only sends a signal, and succeeds even if the program then rejects its configuration. */
import { readdir } from 'node:fs/promises';
import { statOf } from '@systole/linux/processes/process-stat';
import { inspectionMs, systemctlOutput } from '@systole/machine/system/systemctl';

/** These start new workers if they accept a configuration, and keep the old ones otherwise. */
const replacingWorkers: ReadonlySet<string> = new Set(['nginx', 'haproxy']);

/** The worker processes of a unit. Empty if they say nothing about a reload. */
export async function workersOf(unit: string): Promise<ReadonlySet<number>> {
  const main = Number(await systemctlOutput(inspectionMs, 'show', '--property=MainPID', '--value', '--', unit));
  const name = main > 0 ? statOf(main)?.name : undefined;
  if (name === undefined || !replacingWorkers.has(name)) return new Set();
  const pids = (await readdir('/proc')).map(Number).filter(Number.isInteger);
  return new Set(pids.filter((pid) => statOf(pid)?.parent === main));
}
