import { operationDigest } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import type { LrmInput } from '../src/index.ts';
import { dummy, endedOf, execute, VirtualHost, dummyDescription } from './virtual-host.ts';

const types = (effects: readonly { readonly type: string }[]): readonly string[] => effects.map(({ type }) => type);

/** A host on which `web` runs and is monitored every 10 s. */
function withRunningService(): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start'));
  host.finish('web', 0);
  host.give(execute('monitor', { intervalMs: 10_000 }));
  host.finish('web', 0);
  return host;
}

describe('probes', () => {
  test('are limited in concurrency, and do not delay other operations', () => {
    const host = new VirtualHost(undefined, 2);
    for (const resource of ['a', 'b', 'c', 'd']) host.give(execute('monitor', { resource, expectedExitCode: 7 }));
    expect(host.agents).toEqual(['a monitor', 'b monitor']);
    host.give(execute('start', { resource: 'e' }));
    expect(host.agents).toEqual(['a monitor', 'b monitor', 'e start']);

    expect(endedOf(host.finish('a', 7))).toMatchObject([{ resource: 'a', hasSucceeded: true }]);
    expect(host.agents).toEqual(['b monitor', 'e start', 'c monitor']);
    host.finish('c', 7);
    host.finish('b', 7);
    host.finish('d', 7);
    host.finish('e', 0);
    expect(host.lrm.isIdle()).toBe(true);
  });

  test('free their slot when cancelled', () => {
    const host = new VirtualHost(undefined, 1);
    for (const resource of ['a', 'b', 'c']) host.give(execute('monitor', { resource, expectedExitCode: 7 }));
    host.give({ type: 'cancel', resource: 'b', operation: 'monitor', intervalMs: 0 });
    host.finish('a', 7);
    expect(host.agents).toEqual(['c monitor']);
  });
});

describe('an operation', () => {
  test('is reported as pending, executed, and reported with both its results', () => {
    const host = new VirtualHost();
    const asked = host.give(execute('start', { operationId: 'op_x', parameters: { ip: '10.0.0.1' } }));

    expect(asked.find((effect) => effect.type === 'operationPending')).toMatchObject({
      operationId: 'op_x',
      record: { id: 'web_last_0', status: -1, exitCode: 193, callId: -1, key: 'web_start_0' },
    });
    expect(host.processOf('web')).toMatchObject({
      argv: ['/usr/lib/ocf/resource.d/test/Dummy', 'start'],
      timeoutMs: 20_000,
    });
    expect(host.processOf('web').environment).toMatchObject({
      OCF_RESKEY_ip: '10.0.0.1',
      OCF_RESOURCE_INSTANCE: 'web',
    });

    const [ended] = endedOf(host.finish('web', 0));
    expect(ended).toMatchObject({
      operationId: 'op_x',
      hasSucceeded: true,
      record: {
        id: 'web_last_0',
        status: 0,
        exitCode: 0,
        callId: 1,
        transitionMagic: '0:0;1:2:0:te',
        digest: operationDigest({ ip: '10.0.0.1' }),
        onNode: 'alpha',
      },
    });
    expect(host.lrm.isIdle()).toBe(true);
  });

  test("that fails leaves a failure record next to the latest record, with the agent's exit reason", () => {
    const host = new VirtualHost();
    host.give(execute('start'));
    const [ended] = endedOf(host.finish('web', 5, { stderr: 'ocf-exit-reason:no such thing\n' }));
    expect(ended).toMatchObject({
      hasSucceeded: false,
      output: 'ocf-exit-reason:no such thing\n',
      record: { id: 'web_last_0', exitCode: 5, exitReason: 'no such thing' },
      alsoChanged: [{ id: 'web_last_failure_0', exitCode: 5 }],
    });
  });

  test('that times out has a generic error', () => {
    const host = new VirtualHost();
    host.give(execute('start', { timeoutMs: 1500 }));
    const [ended] = endedOf(host.finish('web', { type: 'timedOut' }));
    expect(ended?.record).toMatchObject({ status: 2, exitCode: 1, transitionMagic: '2:1;1:2:0:te' });
  });

  test('of a missing agent fails immediately as not installed, without running a process', () => {
    const host = new VirtualHost(() => false);
    const [ended] = endedOf(host.give(execute('monitor', { expectedExitCode: 7 })));
    expect(ended?.record).toMatchObject({ status: 7, exitCode: 5 });
    expect(host.running.size).toBe(0);
  });

  test('that stops a resource that no agent can have started succeeds', () => {
    const host = new VirtualHost(() => false);
    const [start] = endedOf(host.give(execute('start')));
    expect(start?.record).toMatchObject({ status: 7, exitCode: 5 });
    const [stop] = endedOf(host.give(execute('stop')));
    expect(stop?.record).toMatchObject({ status: 0, exitCode: 0 });
  });

  test('whose script has no shebang line is run by the shell', () => {
    const host = new VirtualHost();
    host.give(execute('start'));
    host.finish('web', { type: 'notStarted', code: 'ENOEXEC', message: 'spawn ENOEXEC' });
    expect(host.processOf('web').argv).toEqual(['/bin/sh', '/usr/lib/ocf/resource.d/test/Dummy', 'start']);
    expect(endedOf(host.finish('web', 0))[0]?.record.exitCode).toBe(0);
  });

  test('requested twice with the same id runs once', () => {
    const host = new VirtualHost();
    host.give(execute('start', { operationId: 'same' }));
    const again = host.give(execute('start', { operationId: 'same' }));
    expect(types(again)).toEqual(['rejected']);
    expect(host.agents).toEqual(['web start']);
  });

  test('of type notify always succeeds and is not recorded in the history', () => {
    const host = new VirtualHost();
    host.give(execute('notify', { meta: { notify_type: 'pre', notify_operation: 'start' } }));
    const [ended] = endedOf(host.finish('web', 3));
    expect(ended).toMatchObject({ hasSucceeded: true, record: { id: 'web_pre_notify_start_0', exitCode: 0 } });
    expect(host.lrm.history()).toEqual([]);
  });

  test('is rejected if a hundred are already queued for the resource', () => {
    const host = new VirtualHost();
    for (let count = 0; count <= 100; count += 1) host.give(execute('start'));
    const [refused] = endedOf(host.give(execute('start')));
    expect(refused?.record).toMatchObject({ status: 4, exitReason: '100 operations are already queued for web' });
  });
});

