/** The reason code of a failed monitor can widen its recovery. */
import { healthCheckMeta, reasonCodeName, reasonCodes } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { execute, next, running } from './support/running.ts';
import type { Scenario } from './support/scenario.ts';

const monitor = 'op monitor interval=5s';
const programs = `primitive db systemd:mariadb ${monitor}
primitive php systemd:php-fpm ${monitor}
primitive web systemd:nginx ${monitor} meta health-check="http://localhost/"
group site db php web`;

const failing = (cluster: Scenario, code: string): Scenario =>
  cluster
    .inject({ results: ['web_monitor_5000@n1=1'] })
    .editRecords('n1', 'web', ({ exitCode, other }) =>
      exitCode === 1 ? { other: { ...other, [reasonCodeName]: code } } : {},
    );

const restarts = (cluster: Scenario): readonly string[] =>
  next(cluster).changes.flatMap((one) => /^stop (\w+)\S* (n\d)/.exec(one)?.slice(1).join(' ') ?? []);

describe('a hung backend', () => {
  test.for([programs, `${programs}\nclone sites site`])('is restarted with the checked program: %#', (script) => {
    expect(restarts(failing(running(script), reasonCodes.backendHung))).toEqual(['php n1', 'web n1']);
    expect(restarts(failing(running(script), reasonCodes.checkTimedOut))).toEqual(['web n1']);
  });

  test('is restarted once, even if the plan is interrupted', () => {
    const cluster = execute(failing(running(programs), reasonCodes.backendHung), 'stop web n1');
    expect(next(cluster).changes).toEqual(['start php n1', 'start web n1', 'stop php n1']);
    expect(next(cluster.settle()).changes).toEqual([]);
  });

  test('is left alone if it is unmanaged', () => {
    const cluster = running(programs).replace(programs.replace('php-fpm', 'php-fpm meta is-managed=false'));
    expect(restarts(failing(cluster, reasonCodes.backendHung))).not.toContain('php n1');
  });

  test("is named in the check's monitor", () => {
    const actions = running('').configure(programs).nextActions();
    const backends = actions.flatMap(
      ({ resource, meta }) => meta[healthCheckMeta.backend]?.concat(` ${resource}`) ?? [],
    );
    expect(backends).toEqual(['php web']);
  });
});

describe('a hung disk', () => {
  const isFenced = (cluster: Scenario): boolean => cluster.nextActions().some(({ kind }) => kind === 'fence');

  test('gets its node fenced', () => {
    expect(isFenced(failing(running(programs), reasonCodes.diskHung))).toBe(true);
  });

  test.for(['property fencing-enabled=false', 'rsc_defaults is-managed=false', 'property maintenance-mode=true'])(
    'does not after "%s"',
    (change) => {
      expect(isFenced(failing(running(programs).configure(change), reasonCodes.diskHung))).toBe(false);
    },
  );
});
