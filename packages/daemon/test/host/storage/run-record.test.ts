import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type BootFacts, RunRecord } from '../../../src/host/storage/run-record.ts';

let state: string;
beforeEach(() => void (state = mkdtempSync(join(tmpdir(), 'systole-run-'))));
afterEach(() => rmSync(state, { recursive: true }));

async function started(boot: string, more: Partial<BootFacts> = {}): Promise<RunRecord> {
  const facts = { boot, hasBooted: false, lastAlive: 1000, isWatchdogReset: false, ...more };
  const record = await RunRecord.open(state, facts, (error) => expect.unreachable(String(error)));
  record.begin();
  return record;
}

test('a graceful reboot is not reported, even after a reset was averted', async () => {
  const record = await started('a');
  record.expectReset('no quorum');
  record.expectReset(undefined);
  await record.end();
  const next = await started('b');
  expect(next.found).toBeUndefined();
  await next.end();
});

test('the cause of a reset is kept across restarts of the daemon, until it is dismissed', async () => {
  const record = await started('a');
  record.expectReset('no quorum');
  await record.end();
  const afterBoot = await started('b');
  expect(afterBoot.found).toEqual({ at: 1000, cause: 'no quorum' });
  await afterBoot.end();
  const restarted = await started('b');
  expect([restarted.found, restarted.uncleanReboot]).toEqual([undefined, afterBoot.found]);
  restarted.dismiss();
  await restarted.end();
  const last = await started('b');
  expect(last.uncleanReboot).toBeUndefined();
  await last.end();
});

test.each([
  ['a crash of the daemon', 'a', false, undefined],
  ['a power failure', 'b', false, { at: 1000 }],
  ['a hang', 'b', true, { at: 1000, cause: 'its watchdog reset it, because the daemon or the machine hung' }],
])('a run that ended with %s', async (_, boot, isWatchdogReset, found) => {
  writeFileSync(join(state, 'last-run.json'), JSON.stringify({ boot: 'a', isRunning: true }));
  const record = await started(boot, { isWatchdogReset });
  expect(record.found).toEqual(found);
  await record.end();
});

test.for([
  ['the machine goes down', 'b', undefined, true],
  ['only the daemon restarts', 'a', undefined, false],
  ['the machine has to reset itself', 'b', 'overdue', false],
] as const)('whether a watchdog has passed its test if %s', async ([, boot, laterCause, expected]) => {
  const record = await started('a');
  record.expectReset('a test', true);
  if (laterCause !== undefined) record.expectReset(laterCause);
  await record.written;
  const next = await started(boot);
  expect(next.hasPassedWatchdogTest).toBe(expected);
  await next.written;
});