describe('the order of operations', () => {
  test('operations of one resource run one at a time, in request order', () => {
    const host = new VirtualHost();
    host.give(execute('start'), execute('monitor'), execute('promote'));
    expect(host.agents).toEqual(['web start']);
    host.finish('web', 0);
    expect(host.agents).toEqual(['web monitor']);
    host.finish('web', 0);
    expect(host.agents).toEqual(['web promote']);
  });

  test('different resources do not wait for each other', () => {
    const host = new VirtualHost();
    host.give(execute('start'), execute('start', { resource: 'db' }));
    expect(host.agents).toEqual(['web start', 'db start']);
  });

  test('a start delay also delays later operations', () => {
    const host = new VirtualHost();
    host.give(execute('start', { startDelayMs: 3000 }), execute('monitor'));
    expect(host.agents).toEqual([]);
    host.expire('lrm/delay/web');
    expect(host.agents).toEqual(['web start']);
    host.finish('web', 0);
    expect(host.agents).toEqual(['web monitor']);
  });

  test('an operation in its start delay can be cancelled and never runs', () => {
    const host = new VirtualHost();
    host.give(execute('start', { startDelayMs: 3000 }));
    const effects = host.give({ type: 'cancel', resource: 'web', operation: 'start', intervalMs: 0 });
    expect(endedOf(effects)[0]).toMatchObject({ record: { status: 1, exitCode: 0 }, removed: ['web_last_0'] });
    expect(host.timers.size).toBe(0);
    expect(host.lrm.history()).toEqual([]);
  });

  test('a cancelled monitor keeps its failure record, which shows that it no longer runs', () => {
    const host = new VirtualHost();
    host.give(execute('monitor', { intervalMs: 10_000 }));
    host.finish('web', 7);
    const cancel = { type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 } as const;
    const marked = { id: 'web_last_failure_0', exitCode: 7, other: { 'is-cancelled': 'true' } };
    expect(endedOf(host.give({ ...cancel, operationId: 'op_x' }))).toMatchObject([
      { operationId: 'op_x', record: { status: 1 }, hasSucceeded: true, alsoChanged: [marked] },
    ]);
    expect(host.lrm.history()[0]?.operations).toMatchObject([marked]);
    expect(host.timers.size).toBe(0);
  });

  test('a queued start is refused if it is no longer permitted', () => {
    const host = new VirtualHost();
    host.give(execute('monitor', { resource: 'web' }), execute('start', { resource: 'web' }));
    host.refusal = 'quorum is lost here';
    const ended = endedOf(host.finish('web', 7));

    expect(host.agents).toEqual([]);
    expect(ended.at(-1)).toMatchObject({ record: { operation: 'start', status: 1 }, hasSucceeded: false });
    expect(host.lrm.history()[0]?.operations.some(({ operation }) => operation === 'start')).toBe(false);
  });

  test('a refused start publishes no record that would make the resource look active', () => {
    const host = new VirtualHost();
    host.refusal = 'another host has the address';
    const ended = endedOf(host.give(execute('start', { resource: 'web' })));
    expect(ended).toMatchObject([{ record: { operation: 'start', status: 1 }, alsoChanged: [] }]);
  });

  test('a one-time operation cannot be cancelled once it has started', () => {
    const host = new VirtualHost();
    host.give(execute('start'));
    const effects = host.give({ type: 'cancel', resource: 'web', operation: 'start', intervalMs: 0 });
    expect(effects).toMatchObject([{ type: 'operationCancelled', wasKnown: false }]);
    expect(host.killed).toEqual([]);
  });
});

