/** `shutdown-lock` on a running cluster: the resources of a gracefully shut down node wait for it to return. */
import { resourceRows } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { isUnguarded, nodeState } from '../../packages/crm/src/index.ts';
import { ScriptedCluster } from '../support/scripted-cluster.ts';
import { readClusterState } from '../support/engine.ts';

/** `web` runs on `node`, although it has no preference for it. */
function running(node: string, properties = ''): ScriptedCluster {
  return new ScriptedCluster()
    .configure(
      `property shutdown-lock=true ${properties}
       primitive power stonith:fence_test
       primitive web ocf:test:Service meta resource-stickiness=10 op monitor interval=2s
       location first web 100: ${node}`,
    )
    .configure('delete first');
}

describe.for(['n1', 'n2', 'n3'])('a resource on %s, which is shut down', (node) => {
  test('stays stopped, starts there when the node returns, and then fails over as usual', () => {
    const cluster = running(node).shutDown(node).run(10_000);
    expect([cluster.isUp(node), cluster.where('web')]).toEqual([false, []]);
    const rows = resourceRows(readClusterState(cluster.cib, 0));
    expect(rows.find(({ id }) => id === 'web')).toMatchObject({ role: 'Stopped', nodes: [], flags: ['locked'] });
    const state = nodeState(cluster.cib, node);
    expect(state !== undefined && isUnguarded(state)).toBe(false);
    expect(cluster.boot(node).run(5000).where('web')).toEqual([node]);
    expect(cluster.callsOf('start', 'web').map((call) => call.node)).toEqual([node, node]);
    expect(cluster.configure(`location away web -inf: ${node}`).where('web')).toHaveLength(1);
    expect(cluster.callsOf('reboot')).toEqual([]);
  });
});

describe('a shutdown lock', () => {
  test('expires after shutdown-lock-limit, and is gone when the node returns', () => {
    const cluster = running('n3', 'shutdown-lock-limit=10s').shutDown('n3').run(8000);
    expect(cluster.where('web')).toEqual([]);
    const [elsewhere] = cluster.run(5000).where('web');
    expect(elsewhere).toMatch(/^n[12]$/);
    expect(cluster.boot('n3').run(5000).where('web')).toEqual([elsewhere]);
    expect(JSON.stringify(cluster.cib.status)).not.toContain('shutdownLock');
  });

  test('is released by a refresh of the resource', () => {
    const cluster = running('n3').shutDown('n3').run(3000);
    cluster.ask({ type: 'cleanUp', resource: 'web', node: 'n3', isWhole: true });
    expect(cluster.run(1000).where('web')).toHaveLength(1);
  });

  test('is released by disabling the option', () => {
    const cluster = running('n3').shutDown('n3').run(3000);
    expect(cluster.configure('property shutdown-lock=false').where('web')).toHaveLength(1);
  });

  test('survives the loss of the DC', () => {
    const cluster = new ScriptedCluster({ size: 5 }).configure(
      'property shutdown-lock=true\nprimitive power stonith:fence_test\nprimitive web ocf:test:Service\nlocation l web 100: n5',
    );
    cluster.shutDown('n5').run(3000);
    const dc = cluster.effects.findLast(({ effect }) => effect.type === 'schedule')?.node ?? '';
    expect(cluster.powerOff(dc).run(5000).where('web')).toEqual([]);
    expect(cluster.callsOf('reboot').map(({ subject }) => subject)).toEqual([dc]);
  });

  test('does not hold a resource whose stop fails', () => {
    const cluster = running('n3');
    cluster.conduct = ({ action, subject, node }) =>
      `${action} ${subject} ${node}` === 'stop web n3' ? { code: 1 } : undefined;
    expect(cluster.shutDown('n3').run(8000).where('web')).toEqual([expect.stringMatching(/^n[12]$/)]);
  });

  test.for(['true', 'false'])('does not apply to a node that crashes, with fencing-enabled=%s', (isEnabled) => {
    const cluster = running('n3', `fencing-enabled=${isEnabled}`).powerOff('n3').run(10_000);
    expect(cluster.where('web')).toHaveLength(1);
  });

  test('also works without fencing', () => {
    const cluster = running('n3', 'fencing-enabled=false').shutDown('n3').run(10_000);
    expect(cluster.where('web')).toEqual([]);
    expect(cluster.boot('n3').run(5000).where('web')).toEqual(['n3']);
  });
});
