import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';

const engine = `#!/bin/sh
case $* in
ps*) printf 'a\\nb\\n' ;;
inspect*) printf 'a running 0 no web False shop /srv\\t{}\\nb exited 1 no worker False shop /srv\\t{}\\n' ;;
'logs --timestamps --tail 2 a') echo '2026-01-01T10:00:01Z listening'; echo '2026-01-01T10:00:03Z no worker' >&2 ;;
'logs --timestamps --tail 2 b') echo '2026-01-01T10:00:02Z out of memory' >&2 ;;
esac
`;

test("the logs of a Compose project's containers are merged by time", () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-compose-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'docker'), engine, { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env['PATH']}`, OCF_RESKEY_directory: directory, SYSTOLE_LOG_LINES: '2' };
  const agent = join(import.meta.dirname, '../agents/compose/compose');
  expect(execFileSync(agent, ['logs'], { env, encoding: 'utf8' }).trimEnd().split('\n')).toEqual([
    '2026-01-01T10:00:01Z web: listening',
    '2026-01-01T10:00:02Z worker: out of memory',
    '2026-01-01T10:00:03Z web: no worker',
  ]);
});
