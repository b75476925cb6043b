/** What a running cluster does for a resource whose operations are not configured. */
import { describe, expect, test } from 'vitest';
import { ScriptedCluster } from '../support/scripted-cluster.ts';

const fencing = 'primitive power stonith:fence_test';

describe('a resource without a monitor', () => {
  const failingMonitor = (definition: string): ScriptedCluster => {
    const cluster = new ScriptedCluster().configure(`${fencing}\n${definition}`);
    cluster.conduct = ({ action }) => (action === 'monitor' ? { code: 7 } : undefined);
    return cluster.run(10_000);
  };

  test('is recovered when it dies', () => {
    expect(failingMonitor('primitive web ocf:test:Service').callsOf('start').length).toBeGreaterThan(1);
  });

  test('is left alone if its monitor is disabled', () => {
    const cluster = failingMonitor('primitive web ocf:test:Service op monitor interval=10s enabled=false');

    expect(cluster.callsOf('start')).toHaveLength(1);
  });

  test('for the Promoted role gets one, with the timeout of the other role', () => {
    const cluster = new ScriptedCluster().configure(
      `${fencing}\nprimitive db ocf:test:Service op monitor interval=10s timeout=45s\nclone dbs db meta promotable=true\nlocation first dbs role=Promoted 100: n1`,
    );
    const monitors = cluster
      .run(1000)
      .calls.filter(({ kind, action, node }) => kind === 'agent' && action === 'monitor' && node === 'n1');

    expect(monitors.at(-1)).toMatchObject({ timeoutMs: 45_000, values: { OCF_RESKEY_CRM_meta_role: 'Promoted' } });
  });
});

describe('an operation without a timeout', () => {
  /** The timeouts of the first start, monitor and stop, in seconds. */
  function timeouts(definition: string) {
    const cluster = new ScriptedCluster();
    cluster.moreActions =
      '<action name="start" timeout="90s"/><action name="stop" timeout="2m"/><action name="monitor" timeout="5s"/>';
    cluster.configure(`${fencing}\n${definition}`).configure('property stop-all-resources=true');
    const first = (name: string) => cluster.callsOf(name).find(({ subject }) => subject === 'web');
    return ['start', 'monitor', 'stop'].map((name) => (first(name)?.timeoutMs ?? 0) / 1000);
  }

  test('gets the one that the agent recommends, from the first start on, and at least 20 s', () => {
    expect(timeouts('primitive web ocf:test:Service')).toEqual([90, 20, 120]);
  });

  test('gets that of op_defaults, if there is one', () => {
    expect(timeouts('op_defaults timeout=30s\nprimitive web ocf:test:Service op start timeout=10s')).toEqual([
      10, 30, 30,
    ]);
  });

  test('keeps the default for a stop in a cluster with tickets, whose takeover delay relies on it', () => {
    const ticketed = 'primitive other ocf:test:Service\nrsc_ticket needed T: other';

    expect(timeouts(`primitive web ocf:test:Service\n${ticketed}`)).toEqual([90, 20, 20]);
  });
});
