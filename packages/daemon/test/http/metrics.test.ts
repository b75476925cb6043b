import { spawnSync } from 'node:child_process';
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

test('durations are served in seconds', async () => {
  const text = await exposition();
  const valueOf = (name: string): number => Number(new RegExp(`^${name}\\{peer="n2"\\} (.+)$`, 'm').exec(text)?.[1]);
  expect(valueOf('systole_peer_silence_limit_seconds')).toBeCloseTo(0.35, 1);
  expect(text).toContain('systole_host_events_total{event="turns"} 3');
  expect(text).toContain('systole_host_duration_seconds{measure="longestTurn"} 0.25');
});

const { unmet } = needs('promtool');

test('promtool finds no problem', skipIf(unmet), async () => {
  const input = await exposition();
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
  expect({ status, output: stdout + stderr }).toEqual({ status: 0, output: '' });
});
