/** Finds out why a unit has failed. */
import { access } from 'node:fs/promises';
import type { Operation } from './operation.ts';
import type { Unit } from './unit.ts';

/** Recovery waits for the journal. */
const journalTimeoutMs = 500;

/**
 * Logs the unit's last journal lines, which the cluster shows with the failure. Lines from before `sinceMs`, by default the start of
 * this operation, belong to an earlier attempt.
 */
export async function showJournal(op: Operation, name: string, sinceMs = 0): Promise<void> {
  const fromMs = sinceMs || Date.now() - (performance.now() - op.beganMs) - 10;
  // Without --reverse, some versions of journalctl return the first lines after --since.
  const options = [`--since=@${(fromMs / 1000).toFixed(3)}`, '--reverse', '--lines=10', `--unit=${name}`];
  const { stdout } = await op.call.run(['journalctl', '--quiet', '--no-pager', '--no-hostname', ...options], {
    timeoutMs: journalTimeoutMs,
  });
  for (const line of stdout.split('\n').toReversed()) if (line !== '') op.call.log(line);
}

/** systemd logs that an environment file is missing, but not which one. */
async function missingFile({ name, result, requiredEnvironmentFiles }: Unit): Promise<string | undefined> {
  if (result !== 'resources') return undefined;
  for (const file of requiredEnvironmentFiles) {
    const exists = await access(file).then(
      () => true,
      () => false,
    );
    if (!exists) return `${name} cannot start: its EnvironmentFile ${file} does not exist`;
  }
  return undefined;
}

/** `otherwise` is the reason unless a better one is known. */
export async function explainFailedStart(op: Operation, unit: Unit, otherwise: string): Promise<void> {
  await showJournal(op, unit.name);
  op.reason = (await missingFile(unit)) ?? otherwise;
}

/** How a service's own start has failed, by its `Result`. */
const startFailures: Readonly<Record<string, string>> = {
  'exit-code': 'its process exited with an error code',
  signal: 'its process was killed by a signal',
  'core-dump': 'its process dumped core',
  timeout: 'its TimeoutStartSec was exceeded',
  resources: 'a resource is unavailable, or another system error occurred',
  protocol: 'it did not do what its Type= requires',
  watchdog: 'its watchdog expired',
  'oom-kill': 'it was killed by the out-of-memory killer',
};

/** It begins as systemctl's message does, by which the diagnostics recognize that the unit's log has the real cause. */
export const jobFailure = ({ name, result }: Unit): string =>
  `Job for ${name} failed${result in startFailures ? ` because ${startFailures[result]}` : ''}`;

/** Reports why a unit is no longer running. Its log is irrelevant if it was stopped or killed from outside. */
export async function explainExit(op: Operation, unit: Unit): Promise<void> {
  const { name, active, result, mainStatus } = unit;
  if (result === 'success')
    op.reason = `${name} is ${active}: it was stopped outside the cluster, or exited with status 0`;
  else if (result === 'oom-kill') op.reason = `${name} was killed by the out-of-memory killer`;
  else if (result === 'signal' && mainStatus === 9) op.reason = `${name} was killed by signal 9 (SIGKILL)`;
  else {
    await showJournal(op, name, Math.floor(unit.startedAtMs / 1000) * 1000);
    if (result === 'exit-code') op.reason = `${name} exited with status ${mainStatus}`;
    else if (result === 'signal' || result === 'core-dump') op.reason = `${name} was killed by signal ${mainStatus}`;
    else op.reason = (await missingFile(unit)) ?? `${name} is ${active}${result === '' ? '' : ` (${result})`}`;
  }
}
