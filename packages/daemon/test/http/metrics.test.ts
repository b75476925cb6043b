import { spawnSync } from 'node:child_process';
import { selectMetrics } from '@systole/api';
import { instant } from '@systole/kernel';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { ownMetrics } from '../../src/http/metrics.ts';
import { VirtualNodes } from '../../../node/test/virtual-nodes.ts';

async function exposition(): Promise<string> {
  const nodes = new VirtualNodes(['n1', 'n2']);
  nodes.run(5000);
  return await ownMetrics({
    disk: { health: undefined, flushMs: 1 },
    unresolvedNames: () => 0,
    node: nodes.node('n1'),
    now: () => instant(6000),
    counters: () => ({ turns: 3, longestTurnMs: 250 }),
  }).metrics();
}

test('a deprecated metric is served alongside its replacement unless that is disabled', async () => {
  const text = await exposition();
  const valueOf = (name: string): number => Number(new RegExp(`^${name}\\{peer="n2"\\} (.+)$`, 'm').exec(text)?.[1]);
  expect(valueOf('systole_peer_silence_limit_milliseconds')).toBeGreaterThan(0);
  expect(valueOf('systole_peer_silence_limit_seconds')).toBe(valueOf('systole_peer_silence_limit_milliseconds') / 1000);
  expect(text).toContain('systole_host_events_total{event="turns"} 3');
  expect(text).toContain('systole_host_duration_seconds{measure="longestTurn"} 0.25');
  expect(selectMetrics(text, undefined)).toBe(text);
  expect(selectMetrics(text, 'false')).not.toMatch(/deprecated|_milliseconds/);
});

const { unmet } = needs('promtool');

test('without the deprecated metrics, promtool finds no problem', skipIf(unmet), async () => {
  const input = selectMetrics(await exposition(), 'false');
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});
