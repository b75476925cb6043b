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
  test('take turns where a node is asked about many resources at once, and hold nothing else up', () => {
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

  test('that are taken back give their turn to others', () => {
    const host = new VirtualHost(undefined, 1);
    for (const resource of ['a', 'b', 'c']) host.give(execute('monitor', { resource, expectedExitCode: 7 }));
    host.give({ type: 'cancel', resource: 'b', operation: 'monitor', intervalMs: 0 });
    host.finish('a', 7);
    expect(host.agents).toEqual(['c monitor']);
  });
});

describe('an operation', () => {
  test('is announced as pending, run, and reported with both its results', () => {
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

  test('that fails leaves a record of the failure beside the latest one, with the agent’s reason', () => {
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

  test('that outlasts its timeout is a generic error of the attempt', () => {
    const host = new VirtualHost();
    host.give(execute('start', { timeoutMs: 1500 }));
    const [ended] = endedOf(host.finish('web', { type: 'timedOut' }));
    expect(ended?.record).toMatchObject({ status: 2, exitCode: 1, transitionMagic: '2:1;1:2:0:te' });
  });

  test('of an agent that is not there ends at once as not installed, and runs nothing', () => {
    const host = new VirtualHost(() => false);
    const [ended] = endedOf(host.give(execute('monitor', { expectedExitCode: 7 })));
    expect(ended?.record).toMatchObject({ status: 7, exitCode: 5 });
    expect(host.running.size).toBe(0);
  });

  test('that stops what no agent can have started has succeeded', () => {
    const host = new VirtualHost(() => false);
    const [start] = endedOf(host.give(execute('start')));
    expect(start?.record).toMatchObject({ status: 7, exitCode: 5 });
    const [stop] = endedOf(host.give(execute('stop')));
    expect(stop?.record).toMatchObject({ status: 0, exitCode: 0 });
  });

  test('whose script has no interpreter line is run by the shell', () => {
    const host = new VirtualHost();
    host.give(execute('start'));
    host.finish('web', { type: 'notStarted', code: 'ENOEXEC', message: 'spawn ENOEXEC' });
    expect(host.processOf('web').argv).toEqual(['/bin/sh', '/usr/lib/ocf/resource.d/test/Dummy', 'start']);
    expect(endedOf(host.finish('web', 0))[0]?.record.exitCode).toBe(0);
  });

  test('asked for twice under one id runs once', () => {
    const host = new VirtualHost();
    host.give(execute('start', { operationId: 'same' }));
    const again = host.give(execute('start', { operationId: 'same' }));
    expect(types(again)).toEqual(['rejected']);
    expect(host.agents).toEqual(['web start']);
  });

  test('that notifies always counts as done and stays out of the history', () => {
    const host = new VirtualHost();
    host.give(execute('notify', { meta: { notify_type: 'pre', notify_operation: 'start' } }));
    const [ended] = endedOf(host.finish('web', 3));
    expect(ended).toMatchObject({ hasSucceeded: true, record: { id: 'web_pre_notify_start_0', exitCode: 0 } });
    expect(host.lrm.history()).toEqual([]);
  });

  test('beyond a hundred waiting for one resource is refused', () => {
    const host = new VirtualHost();
    for (let count = 0; count <= 100; count += 1) host.give(execute('start'));
    const [refused] = endedOf(host.give(execute('start')));
    expect(refused?.record).toMatchObject({ status: 4, exitReason: '100 operations are already queued for web' });
  });
});

describe('the order of operations', () => {
  test('one resource runs one at a time, in the order of asking', () => {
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

  test('a start delay holds back what comes after it', () => {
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

  test('a start that had to wait does not begin if it may not any more', () => {
    const host = new VirtualHost();
    host.give(execute('monitor', { resource: 'web' }), execute('start', { resource: 'web' }));
    host.refusal = 'quorum is lost here';
    const ended = endedOf(host.finish('web', 7));

    expect(host.agents).toEqual([]);
    expect(ended.at(-1)).toMatchObject({ record: { operation: 'start', status: 1 }, hasSucceeded: false });
    expect(host.lrm.history()[0]?.operations.some(({ operation }) => operation === 'start')).toBe(false);
  });

  test('a one-time operation that has begun cannot be cancelled', () => {
    const host = new VirtualHost();
    host.give(execute('start'));
    const effects = host.give({ type: 'cancel', resource: 'web', operation: 'start', intervalMs: 0 });
    expect(effects).toMatchObject([{ type: 'operationCancelled', wasKnown: false }]);
    expect(host.killed).toEqual([]);
  });
});

describe('a recurring operation', () => {
  test('runs again when its interval has passed since its last run ended', () => {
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

  test('that fails leaves the record of its success, so that it still counts as set up', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    const ids = host.lrm.history()[0]?.operations.map(({ id, exitCode }) => `${id} ${exitCode}`);
    expect(ids).toEqual(['web_last_0 0', 'web_monitor_10000 0', 'web_last_failure_0 7']);
  });

  test('asked for anew that succeeds takes its old failure away, which has not been recovered from', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 0);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'anew', transitionKey: '3:9:0:te' }));
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'anew', removed: ['web_last_failure_0'] }]);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toEqual(['web_last_0', 'web_monitor_10000']);
  });

  test('asked for anew after a recovery leaves the failure to be seen', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.finish('web', 7);
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('start'));
    host.finish('web', 0);
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'anew', transitionKey: '3:9:0:te' }));
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'anew', removed: [] }]);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
  });

  test('asked for again stays one, runs at once and reports again', () => {
    const host = withRunningService();
    host.give(execute('monitor', { intervalMs: 10_000, operationId: 'second' }));
    expect(host.agents).toEqual(['web monitor']);
    expect(host.timers.size).toBe(0);
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ operationId: 'second' }]);
    host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 });
    expect(host.timers.size).toBe(0);
  });

  test('asked for again while it runs is not killed for it, unless its parameters changed', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    host.give(execute('monitor', { intervalMs: 10_000 }));
    expect(host.killed).toEqual([]);
    host.give(execute('monitor', { intervalMs: 10_000, parameters: { depth: '1' }, resourceParameters: {} }));
    expect(host.killed).toHaveLength(1);
    host.finish('web', { type: 'signalled', signal: 'SIGKILL' });
    expect(host.processOf('web').environment).toMatchObject({ OCF_RESKEY_depth: '1' });
  });

  test('that waits is cancelled without a trace', () => {
    const host = withRunningService();
    const effects = host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 });
    expect(effects.find((effect) => effect.type === 'operationCancelled')).toMatchObject({
      wasKnown: true,
      removed: ['web_monitor_10000'],
    });
    expect(host.timers.size).toBe(0);
  });

  test('in flight is killed by a stop, which waits only for the process to be gone', () => {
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

  test('counts its timeout in its digest', () => {
    const host = withRunningService();
    const record = host.lrm.history()[0]?.operations.find(({ id }) => id === 'web_monitor_10000');
    expect(record?.digest).toBe(operationDigest({}, { timeoutMs: 20_000 }));
  });
});

