import { healthCheckMeta, healthName, repeatedFailureOf } from '@systole/cib';
import { checkExitCode } from '@systole/ra';
import { describe, expect, test } from 'vitest';
import type { Execute, OperationEnded } from '../src/index.ts';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const meta = { [healthCheckMeta.target]: 'http://me:hunter22@localhost/', [healthCheckMeta.timeoutMs]: '5000' };

/** Runs a monitor whose agent succeeds, and whose check exits with `code`. */
function monitor(host: VirtualHost, code: number, expectedExitCode = 0): OperationEnded['record'] | undefined {
  host.give(execute('monitor', { intervalMs: 10_000, meta, expectedExitCode }));
  host.finish('web', expectedExitCode);
  return endedOf(host.finish('web', code, { stderr: 'ocf-exit-reason:hunter22 was refused' }))[0]?.record;
}

function started(fields: Partial<Execute> = { meta }): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start', fields));
  while (host.agents.length > 0) host.finish('web', 0);
  return host;
}

test('a start completes when its check passes, within the same timeout', () => {
  const host = new VirtualHost();
  host.give(execute('start', { meta }));
  expect(endedOf(host.finish('web', 0))).toEqual([]);
  const { argv, environment, timeoutMs, id } = host.processOf('web');
  expect(timeoutMs).toBe(19_995);
  expect(JSON.stringify([argv, environment])).not.toContain('hunter22');
  expect(host.disk.get('web')?.inFlight?.processId).toBe(id);
  expect(endedOf(host.finish('web', 0))).toMatchObject([{ hasSucceeded: true }]);
});

test.each([
  ['a probe', execute('monitor', { meta }), 0],
  ['a failed start', execute('start', { meta }), 1],
  ['a monitor that finds no process', execute('monitor', { meta, intervalMs: 1000 }), 7],
  ['a monitor of the Stopped role', execute('monitor', { meta, intervalMs: 1000, expectedExitCode: 7 }), 7],
])('%s runs no check', (_name, request, exitCode) => {
  const host = new VirtualHost();
  host.give(request);
  expect(endedOf(host.finish('web', exitCode))).toMatchObject([{ record: { exitCode } }]);
});

test('a failed check is an error in the current role, never "not running", and reveals no secret', () => {
  const exitReason = 'health check failed: ****** was refused';
  expect(monitor(started(), checkExitCode.failed)).toMatchObject({ exitCode: 1, exitReason });
  expect(monitor(started(), checkExitCode.failed, 8)?.exitCode).toBe(9);
});

test('a check that is added to a running resource only degrades it until it has passed once', () => {
  const host = started({});
  expect([checkExitCode.failed, 0, checkExitCode.failed].map((code) => monitor(host, code)?.exitCode)).toEqual([
    190, 0, 1,
  ]);
});

test.each([
  ['shorter', '9000', [190, 0, 1]],
  ['longer', '1000', [1, 0, 1]],
])('only a shorter timeout must pass once before it counts: %s', (_kind, before, exitCodes) => {
  const host = started({ meta: { ...meta, [healthCheckMeta.timeoutMs]: before } });
  expect([checkExitCode.failed, 0, checkExitCode.failed].map((code) => monitor(host, code)?.exitCode)).toEqual(
    exitCodes,
  );
});

test('a check can degrade the resource, with its own reason and without a recovery', () => {
  expect(monitor(started(), checkExitCode.degraded)).toMatchObject({ exitCode: 190, exitReason: '****** was refused' });
});

test('a start succeeds, but records the cause, if its check finds the service unavailable', () => {
  const host = new VirtualHost();
  host.give(execute('start', { meta }));
  host.finish('web', 0);
  const ended = endedOf(
    host.finish('web', checkExitCode.degraded, { stderr: 'ocf-exit-reason:unavailable: hunter22 is full' }),
  );
  expect(ended).toMatchObject([
    { hasSucceeded: true, record: { exitCode: 0, exitReason: 'unavailable: ****** is full' } },
  ]);
});

