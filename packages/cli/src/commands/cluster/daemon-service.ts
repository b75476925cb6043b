/** Controls the daemon's systemd unit, and reports the daemon's own error if it does not start. */
import { existsSync } from 'node:fs';
import { printable, SystoleError } from '@systole/kernel';
import { type RunFailure, runFile, runFileSync } from '@systole/machine/system/run-file';
import { DEFAULT_CONFIG } from '../../shell/context.ts';
import { runCheck } from './check-node-file.ts';

const UNIT = 'systoled.service';
const JOURNAL_TIMEOUT_MS = 5000;
/** Enough for a list of configuration errors or a stack trace. */
const MAX_ERROR_LINES = 20;

const startAgain = 'Fix the cause, then run systole cluster start again. Full log: journalctl -u systoled';

export type ServiceAction = 'start' | 'restart' | 'enable' | 'disable';

/** @throws SystoleError `failed`. `file` is only used in the advice for machines without systemd. */
export async function controlDaemon(
  action: ServiceAction | 'stop',
  file = DEFAULT_CONFIG,
  remedy = startAgain,
): Promise<void> {
  const isStart = action === 'start' || action === 'restart';
  // Clears the start limit that earlier failures have reached. It fails harmlessly if the unit is not loaded.
  if (isStart) runFileSync('systemctl', ['reset-failed', UNIT], { stdio: 'ignore' });
  const since = Date.now();
  const failure = await runFile('systemctl', [action, UNIT]).then(
    () => undefined,
    (error: unknown) => error as RunFailure,
  );
  const { code: status = 0, stderr = '' } = failure ?? {};
  if (typeof status === 'string') {
    throw new SystoleError('failed', `systemd is not available; start the daemon manually: systoled --config ${file}`, {
      cause: failure,
    });
  }
  // The console outlives the daemon, to report that it is down. That is of no use on a machine that is being retired.
  if (status === 0 && action === 'disable' && runFileSync('systemctl', ['is-active', '--quiet', UNIT]).status !== 0)
    runFileSync('systemctl', ['stop', 'systole-console.service'], { stdio: 'ignore' });
  if (status === 0) return;
  const errors = isStart ? startErrors(since) : [];
  if (errors.length === 0)
    throw new SystoleError(
      'failed',
      `systemctl ${action} systoled: ${status === null ? 'interrupted' : stderr.trim()}`,
    );
  const advice = existsSync(DEFAULT_CONFIG)
    ? remedy
    : 'This node is not set up yet: run systole cluster init or systole cluster join first.';
  throw new SystoleError(
    'failed',
    ['the daemon failed to start:', ...errors.map((line) => `  ${line}`), advice].join('\n'),
  );
}

/** If the journal has nothing, for example because it is disabled, the configuration file may still explain the failure. */
function startErrors(since: number): readonly string[] {
  const logged = errorsIn(journalSince(since));
  if (logged.length > 0) return logged;
  const { status, stderr, error } = runCheck(DEFAULT_CONFIG);
  return error !== undefined || status === 0 ? [] : errorsIn(stderr);
}

/** The daemon's output since a Unix time in milliseconds. Empty if the journal cannot be read. */
function journalSince(since: number): string {
  const options = { timeout: JOURNAL_TIMEOUT_MS } as const;
  runFileSync('journalctl', ['--sync'], options);
  const query = ['--identifier=systoled', `--since=@${(since / 1000).toFixed(3)}`, '--output=cat', '--quiet'];
  return runFileSync('journalctl', query, options).stdout;
}

/** Extracts plain-text lines and logged errors. Each is listed once, although systemd retries the start. */
function errorsIn(journal: string): readonly string[] {
  const lines = journal.split('\n').flatMap((line) => {
    if (!line.startsWith('{')) return line.trim() === '' ? [] : [line.replace(/^systoled: /u, '')];
    const message = /"level":"(?:error|fatal)".*"msg":("(?:[^"\\]|\\.)*")/u.exec(line)?.[1];
    return message === undefined ? [] : [JSON.parse(message) as string];
  });
  return [...new Set(lines)].slice(0, MAX_ERROR_LINES).map((line) => printable(line));
}