describe('digests', () => {
  test('tell apart what a reload can change, and leave secrets out', () => {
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

  test('an agent of OCF 1.0 is told to reload by the word that it has', () => {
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

  test('wait for the agent’s description where a start was quicker', () => {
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
  test('are read just before the start, and kept for what follows it', () => {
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

  test('that cannot be read fail a start, and the stop that follows has nothing to do', () => {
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
    // Without that knowledge a stop is tried: it may succeed without them.
    fails('stop');
    expect(host.agents).toEqual(['web stop']);
  });
});

describe('a resource that is marked as failed', () => {
  const markFailed = { type: 'markFailed', resource: 'web' } as const;

  test('has a failure that is newer than its last monitor, and no agent is run', () => {
    const host = withRunningService();
    const before = host.agents;
    expect(endedOf(host.give(markFailed))).toMatchObject([
      { hasSucceeded: false, record: { operation: 'asyncmon', intervalMs: 0, callId: 3, exitCode: 1, status: 0 } },
    ]);
    expect(host.agents).toEqual(before);
    expect(host.lrm.history()[0]?.operations.map(({ id }) => id)).toContain('web_last_failure_0');
  });

  test('waits for what is under way, and is forgotten if that has stopped it', () => {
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

describe('forgetting a resource', () => {
  test('waits for the operation in flight, and leaves no more than that it may run until it is probed', () => {
    const host = withRunningService();
    host.expire('lrm/interval/web/monitor_10000');
    const asked = host.give({ type: 'forget', operationId: 'f', resource: 'web', looksAfterwards: true });
    expect(types(asked)).not.toContain('historyForgotten');
    const effects = host.finish('web', { type: 'signalled', signal: 'SIGKILL' });
    expect(effects).toContainEqual({ type: 'historyForgotten', operationId: 'f', resource: 'web' });
    expect(host.lrm.history()).toEqual([]);
    expect(host.lrm.hasUnseen).toBe(true);
    expect(host.disk.get('web')).toMatchObject({ records: [], startedWith: { request: { operation: 'start' } } });

    expect(host.agents).toEqual(['web monitor']); // it looks for itself; who asks meanwhile is answered, too
    host.give(execute('monitor', { operationId: 'asked' }));
    expect(endedOf(host.finish('web', 7))).toMatchObject([{ operationId: 'asked', record: { exitCode: 7 } }]);
    expect(host.agents).toEqual([]);
    expect(host.lrm.hasUnseen).toBe(false);
    host.give({ type: 'forget', resource: 'web' });
    expect(host.disk.size).toBe(0);
  });

  test('leaves alone and does not look for what another manager has from now on', () => {
    const host = withRunningService();
    host.give({ type: 'forget', resource: 'web', looksAfterwards: true, isGivenAway: true });
    expect(host.agents).toEqual([]);
    expect([host.lrm.history(), host.lrm.hasUnseen, host.disk.size]).toEqual([[], false, 0]);
  });

  test('can be of one operation’s failure only', () => {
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

  test('is started by having the fencer try it, stopped without touching it, and probed from memory', () => {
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

  test('that does not answer has not started', () => {
    const host = new VirtualHost();
    const [ask] = host.give(execute('start', { agent, resource: 'power' })).filter(({ type }) => type === 'askDevice');
    const requestId = ask?.type === 'askDevice' ? ask.requestId : '';
    const [ended] = endedOf(host.give({ type: 'deviceAnswered', requestId, isOk: false, reason: 'no answer' }));
    expect(ended?.record).toMatchObject({ status: 4, exitCode: 1, exitReason: 'no answer' });
  });
});

describe('a connection to a remote node', () => {
  const connection = { agent: { class: 'ocf', provider: 'pacemaker', type: 'remote' }, resource: 'r1' } as const;

  test('that is lost is told as stopped, also when a monitor that was ordered before says that it works', () => {
    const host = new VirtualHost();
    /** What was asked of the connection, which answers that all is well. */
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

describe('another agent under the same name', () => {
  test('is another resource once nothing runs: the history before means nothing', () => {
    const host = withRunningService();
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('monitor', { agent: { ...dummy, type: 'Stateful' }, expectedExitCode: 7 }));
    host.finish('web', 7);
    expect(host.lrm.history()).toMatchObject([{ agent: { type: 'Stateful' }, operations: [{ id: 'web_last_0' }] }]);
    expect(host.timers.size).toBe(0);
  });
});