describe('a recurring operation', () => {
  test('runs again one interval after its last run finished', () => {
    const host = withRunningService();
    expect(host.timers.get('lrm/interval/web/monitor_10000')).toBe(10_000);
    host.expire('lrm/interval/web/monitor_10000');
    expect(host.agents).toEqual(['web monitor']);
    expect(host.timers.size).toBe(0);
    host.finish('web', 0);
    expect(host.timers.size).toBe(1);
  });

  test('reports its first result and then only changes', () => {
    const host = withRunningService();
    expect(endedOf(host.effects).filter(({ isRecurring }) => isRecurring)).toHaveLength(1);
    host.expire('lrm/interval/web/monitor_10000');
    expect(endedOf(host.finish('web', 0))).toHaveLength(0);
    host.expire('lrm/interval/web/monitor_10000');
    expect(endedOf(host.finish('web', 7))).toMatchObject([
      {
        hasSucceeded: false,
        record: { id: 'web_last_failure_0', operation: 'monitor', exitCode: 7, intervalMs: 10_000 },
      },
    ]);
    host.expire('lrm/interval/web/monitor_10000');
    expect(endedOf(host.finish('web', 7))).toHaveLength(0);
  });

  test('that fails keeps its success record, so that it still counts as scheduled', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    const ids = host.lrm.history()[0]?.operations.map(({ id, exitCode }) => `${id} ${exitCode}`);
    expect(ids).toEqual(['web_last_0 0', 'web_monitor_10000 0', 'web_last_failure_0 7']);
  });

  test('that is requested again and succeeds clears an old failure that was never recovered', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 0);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'again', transitionKey: '3:9:0:te' }));
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'again', removed: ['web_last_failure_0'] }]);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toEqual(['web_last_0', 'web_monitor_10000']);
  });

  test('that is requested again after a recovery keeps the failure visible', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('start'));
    host.finish('web', 0);
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'again', transitionKey: '3:9:0:te' }));
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'again', removed: [] }]);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
  });

  test('that is requested again is not duplicated, runs immediately and reports again', () => {
    const host = withRunningService();
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'second' }));
    expect(host.agents).toEqual(['web monitor']);
    expect(host.timers.size).toBe(0);
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'second' }]);
    host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 });
    expect(host.timers.size).toBe(0);
  });

  test('that is requested again while running is killed only if its parameters changed', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.give(execute('monitor', { intervalMs: 10_000 }));
    expect(host.killed).toEqual([]);
    host.give(execute('monitor', { intervalMs: 10_000, parameters: { depth: '1' }, resourceParameters: {} }));
    expect(host.killed).toHaveLength(1);
    host.finish('web', { type: 'signalled', signal: 'SIGKILL' });
    expect(host.processOf('web').environment).toMatchObject({ OCF_RESKEY_depth: '1' });
  });

  test('that is idle is cancelled without leaving a record', () => {
    const host = withRunningService();
    const effects = host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 });
    expect(effects.find((effect) => effect.type === 'operationCancelled')).toMatchObject({
      wasKnown: true,
      removed: ['web_monitor_10000'],
    });
    expect(host.timers.size).toBe(0);
  });

  test('that is running is killed by a stop, which waits only for the process to exit', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    const monitor = host.processOf('web').id;
    const effects = host.give(execute('stop'));
    expect(host.killed).toEqual([monitor]);
    expect(effects.find((effect) => effect.type === 'operationCancelled')).toMatchObject({
      removed: ['web_monitor_10000'],
    });
    expect(host.agents).toEqual(['web monitor']);
    const after = host.finish('web', { type: 'signalled', signal: 'SIGKILL' });
    expect(endedOf(after)).toEqual([]);
    expect(host.agents).toEqual(['web stop']);
    host.finish('web', 0);
    expect(host.timers.size).toBe(0);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toEqual(['web_last_0']);
  });

  test('with an unknown interval cannot be cancelled', () => {
    const host = withRunningService();
    expect(host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 2000 }).at(-1)).toMatchObject(
      {
        type: 'operationCancelled',
        wasKnown: false,
      },
    );
    expect(host.timers.size).toBe(1);
  });

  test('includes its timeout in its digest', () => {
    const host = withRunningService();
    const record = host.lrm.history()[0]?.operations.find(({ id }) => id === 'web_monitor_10000');
    expect(record?.digest).toBe(operationDigest({}, { timeoutMs: 20_000 }));
  });
});