test('a broken checker does not fail the resource', () => {
  expect(monitor(started(), 127)?.exitCode).toBe(190);
});

test('a stop does not wait for a hung check', () => {
  const host = started();
  host.give(execute('monitor', { intervalMs: 10_000, meta }));
  host.finish('web', 0);
  host.give(execute('stop'));
  expect(host.killed).toEqual([host.processOf('web').id]);
  expect(endedOf(host.finish('web', { type: 'signalled', signal: 'SIGKILL' }))).toEqual([]);
  expect(host.agents).toEqual(['web stop']);
});

describe('a check that fails on a running service', () => {
  const healing = { ...meta, self_healing: 'true' };

  /** The service needs `startMs` to start. Its check then fails at every run, until a failure is reported. */
  function untilFailure(startMs: number, more: Execute['meta'], code: number = checkExitCode.failed, isClone = false) {
    const host = new VirtualHost();
    host.isClone = isClone;
    host.give(execute('start', { meta: more }));
    host.finish('web', 0);
    host.finish('web', 0, { durationMs: startMs });
    host.give(execute('monitor', { intervalMs: 10_000, meta: more }));
    const since = host.now;
    const reported: number[] = [];
    for (let runs = 1; ; runs++) {
      host.finish('web', 0);
      host.now += 100;
      reported.push(...endedOf(host.finish('web', code)).map(({ record }) => record.exitCode));
      if (reported.includes(1)) return { runs, afterS: Math.round((host.now - since) / 1000), reported };
      if (host.agents.length === 0) host.expire('lrm/interval/web/monitor_10000');
    }
  }

  test('is tolerated for as long as the start took, up to a limit', () => {
    expect(untilFailure(100, healing)).toEqual({ runs: 2, afterS: 0, reported: [1] });
    expect(untilFailure(60_000, healing)).toMatchObject({ afterS: 60, reported: [190, 1] });
    expect(untilFailure(900_000, healing).afterS).toBe(120);
  });

  test.for([
    ['confirmed', [1, 1, 1, 0, 0, 1, 1]],
    ['over before their confirmation', [1, 0, 0, 1, 0]],
  ] as const)('of a hot standby instance records two failures that are %s', ([, results]) => {
    const standby = { ...healing, [healthCheckMeta.toleranceMinMs]: '10000' };
    const host = started({ meta: standby });
    host.give(execute('monitor', { intervalMs: 10_000, meta: standby }));
    const records = [0, ...results].flatMap((fails) => {
      if (host.agents.length === 0) host.expire('lrm/interval/web/monitor_10000');
      host.finish('web', 0);
      return endedOf(host.finish('web', fails * checkExitCode.failed)).map(({ record }) => record);
    });
    expect(records.findIndex((record) => repeatedFailureOf(record) !== undefined)).toBe(records.length - 1);
  });

  test('needs no second run if the checker has confirmed a hang', () => {
    expect(untilFailure(50, healing, checkExitCode.confirmed).runs).toBe(1);
  });

  test.for([healing, meta])('is tolerated for a minute while the service is busy', (others) => {
    expect(untilFailure(100, others, checkExitCode.busy)).toMatchObject({ afterS: 60, reported: [190, 1] });
    expect(untilFailure(100, { ...others, [healthCheckMeta.toleranceMs]: '0' }, checkExitCode.busy).runs).toBe(1);
  });

  test.for([healing, meta])('is tolerated for a minute during a planned restart', (others) => {
    expect(untilFailure(100, others, checkExitCode.restarting)).toMatchObject({ afterS: 60, reported: [190, 1] });
  });

  test.for([healing, meta])('of a clone is tolerated until every other node has run its check', (others) => {
    expect(untilFailure(100, others, checkExitCode.failed, true).afterS).toBe(12);
  });

  test('counts immediately without self-healing', () => {
    expect(untilFailure(60_000, meta).runs).toBe(1);
  });

  test.each([healing, meta])('is tolerated for exactly health-check-tolerance', (others) => {
    expect(untilFailure(60_000, { ...others, [healthCheckMeta.toleranceMs]: '0' }).runs).toBe(1);
    expect(untilFailure(100, { ...others, [healthCheckMeta.toleranceMs]: '200000' }).afterS).toBe(200);
  });
});

