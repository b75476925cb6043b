/** What programs have printed reaches a caller who may read logs, and is never stored in the CIB. */
import { zstdCompressSync } from 'node:zlib';
import type { Resilience } from '@systole/api';
import { readingLog } from '@systole/services/steps/health';
import { referringToOutput } from '@systole/status/standby/check-output';
import { expect, test } from 'vitest';
import { decisionOf } from '../../../services/test/steps/volume-support.ts';
import { cluster, fence } from '../../../status/test/resilience-support.ts';
import { withCheckOutput } from '../../src/http/request/quoted-checks.ts';
import { fulfil } from '../../src/startup/procedure-requests.ts';
import { OneNode } from './one-node.ts';

const log = { resource: 'web', source: 'a check', lines: ['login made-up-value'], check: 'standby' };
const body = zstdCompressSync(JSON.stringify({ logs: [log] })).toString('base64');
const request = () => Promise.resolve({ ok: true, value: { parts: [{ node: 'n2', body }], missing: [] } } as const);

test("the logs of a failed procedure stay in its daemon's memory, for its command", async () => {
  const one = new OneNode();
  const reply = await fulfil({ ...one.backend, request }, { type: 'logs', resource: 'web', lines: 15 });
  const decision = decisionOf(readingLog('web'), cluster([fence]), { reply });
  expect(decision).toMatchObject({ isDone: true, memory: { readLog: { service: 'web' } } });
  expect(JSON.stringify(decision)).not.toContain('made-up-value');
  const { logs } = await one.client('root').getResourceLogs({ resource: 'web', procedure: true });
  expect(logs).toEqual([{ node: 'n2', ...log }]);
});

test('the output of a standby check is fetched from its node, but a node that hangs does not delay the status', async () => {
  const text = `the standby check of web fails on n2: ${referringToOutput('exit status 1', 'web')}`;
  const problem = { kind: 'command', resource: 'web', primitives: ['web'], node: 'n2', text, fix: '' } as const;
  const resilience: Resilience = {
    format: 'systole-resilience/1',
    state: 'resilient',
    summary: `Survives, but ${text}.`,
    losses: [],
    standbyProblems: [problem],
  };
  expect((await withCheckOutput({ request }, resilience, 60_000)).summary).toBe(
    'Survives, but the standby check of web fails on n2: exit status 1: "login made-up-value".',
  );
  const silent = await withCheckOutput({ request: () => new Promise(() => undefined) }, resilience, 1);
  expect(silent).toEqual(resilience);
});
