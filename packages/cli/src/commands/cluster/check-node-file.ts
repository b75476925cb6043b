/**
 * Validates a configuration file with `systoled --check` before it is installed, so that the shell never writes one
 * that the daemon rejects.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { SystoleError } from '@systole/kernel';
import { type Ran, runFileSync } from '@systole/machine/system/run-file';
import type { Context } from '../../shell/context.ts';

const checkTimeoutMs = 60_000;

/**
 * @param previous The content being replaced. If that is invalid too, the change may be one step of a repair and only
 * causes a warning.
 * @throws SystoleError with the daemon's errors if it would reject `content` at `path`.
 */
export function checkNodeFile(context: Context, path: string, content: string, previous?: string): void {
  const reasons = refusal(context, path, content);
  if (reasons === undefined) return;
  if (previous === undefined || refusal(context, path, previous) === undefined)
    throw new SystoleError('invalid', `${path} was not written, because the daemon would reject it:\n${reasons}`);
  context.remark(`warning: the daemon still rejects ${path}:\n${reasons}`);
}

function refusal(context: Context, path: string, content: string): string | undefined {
  // Use the same directory, because relative paths in the file are resolved from there.
  const draft = `${path}.check`;
  writeFileSync(draft, content, { mode: 0o600 });
  try {
    const { status, stderr, error } = runCheck(draft);
    if (error !== undefined) {
      context.remark(`note: the settings were not checked, because systoled could not be run: ${error.message}`);
      return undefined;
    }
    if (status === null) throw new SystoleError('failed', `${path} was not written, because its check was interrupted`);
    return status === 0
      ? undefined
      : stderr
          .trim()
          .replace(/^systoled: /, '')
          .replaceAll(draft, path);
  } finally {
    rmSync(draft, { force: true });
  }
}

export function runCheck(path: string): Ran {
  const PATH = [dirname(process.argv[1] ?? '/'), process.env['PATH'] ?? '/usr/bin', '/usr/sbin'].join(':');
  const options = { env: { ...process.env, PATH }, timeout: checkTimeoutMs } as const;
  return runFileSync('systoled', ['--config', path, '--check'], options);
}