describe('digests', () => {
  test('separate reloadable parameters and exclude secrets', () => {
    const host = new VirtualHost();
    host.give(execute('start', { parameters: { slow: '1', fast: '2', pin: '3' } }));
    const record = endedOf(host.finish('web', 0))[0]?.record;
    expect(record).toMatchObject({
      digest: operationDigest({ slow: '1', fast: '2', pin: '3' }),
      restartDigest: operationDigest({ slow: '1', pin: '3' }),
      forceRestart: ' slow pin ',
      secureDigest: operationDigest({ slow: '1', fast: '2' }),
      secureParameters: ' pin ',
    });
  });

  test('an OCF 1.0 agent is reloaded with the action that it supports', () => {
    const calls = [dummyDescription, dummyDescription.replace('1.1', '1.0').replace('reload-agent', 'reload')].map(
      (description) => {
        const host = new VirtualHost();
        host.description = description;
        host.give(execute('start', { parameters: { fast: '1' } }));
        host.finish('web', 0);
        host.give(execute('reload-agent', { parameters: { fast: '2' } }));
        return host.processOf('web').argv.at(-1);
      },
    );
    expect(calls).toEqual(['reload-agent', 'reload']);
  });

  test('a reload waits for the metadata of an updated agent, and is marked in its record', () => {
    const host = new VirtualHost();
    host.give(execute('start', { parameters: { fast: '1' } }));
    host.finish('web', 0);
    Object.assign(host, { agentVersion: '2', describes: false });
    host.give(execute('reload-agent', { parameters: { fast: '2' } }));
    expect([...host.running.keys()]).toEqual(['lrm/describe/ocf:test:Dummy']);

    const stdout = dummyDescription.replace('1.1', '1.0').replace('reload-agent', 'reload');
    host.end('lrm/describe/ocf:test:Dummy', 0, { stdout });
    expect(host.processOf('web').argv.at(-1)).toBe('reload');
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ record: { other: { 'is-reload': 'true' } } }]);
  });

  test("a refresh reads an updated agent's metadata", () => {
    const host = new VirtualHost();
    host.give(execute('start', { parameters: { fast: '1' } }));
    host.finish('web', 0);
    Object.assign(host, { agentVersion: '2', describes: false });
    host.give({ type: 'forget', resource: 'web', looksAfterwards: true });
    expect([...host.running.keys()]).toContain('lrm/describe/ocf:test:Dummy');
  });

  test('use the previous metadata while an updated agent prints none', () => {
    const host = new VirtualHost();
    host.give(execute('start', { parameters: { fast: '1' } }));
    host.finish('web', 0);
    Object.assign(host, { agentVersion: '2', description: '<resource-ag' });
    host.give(execute('reload-agent', { parameters: { fast: '2' } }));
    expect(types(host.effects)).toContain('rejected');
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ record: { forceRestart: ' slow pin ' } }]);
  });

  test("wait for the agent's metadata if the start finishes first", () => {
    const host = new VirtualHost();
    host.describes = false;
    host.give(execute('start', { parameters: { slow: '1' } }));
    expect(endedOf(host.finish('web', 0))).toEqual([]);
    const effects = host.end('lrm/describe/ocf:test:Dummy', 1);
    expect(endedOf(effects)).toMatchObject([{ hasSucceeded: true }]);
    expect(types(effects)).toContain('rejected');
  });
});

