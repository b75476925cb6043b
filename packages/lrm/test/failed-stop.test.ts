import { failureContextName } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import type { Execute } from '../src/index.ts';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const last = (host: VirtualHost) => endedOf(host.effects).at(-1);
const notStarted = (code: string) => ({ type: 'notStarted', code, message: `spawn ${code}` }) as const;

describe('a resource whose agent could never be invoked', () => {
  test.each([
    { class: 'heartbeat', type: 'IPaddr2' },
    { class: 'systemd', type: '/etc/systemd/system/app.service' },
    { class: 'stonith', type: '/usr/sbin/fence_ipmilan' },
    { class: 'ocf', provider: 'heartbeat', type: '../x' },
  ])('is not installed, and its stop succeeds: %j', (agent) => {
    const host = new VirtualHost();
    host.give(execute('monitor', { agent, expectedExitCode: 7 }), execute('start', { agent }));
    expect(endedOf(host.effects).map(({ record }) => [record.status, record.exitCode])).toEqual([
      [7, 5],
      [7, 5],
    ]);
    host.give(execute('stop', { agent }));
    expect(last(host)?.hasSucceeded).toBe(true);
    expect(host.effects.filter(({ type }) => type === 'startProcess' || type === 'askDevice')).toEqual([]);
  });

  test.each(['EACCES', 'ENOENT', 'E2BIG'])('is stopped if exec fails with %s', (code) => {
    const host = new VirtualHost();
    for (const operation of ['monitor', 'start', 'stop']) {
      host.give(execute(operation));
      host.finish('web', notStarted(code));
    }
    expect(endedOf(host.effects).map(({ hasSucceeded }) => hasSucceeded)).toEqual([false, false, true]);
  });

  test('is stopped if neither its start nor its stop could fork', () => {
    const host = new VirtualHost();
    for (const operation of ['start', 'stop']) {
      host.give(execute(operation));
      host.finish('web', notStarted('EAGAIN'));
    }
    expect(endedOf(host.effects).map(({ hasSucceeded }) => hasSucceeded)).toEqual([false, true]);
  });

  test.each([
    [['start', 1]],
    [
      ['start', 0],
      ['start', 'EAGAIN'],
    ],
    [
      ['start', 'EAGAIN'],
      ['monitor', 0],
    ],
  ] as const)('is not assumed to be stopped if its stop cannot fork after %j', (...steps) => {
    const host = new VirtualHost();
    for (const [operation, end] of [...steps, ['stop', 'EAGAIN'] as const]) {
      host.give(execute(operation));
      host.finish('web', typeof end === 'string' ? notStarted(end) : end);
    }
    expect(last(host)?.hasSucceeded).toBe(false);
  });

  test('is not assumed to be stopped if exec failed for lack of memory', () => {
    const host = new VirtualHost();
    for (const operation of ['monitor', 'stop']) {
      host.give(execute(operation));
      host.finish('web', notStarted('ENOMEM'));
    }
    expect(last(host)?.hasSucceeded).toBe(false);
  });
});

function started(fields: Partial<Execute> = {}, installed?: () => boolean): VirtualHost {
  const host = new VirtualHost(installed);
  host.give(execute('start', fields));
  host.finish('web', 0);
  return host;
}

describe('a running resource', () => {
  test('fails to stop if its agent has disappeared', () => {
    let isInstalled = true;
    const host = started({}, () => isInstalled);
    isInstalled = false;
    host.give(execute('stop'));
    expect(last(host)?.hasSucceeded).toBe(false);
  });

  test('fails to stop if its agent is no longer executable', () => {
    const host = started();
    host.give(execute('stop'));
    host.finish('web', notStarted('EACCES'));
    expect(last(host)?.hasSucceeded).toBe(false);
  });

  test('is stopped by its old agent after the name was changed to an invalid one', () => {
    const host = started();
    host.give(execute('stop', { agent: { class: 'heartbeat', type: 'Dummy' } }));
    expect(host.processOf('web').environment['OCF_RESOURCE_PROVIDER']).toBe('test');
  });
});

describe('the record of a failed stop', () => {
  const contextOf = (host: VirtualHost, fields: Partial<Execute> = {}): string | undefined => {
    host.give(execute('stop', fields));
    host.finish('web', 1);
    return last(host)?.record.other?.[failureContextName];
  };

  test('states whether the definition changed since the start', () => {
    expect(contextOf(started())).toBe('unchanged');
    expect(contextOf(started({ stopTimeoutMs: 5000 }), { timeoutMs: 5000 })).toBe('unchanged');
    expect(contextOf(started({ stopTimeoutMs: 20_000 }), { timeoutMs: 90_000 })).toBe('unchanged');
    expect(contextOf(started(), { parameters: { ip: 'other' } })).toBe('changed');
    expect(contextOf(started({ stopTimeoutMs: 60_000 }), { timeoutMs: 60 })).toBe('changed');
    expect(contextOf(started(), { timeoutMs: 60 })).toBe('changed');
  });

  test.each([
    ['monitor', 'not-started'],
    ['start', 'start-failed'],
  ])('states that it was preceded only by a failed %s', (operation, context) => {
    const host = new VirtualHost();
    host.give(execute(operation));
    host.finish('web', 1);
    expect(contextOf(host)).toBe(context);
  });

  test.each([
    ['monitor', 6],
    ['start', 2],
    ['start', 5],
    ['start', 6],
  ])('states that the agent rejected its configuration in a %s that exited with %i', (operation, code) => {
    const host = new VirtualHost();
    host.give(execute(operation));
    host.finish('web', code);
    expect(contextOf(host)).toBe('rejected');
  });
});

test('an exit reason does not repeat secret or private parameters', () => {
  const host = new VirtualHost();
  host.give(execute('stop', { parameters: { passwd: 'two words', pin: 'Zebra', slow: 'visible' } }));
  host.finish('web', 1, { stderr: 'ocf-exit-reason:login with two words and Zebra failed for visible\n' });
  expect(last(host)?.record.exitReason).toBe('login with ****** and ****** failed for visible');
});
