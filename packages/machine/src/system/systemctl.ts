/** The daemon's systemctl calls, and their timeouts. */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { runFile } from './run-file.ts';

/** Timeout for each command. The caller waits 8 s for the whole reply. */
export const programMs = 6000;
/** Timeout for each command of an inspection, which may outlast the query that asked for it. */
export const inspectionMs = 30_000;

/** A reload continues after a timeout, so a retry would only add another. */
export const reloadMs = 120_000;

/** Reloads the unit files, for work in the background. That takes many seconds on a busy machine, or with thousands of units. */
export async function reloadUnits(): Promise<void> {
  await runFile('systemctl', ['daemon-reload'], { timeout: reloadMs });
}

export async function addDropIn(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text, { flush: true });
  await systemctl('daemon-reload');
}

export async function systemctl(...args: readonly string[]): Promise<void> {
  await runFile('systemctl', args, { timeout: programMs });
}

/** The output of a systemctl query, ignoring its exit status, which only repeats the answer. Empty without systemd. */
export async function systemctlOutput(timeout: number, ...args: readonly string[]): Promise<string> {
  try {
    return (await runFile('systemctl', args, { timeout })).stdout.trim();
  } catch (error) {
    const { stdout, code } = error as { readonly stdout?: string; readonly code?: unknown };
    if (code === 'ENOENT') return ''; // no systemd, so no units
    if (typeof code !== 'number') throw error; // systemctl timed out or could not be run
    return (stdout ?? '').trim();
  }
}

export async function enabledOf(units: readonly string[]): Promise<readonly string[]> {
  const answers = await Promise.all(units.map((unit) => systemctlOutput(programMs, 'is-enabled', `${unit}.service`)));
  return units.filter((_unit, index) => answers[index] === 'enabled');
}
