import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { emptyCib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { expect, onTestFinished, test, vi } from 'vitest';
import { service } from '../../../src/commands/cluster/cluster.ts';
import type { Context } from '../../../src/shell/context.ts';

/** Installs a systemctl whose restart lasts until `finish` is called. */
function slowSystemd() {
  const directory = mkdtempSync(join(tmpdir(), 'systole-restart-'));
  const script = `cd ${directory}; touch "$1"; until [ "$1" != restart ] || [ -e finished ]; do sleep 0.02; done`;
  writeFileSync(join(directory, 'systemctl'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  return {
    hasBegun: () => existsSync(join(directory, 'restart')),
    finish: () => writeFileSync(join(directory, 'finished'), ''),
  };
}

const forcedRestart = (client: object): Promise<void> =>
  service({ options: { isForced: true }, client, answer: () => undefined } as unknown as Context, 'restart');

test('a forced restart fails if the daemon kills a program as it shuts down', async () => {
  const systemd = slowSystemd();
  const restart = forcedRestart({
    cib: () => Promise.resolve(emptyCib),
    status: () => Promise.resolve({ resources: [{ id: 'db', nodes: ['n1'], failed: false }] }),
    async *eventStream() {
      await vi.waitUntil(systemd.hasBegun, 30_000);
      yield { event: 'resource.killed', at: 1, fields: { resource: 'db', node: 'n1', exitReason: 'too slow' } };
      systemd.finish();
    },
  });
  await expect(restart).rejects.toThrow(/may have lost data: db on n1: too slow\nThe daemon was restarted/);
});

test('a daemon that does not respond is restarted', async () => {
  const systemd = slowSystemd();
  systemd.finish();
  const unavailable = () => Promise.reject(new SystoleError('unavailable', 'the daemon is not running'));
  await forcedRestart({ cib: unavailable, status: unavailable });
  expect(systemd.hasBegun()).toBe(true);
});