describe('secrets', () => {
  test('are read just before the start, and reused for later operations', () => {
    const host = new VirtualHost();
    const asked = host.give(execute('start', { parameters: { password: 'lrm://', port: '80' } }));
    const secrets = asked.find((effect) => effect.type === 'readSecrets');
    expect(secrets).toMatchObject({ resource: 'web', names: ['password'] });
    host.give({ type: 'secretsRead', id: secrets?.id ?? '', outcome: { type: 'read', values: { password: 'x1!' } } });
    expect(host.processOf('web').environment).toMatchObject({ OCF_RESKEY_password: 'x1!' });
    expect(host.disk.get('web')?.startedWith?.secrets).toEqual({ password: 'x1!' });
    host.finish('web', 0);
    host.give(execute('stop', { parameters: { port: '80' } }));
    expect(host.processOf('web').environment).toMatchObject({ OCF_RESKEY_password: 'x1!' });
    host.finish('web', 0);
    expect(JSON.stringify([...host.disk])).not.toContain('x1!');
  });

  test('that cannot be read fail the start, and the following stop has nothing to do', () => {
    const host = new VirtualHost();
    const fails = (operation: string): void => {
      const asked = host.give(execute(operation, { parameters: { password: 'lrm://' } }));
      const id = asked.find((effect) => effect.type === 'readSecrets')?.id ?? '';
      host.give({ type: 'secretsRead', id, outcome: { type: 'failed', message: 'no file' } });
    };
    fails('start');
    expect(endedOf(host.effects)[0]?.record).toMatchObject({ status: 11, exitCode: 2 });
    fails('stop');
    expect(host.agents).toEqual([]);
    expect(endedOf(host.effects)[1]?.hasSucceeded).toBe(true);
    // Without that record, the stop is attempted: it may succeed without the secrets.
    fails('stop');
    expect(host.agents).toEqual(['web stop']);
  });
});

describe('a resource that is marked as failed', () => {
  const markFailed = { type: 'markFailed', resource: 'web' } as const;

  test('gets a failure newer than its last monitor, without running an agent', () => {
    const host = withRunningService();
    const before = host.agents;
    expect(endedOf(host.give(markFailed))).toMatchObject([
      { hasSucceeded: false, record: { operation: 'asyncmon', intervalMs: 0, callId: 3, exitCode: 1, status: 0 } },
    ]);
    expect(host.agents).toEqual(before);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
  });

  test('waits for the running operation, and the mark is dropped if that stops the resource', () => {
    const host = withRunningService();
    host.give(execute('promote'));
    expect(endedOf(host.give(markFailed))).toEqual([]);
    expect(endedOf(host.finish('web', 0)).map(({ record }) => record.operation)).toEqual(['promote', 'asyncmon']);
    host.give(execute('stop'));
    host.give(markFailed);
    expect(endedOf(host.finish('web', 0)).map(({ record }) => record.operation)).toEqual(['stop']);
    expect(host.lrm.isIdle()).toBe(true);
  });
});

