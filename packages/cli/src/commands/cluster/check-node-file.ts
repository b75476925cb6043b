/** Has the daemon check a settings file before it is installed, so that the shell never writes one that the daemon refuses. */
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';

const checkTimeoutMs = 60_000;

/**
 * @param previous The content that is replaced. If the daemon refuses that too, the change may be one step of a repair.
 * @throws SystoleError with the daemon's reasons, if it would refuse `content` as the file `path`.
 */
export function checkNodeFile(context: Context, path: string, content: string, previous?: string): void {
  const reasons = refusal(context, path, content);
  if (reasons === undefined) return;
  if (previous === undefined || refusal(context, path, previous) === undefined)
    throw new SystoleError('invalid', `${path} was not written, because the daemon would refuse it:\n${reasons}`);
  context.remark(`warning: the daemon still refuses ${path}:\n${reasons}`);
}

function refusal(context: Context, path: string, content: string): string | undefined {
  // In the same directory, because relative paths start there.
  const draft = `${path}.check`;
  writeFileSync(draft, content, { mode: 0o600 });
  try {
    const PATH = [dirname(process.argv[1] ?? '/'), process.env['PATH'] ?? '/usr/bin', '/usr/sbin'].join(':');
    const { status, stderr, error } = spawnSync('systoled', ['--config', draft, '--check'], {
      encoding: 'utf8',
      env: { ...process.env, PATH },
      timeout: checkTimeoutMs,
    });
    if (error !== undefined) {
      context.remark(`note: the settings were not checked, because systoled could not be run: ${error.message}`);
      return undefined;
    }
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
