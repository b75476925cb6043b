import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { controlDaemon } from '../../../src/commands/cluster/daemon-service.ts';

/** Installs a systemctl that always fails, and a journal with these lines. Returns the file of systemctl's calls. */
function failingSystemd(journal: readonly string[], check = 'exit 0'): string {
  const directory = mkdtempSync(join(tmpdir(), 'systole-service-'));
  const calls = join(directory, 'calls');
  const install = (name: string, script: string): void =>
    writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  writeFileSync(join(directory, 'journal'), journal.join('\n'));
  install('systemctl', `echo "$1" >>${calls}; echo 'Job failed' >&2; exit 1`);
  install('journalctl', `cat ${directory}/journal`);
  install('systoled', check);
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  return calls;
}

test("a start clears the start limit, and reports each of the daemon's errors once", async () => {
  const attempt = [
    JSON.stringify({ level: 'info', msg: 'starting' }),
    JSON.stringify({ level: 'error', msg: 'link "0" is down' }),
    'systoled: quorum must be object',
  ];
  const calls = failingSystemd([...attempt, ...attempt]);
  await expect(controlDaemon('start')).rejects.toThrow(
    /failed to start:\n {2}link "0" is down\n {2}quorum must be object\n\S/,
  );
  expect(readFileSync(calls, 'utf8')).toBe('reset-failed\nstart\n');
});

test("systemd's error is reported if the daemon printed none", async () => {
  failingSystemd([]);
  await expect(controlDaemon('restart')).rejects.toThrow('systemctl restart systoled: Job failed');
});

test('without a journal, the configuration file is checked', async () => {
  failingSystemd([], "echo 'systoled: timing must be object' >&2; exit 1");
  await expect(controlDaemon('start')).rejects.toThrow(/failed to start:\n {2}timing must be object/);
});