describe('a start whose check does not pass', () => {
  const keeping = { ...meta, [healthCheckMeta.keepsRunning]: 'true' };

  function waiting(fields: Execute['meta']): VirtualHost {
    const host = new VirtualHost();
    host.give(execute('start', { meta: fields }));
    host.finish('web', 0);
    return host;
  }
  const lastOf = (host: VirtualHost) => host.lrm.history()[0]?.operations.find(({ id }) => id === 'web_last_0');

  test('counts as a failure, but leaves the service running until the check has passed once', () => {
    const host = waiting(keeping);
    expect(endedOf(host.finish('web', checkExitCode.failed))).toMatchObject([{ hasSucceeded: false }]);
    expect(lastOf(host)).toMatchObject({ exitCode: 0, other: { [healthName]: 'unhealthy' } });
    expect(monitor(host, checkExitCode.failed)?.exitCode).toBe(190);
    expect(monitor(host, 0)?.exitCode).toBe(0);
    expect(lastOf(host)?.other).not.toHaveProperty(healthName);
    expect(monitor(host, checkExitCode.failed)?.exitCode).toBe(1);
  });

  test('is recovered again after a cleanup', () => {
    const host = waiting(keeping);
    host.finish('web', checkExitCode.failed);
    host.give({ type: 'forget', resource: 'web' });
    expect(monitor(host, checkExitCode.failed)?.exitCode).toBe(1);
  });

  test.each([
    ['the service has exited', keeping, checkExitCode.exited],
    ['the DC has not asked to keep it', meta, checkExitCode.failed],
  ])('is an ordinary failure if %s', (_name, fields, code) => {
    const host = waiting(fields);
    host.finish('web', code);
    expect(lastOf(host)?.exitCode).toBe(1);
  });

  test('completes without a failure when it is cancelled, and keeps the rest of its timeout', () => {
    const host = waiting(meta);
    host.give({ type: 'cancel', resource: 'web', operation: 'start', intervalMs: 0 });
    expect(host.killed).toEqual([host.processOf('web').id]);
    expect(endedOf(host.finish('web', { type: 'signalled', signal: 'SIGKILL' }))).toMatchObject([
      { hasSucceeded: true },
    ]);
    expect(monitor(host, checkExitCode.failed)?.exitCode).toBe(190);
    host.now += 20_000;
    expect(monitor(host, checkExitCode.failed)?.exitCode).toBe(1);
  });

  test('does not interrupt its agent when it is cancelled', () => {
    const host = new VirtualHost();
    host.give(execute('start', { meta }), { type: 'cancel', resource: 'web', operation: 'start', intervalMs: 0 });
    expect(host.killed).toEqual([]);
    expect(endedOf(host.finish('web', 0))).toMatchObject([{ hasSucceeded: true }]);
  });
});

test("DRBD's replication is checked by default, after monitors only, and never causes a recovery", () => {
  const agent = { class: 'ocf', provider: 'linbit', type: 'drbd' };
  const host = new VirtualHost();
  host.give(execute('start', { agent }));
  expect(endedOf(host.finish('web', 0))).toMatchObject([{ hasSucceeded: true }]);
  host.give(execute('monitor', { agent, intervalMs: 10_000 }));
  host.finish('web', 0);
  expect(host.processOf('web').stdin).toContain('"target":"check-drbd"');
  expect(endedOf(host.finish('web', checkExitCode.failed))).toMatchObject([{ record: { exitCode: 190 } }]);
});
