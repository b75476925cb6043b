/** Fencing with a device that switches off and on in two steps, on a running cluster. */
import { expect, test } from 'vitest';
import { nodeState } from '../../packages/crm/src/index.ts';
import { ScriptedCluster } from '../support/scripted-cluster.ts';

const power = 'primitive power stonith:fence_test params method=onoff pcmk_cuts_power=true';

const runningOn = (node: string): ScriptedCluster =>
  new ScriptedCluster().configure(`${power}\nprimitive web ocf:test:Service\nlocation home web 100: ${node}`);

test('a service is recovered while its machine is still being powered on', () => {
  const cluster = runningOn('n3');
  cluster.conduct = ({ action }) => (action === 'on' ? { durationMs: 20_000 } : undefined);
  cluster.powerOff('n3').run(2500);
  expect(cluster.where('web')).toHaveLength(1);
  expect([cluster.callsOf('off').length, cluster.callsOf('reboot').length]).toEqual([1, 0]);
  expect(cluster.callsOf('on')[0]?.subject).toBe('n3');
});

test('a DC that has itself fenced is not fenced again, although that costs the cluster its quorum', () => {
  const probe = new ScriptedCluster();
  const dc = probe.effects.findLast(({ effect }) => effect.type === 'schedule')?.node ?? '';
  const [absent = '', last = ''] = ['n1', 'n2', 'n3'].filter((node) => node !== dc);
  const cluster = runningOn(dc).shutDown(absent).run(3000);
  cluster.conduct = ({ action, subject }) => (action === 'stop' && subject === 'web' ? { code: 1 } : undefined);
  cluster.configure(`location away web -inf: ${dc}`).run(3000);
  expect(cluster.callsOf('off')).toMatchObject([{ node: last, subject: dc }]);
  expect(nodeState(cluster.cib, dc)).toMatchObject({ expected: 'down', history: [] });

  cluster.conduct = () => undefined;
  expect(cluster.boot(absent).run(40_000).where('web')).toHaveLength(1);
  expect(cluster.callsOf('off')).toHaveLength(1);
});
