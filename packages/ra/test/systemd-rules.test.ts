/** The decisions of the driver for systemd units. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const drivers = join(import.meta.dirname, '../drivers');
const rule = (call: string) =>
  spawnSync('sh', ['-c', `. "$0"; ${call}`, join(drivers, 'systemd-rules.sh')], { encoding: 'utf8' });

test.for([
  ['a job that exited with 0', 'simple "" success 1:0 100 101', true],
  ['a job that would be repeated after an error', 'exec on-failure success 1:0 100 101', true],
  ['a job that failed', 'simple "" exit-code 1:3 100 101', false],
  ['a server that was stopped', 'simple "" success 1:0 101 100', false],
  ['a server that was terminated by a signal', 'simple "" success 2:15 100 101', false],
  ['a server that must always run', 'simple always success 1:0 100 101', false],
  ['a daemon', 'forking "" success 1:0 100 101', false],
] as const)('%s (%s) has finished: %s', ([, facts, expected]) => {
  expect(rule(`has_finished ${facts}`).status).toBe(expected ? 0 : 1);
});

test.for([
  ['always', 'on-success'],
  ['on-success', 'on-success'],
  ['on-failure', 'no'],
  ['on-abnormal', 'no'],
  ['""', 'no'],
])('a unit with Restart=%s runs with Restart=%s', ([own, expected]) => {
  expect(rule(`restart_setting ${own}`).stdout).toBe(`${expected}\n`);
});

test.for([
  ['always 1d ""', 'SIGTERM 143 0'],
  ['on-failure 8 notify', 'SIGTERM 143'],
  ['on-success 8 ""', ''],
  ['no 8 ""', ''],
  ['always "" ""', ''],
  ['always infinity ""', ''],
  ['on-failure 8 oneshot', ''],
])('with Restart, RuntimeMaxSec and Type of %s, the planned exits are "%s"', ([facts, expected]) => {
  expect(rule(`expiry_statuses ${facts}`).stdout.trim()).toBe(expected);
});

test.for([
  ['exits immediately', '20 5000 100', true],
  ['exits immediately, with RestartSec=1', '10 12000 1000', true],
  ['has exited only a few times', '9 1000 100', false],
  ['works for a second', '10 11000 100', false],
  ['polls every two seconds', '10 20100 2000', false],
] as const)('a service that %s (%s) is in a tight loop: %s', ([, facts, expected]) => {
  expect(rule(`is_tight_loop ${facts}`).status).toBe(expected ? 0 : 1);
});

test.for([
  ['100ms', 100],
  ['1min 30s', 90_000],
  ['1.500000s', 1000],
  ['1d 2h 500us', 93_600_000],
  ['0', 0],
  ['1month 2d', 1_000_172_800_000],
  ['infinity', 1e12],
] as const)('the duration %s is %d ms', ([span, ms]) => {
  expect(Number(rule(`read_span '${span}'; echo $span_ms`).stdout)).toBe(ms);
});

test.for([
  ['1min 30s', 180_000, true],
  ['5s', 30_000, true],
  ['3min', 180_000, false],
  ['1h', 180_000, false],
  ['infinity', 180_000, false],
  ['5s', 100_000, false],
  ['5s', 20_000, false],
] as const)("a unit's timeout of %s is raised to an operation's of %d ms: %s", ([own, ms, expected]) => {
  expect(rule(`needs_more_time '${own}' ${ms}`).status).toBe(expected ? 0 : 1);
});

test.for([
  ['the defaults', 'yes "" 100000', true],
  ['SendSIGKILL=no', 'no "" 100000', false],
  ['its own TimeoutStopSec', 'yes 90 100000', false],
  ['a longer stop timeout', 'yes "" 120000', false],
  ['a shorter stop timeout', 'yes "" 60000', false],
] as const)('a hung service with %s (%s) may be killed early: %s', ([, facts, expected]) => {
  expect(rule(`may_kill_early ${facts}`).status).toBe(expected ? 0 : 1);
});

test.for([
  ['queue.service control-group /bin/queue', 'all'],
  ['cron.service mixed /usr/sbin/cron', 'all'],
  ['queue.service process /bin/queue', 'workers'],
  ['queue.service none ""', 'workers'],
  ['cron.service process /bin/sh', 'main'],
  ['ssh@a.service process /bin/sh', 'main'],
  ['sftp.service process /usr/sbin/sshd', 'main'],
])('a stop of %s must end: %s', ([facts, scope]) => {
  expect(rule(`stop_scope ${facts}`).stdout.trim()).toBe(scope);
});

const selected = (scope: string, ...lines: readonly string[]): readonly string[] =>
  execFileSync('awk', ['-v', `scope=${scope}`, '-f', join(drivers, 'systemd-workers.awk')], {
    input: `start 10 1000 1500\nsession 20\nlistens 60\n${lines.map((line) => `process ${line}\n`).join('')}`,
    encoding: 'utf8',
  }).match(/^\d+/gm) ?? [];

test.for([
  ['the main process, and a worker that it forked much later', ['10 10 1000', '11 10 9000'], ['10', '11']],
  ['a worker of a recorded session, without the main process', ['21 20 9000'], ['21']],
  ['a worker that detached during the start, and its child', ['30 30 1400', '31 30 9000'], ['30', '31']],
  ['a server that detached much later, and its worker', ['60 60 9000', '61 60 9100'], ['60', '61']],
  ['a login after the start', ['40 40 1600', '41 40 1700'], []],
  ['a login from before the start, with a new process', ['50 50 500', '51 50 1200'], []],
] as const)('the workers among %s', ([, processes, expected]) => {
  expect(selected('workers', ...processes)).toEqual(expected);
});

test('a service that hosts sessions loses only its main process', () => {
  expect(selected('main', '10 10 1000', '11 10 1100', '30 30 1400', '60 60 9000')).toEqual(['10']);
});
