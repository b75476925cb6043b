/** Whole nodes with watchdog fencing. No watchdog fires here, as in a virtual machine that is suspended. */
import { statelessOnlyAttribute } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { ScriptedCluster } from '../support/scripted-cluster.ts';

const fencing = 'property fencing-watchdog-timeout=3s';
const services = `
  primitive db ocf:test:Service op stop timeout=60s meta resource-stickiness=100
  primitive web ocf:test:Service meta allow-duplicates=true resource-stickiness=100
  location db-home db 50: n1
  location web-home web 50: n1`;

const started = (script = fencing, watchdogMs = 1000): ScriptedCluster =>
  new ScriptedCluster({ watchdogMs }).configure(`${script}\n${services}`);

const reports = (cluster: ScriptedCluster, node: string, event: string): readonly string[] =>
  cluster.effects.flatMap(({ node: from, effect }) =>
    from === node && effect.type === 'report' && effect.event === event ? [effect.text] : [],
  );

function withSlowStop(cluster: ScriptedCluster): ScriptedCluster {
  cluster.conduct = ({ action, subject }) => (action === 'stop' && subject === 'db' ? { durationMs: 4000 } : undefined);
  return cluster;
}

describe('a shutdown that costs quorum', () => {
  test.for([0, 500])('waits until the last node has stopped its services, %i ms after another shutdown', (gapMs) => {
    const cluster = withSlowStop(started(`${fencing} no-quorum-policy=freeze`));
    cluster.shutDown('n2').run(gapMs).shutDown('n3').run(3000);
    const [waiting = 'none'] = ['n2', 'n3'].filter(cluster.isUp);
    expect(cluster.node(waiting).controller.state.isLeaving).toBe(true);
    expect(cluster.node('n1').mayFeedWatchdog).toBe(true);
    expect(reports(cluster, waiting, 'quorum.ending')).toEqual([
      expect.stringContaining('waiting for db on n1 to stop'),
    ]);
    cluster.run(2000);
    expect(['n1', 'n2', 'n3'].filter(cluster.isUp)).toEqual(['n1']);
    expect([cluster.where('db'), cluster.where('web')]).toEqual([[], ['n1']]);
  });

  test('counts a node that is still shutting down as gone', () => {
    const cluster = started().configure('primitive proxy ocf:test:Service\nclone proxies proxy');
    const durations: Readonly<Record<string, number>> = { db: 4000, proxy: 300 };
    cluster.conduct = ({ action, subject }) => ({ durationMs: (action === 'stop' && durations[subject]) || 10 });
    cluster.shutDown('n2').shutDown('n3').run(3000);
    expect(['n1', 'n2', 'n3'].filter(cluster.isUp)).toHaveLength(3);
  });

  test('ends gracefully when shutdown-escalation expires', () => {
    const cluster = withSlowStop(started(`${fencing} shutdown-escalation=1s`));
    cluster.shutDown('n2').shutDown('n3').run(2000);
    const exits = cluster.effects.flatMap(({ effect }) => (effect.type === 'stop' ? [effect] : []));
    const graceful = { exitCode: 0, needsWatchdog: false };
    expect(exits).toMatchObject([graceful, graceful]);
  });

  test('stops nothing that would keep running without a watchdog', () => {
    const cluster = started('property fencing-enabled=false no-quorum-policy=freeze', 0);
    cluster.shutDown('n2').shutDown('n3').run(1500);
    expect([cluster.isUp('n3'), cluster.where('db')]).toEqual([false, ['n1']]);
  });
});

test('a shutdown that leaves quorum stops nothing', () => {
  const cluster = started().shutDown('n2').run(1000);
  expect([cluster.isUp('n2'), cluster.callsOf('stop')]).toEqual([false, []]);
});

describe('a node that returns after it was declared down', () => {
  const resets = (cluster: ScriptedCluster): readonly string[] =>
    cluster.effects.flatMap(({ node, effect }) => (effect.type === 'resetSelf' ? [node] : []));

  test('resets itself if it still runs a service, and the successor keeps running', () => {
    const cluster = started(`${fencing} no-quorum-policy=freeze`).isolate('n1').run(6000);
    const [, successor] = cluster.where('db');
    expect(cluster.where('db')).toHaveLength(2);
    cluster.isolate('n1', false).run(4000);
    expect([resets(cluster), cluster.where('db'), cluster.callsOf('stop', 'db')]).toEqual([['n1'], [successor], []]);
  });

  test('is not reset, or reported as reset, if it runs only stateless services', () => {
    const cluster = started().isolate('n1').run(6000).isolate('n1', false).run(2000);
    expect(resets(cluster)).toEqual([]);
    expect(reports(cluster, 'n2', 'node.fenced')).toEqual(['n1 was declared down after the watchdog fencing timeout']);
    expect(reports(cluster, 'n2', 'fencing.ok').join()).not.toContain('reboot');
  });

  function wronglyConfirmed(more = ''): ScriptedCluster {
    const cluster = started(`primitive power stonith:fence_test\nproperty no-quorum-policy=freeze\n${more}`, 0);
    cluster.fencesForReal = false;
    cluster.isolate('n1').run(6000);
    expect(cluster.where('db')).toHaveLength(2);
    return cluster;
  }

  test('without a watchdog, stops its copy, and the successor keeps running', () => {
    const cluster = wronglyConfirmed();
    const [, successor] = cluster.where('db');
    cluster.isolate('n1', false).run(3000);
    expect([resets(cluster), cluster.where('db')]).toEqual([[], [successor]]);
    expect(cluster.callsOf('stop', 'db').map(({ node }) => node)).toEqual(['n1']);
  });

  test('restarts its outdated copy if the service belongs there', () => {
    const cluster = wronglyConfirmed('location db-always db inf: n1').isolate('n1', false).run(3000);
    expect(cluster.where('db')).toEqual(['n1']);
    expect(cluster.callsOf('stop', 'db').map(({ node }) => node)).toContain('n1');
  });
});

describe('a node whose watchdog device is missing', () => {
  const withMissing = (): ScriptedCluster =>
    new ScriptedCluster({ watchdogMs: 1000, absent: ['n1'] })
      .boot('n1', { isWatchdogMissing: true })
      .run(2000)
      .configure(`${fencing}\n${services}`);

  test('runs only stateless services, and nobody relies on its watchdog', () => {
    const cluster = withMissing();
    expect([cluster.where('web'), cluster.where('db')]).toEqual([['n1'], ['n2']]);
    expect(reports(cluster.isolate('n1').run(6000), 'n2', 'node.fenced')).toEqual([]);
  });

  test('refuses other starts even if the DC orders them', () => {
    const cluster = withMissing().setAttribute('n1', statelessOnlyAttribute, 'overwritten');
    cluster.configure('location db-always db inf: n1');
    expect(cluster.callsOf('start', 'db').map(({ node }) => node)).not.toContain('n1');
    expect(reports(cluster, 'n2', 'operation.refused')[0]).toContain('its watchdog device is missing');
  });
});