describe("clearing a resource's history", () => {
  test('waits for the running operation, and remembers only that the resource may be running until it is probed', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    const asked = host.give({ type: 'forget', operationId: 'f', resource: 'web', looksAfterwards: true });
    expect(types(asked)).not.toContain('historyForgotten');
    const effects = host.finish('web', { type: 'signalled', signal: 'SIGKILL' });
    expect(effects).toContainEqual({ type: 'historyForgotten', operationId: 'f', resource: 'web' });
    expect(host.lrm.history()).toEqual([]);
    expect(host.lrm.unsettled()).toHaveLength(1);
    expect(host.disk.get('web')).toMatchObject({ records: [], startedWith: { request: { operation: 'start' } } });

    expect(host.agents).toEqual(['web monitor']); // the LRM's own probe, which also answers requests made in the meantime
    host.give(execute('monitor', { operationId: 'asked' }));
    expect(endedOf(host.finish('web', 7))).toMatchObject([{ operationId: 'asked', record: { exitCode: 7 } }]);
    expect(host.agents).toEqual([]);
    expect(host.lrm.unsettled()).toEqual([]);
    host.give({ type: 'forget', resource: 'web' });
    expect(host.disk.size).toBe(0);
  });

  test('neither stops nor probes a resource that is handed over to another cluster manager', () => {
    const host = withRunningService();
    host.give({ type: 'forget', resource: 'web', looksAfterwards: true, isGivenAway: true });
    expect(host.agents).toEqual([]);
    expect([host.lrm.history(), host.lrm.unsettled(), host.disk.size]).toEqual([[], [], 0]);
  });

  test("can be limited to one operation's failure", () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    const forget = (intervalMs: number): readonly { readonly type: string }[] =>
      host.give({ type: 'forget', resource: 'web', only: { operation: 'monitor', intervalMs } });
    expect(forget(5000)).toContainEqual({ type: 'historyForgotten', resource: 'web', records: [] });
    expect(forget(10_000)).toContainEqual({
      type: 'historyForgotten',
      resource: 'web',
      records: ['web_last_failure_0'],
    });
  });
});

describe('a fence device', () => {
  const agent = { class: 'stonith', type: 'fence_x' };

  test('is started by a check in the fencer, stopped without any I/O, and probed from memory', () => {
    const host = new VirtualHost();
    const device = { agent, resource: 'power' };
    expect(endedOf(host.give(execute('monitor', { ...device, expectedExitCode: 7 })))[0]?.record.exitCode).toBe(7);
    const [ask] = host.give(execute('start', device)).filter((effect) => effect.type === 'askDevice');
    expect(ask).toMatchObject({ device: 'power', action: 'monitor' });
    const answer = { type: 'deviceAnswered', requestId: ask?.requestId ?? '', isOk: true, reason: '' } as const;
    expect(endedOf(host.give(answer))[0]?.record.exitCode).toBe(0);
    expect(endedOf(host.give(execute('monitor', device)))[0]?.record.exitCode).toBe(0);
    expect(endedOf(host.give(execute('stop', device)))[0]?.record.exitCode).toBe(0);
    expect(host.running.size).toBe(0);
  });

  test('fails to start if it does not respond', () => {
    const host = new VirtualHost();
    const [ask] = host.give(execute('start', { agent, resource: 'power' })).filter(({ type }) => type === 'askDevice');
    const requestId = ask?.type === 'askDevice' ? ask.requestId : '';
    const [ended] = endedOf(host.give({ type: 'deviceAnswered', requestId, isOk: false, reason: 'no answer' }));
    expect(ended?.record).toMatchObject({ status: 4, exitCode: 1, exitReason: 'no answer' });
  });
});

describe('a connection to a remote node', () => {
  const connection = { agent: { class: 'ocf', provider: 'pacemaker', type: 'remote' }, resource: 'r1' } as const;

  test('is reported as stopped once lost, even if an earlier monitor reports success', () => {
    const host = new VirtualHost();
    /** Answers every connection request with success, and returns the requests. */
    const give = (input: LrmInput): readonly string[] =>
      host.give(input).flatMap((effect) => {
        if (effect.type !== 'askConnection') return [];
        const { requestId, operation } = effect;
        host.give({ type: 'connectionAnswered', requestId, result: { status: 0, exitCode: 0 } });
        return [operation];
      });
    const lost = { type: 'connectionLost', resource: 'r1' } as const;
    expect(give(execute('start', connection))).toEqual(['start']);
    expect(give(lost)).toEqual(['stop']);
    expect(give(execute('monitor', { ...connection, intervalMs: 10_000 }))).toEqual(['monitor']);
    expect(give(lost)).toEqual(['stop']);
    expect(host.lrm.history().map(({ operations }) => operations.map(({ operation }) => operation))).toEqual([
      ['stop'],
    ]);
    expect(give(lost)).toEqual([]);
  });
});

describe('a different agent under the same name', () => {
  test('is a new resource once nothing is running, and the old history is discarded', () => {
    const host = withRunningService();
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('monitor', { agent: { ...dummy, type: 'Stateful' }, expectedExitCode: 7 }));
    host.finish('web', 7);
    expect(host.lrm.history()).toMatchObject([{ agent: { type: 'Stateful' }, operations: [{ id: 'web_last_0' }] }]);
    expect(host.timers.size).toBe(0);
  });
});
