/** The decisions of the driver for systemd units. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { packageBeingInstalled } from '../../drivers/systemd/external-start.ts';
import {
  daemonUnits,
  expiryStatuses,
  hasFinished,
  isTightLoop,
  type Job,
  mayKillEarly,
  needsMoreTime,
  parseSettings,
  restartSetting,
  selectWorkers,
  stopScope,
  stopsToRelease,
} from '../../drivers/systemd/rules.ts';
import { parseUnit } from '../../drivers/systemd/unit.ts';
import { isStartedAccordingTo } from '../../src/unit-files.ts';

test.for([
  ['a job that exited with 0', ['simple', '', 'success', 1, 0, 100, 101], true],
  ['a job that would be repeated after an error', ['exec', 'on-failure', 'success', 1, 0, 100, 101], true],
  ['a job that failed', ['simple', '', 'exit-code', 1, 3, 100, 101], false],
  ['a server that was stopped', ['simple', '', 'success', 1, 0, 101, 100], false],
  ['a server that was terminated by a signal', ['simple', '', 'success', 2, 15, 100, 101], false],
  ['a server that must always run', ['simple', 'always', 'success', 1, 0, 100, 101], false],
  ['a daemon', ['forking', '', 'success', 1, 0, 100, 101], false],
] as const)(
  '%s (%s) has finished: %s',
  ([, [type, restart, result, mainCode, mainStatus, mainExitUs, activeExitUs], expected]) => {
    const unit = { ...parseUnit('a.service', {}), type, result, mainCode, mainStatus, mainExitUs, activeExitUs };
    expect(hasFinished(unit, restart)).toBe(expected);
  },
);

test.for([
  ['always', 'on-success'],
  ['on-success', 'on-success'],
  ['on-failure', 'no'],
  ['on-abnormal', 'no'],
  ['', 'no'],
] as const)('a unit with Restart=%s runs with Restart=%s', ([own, expected]) => {
  expect(restartSetting(own)).toBe(expected);
});

test.for([
  ['always', '1d', '', 'SIGTERM 143 0'],
  ['on-failure', '8', 'notify', 'SIGTERM 143'],
  ['on-success', '8', '', ''],
  ['no', '8', '', ''],
  ['always', '', '', ''],
  ['always', 'infinity', '', ''],
  ['on-failure', '8', 'oneshot', ''],
] as const)(
  'with Restart=%s, RuntimeMaxSec=%s and Type=%s, the planned exits are "%s"',
  ([restart, max, type, expected]) => {
    expect(expiryStatuses(restart, max, type)).toBe(expected);
  },
);

test.for([
  ['exits immediately', [20, 5000, 100], true],
  ['exits immediately, with RestartSec=1', [10, 12_000, 1000], true],
  ['has exited only a few times', [9, 1000, 100], false],
  ['works for a second', [10, 11_000, 100], false],
  ['polls every two seconds', [10, 20_100, 2000], false],
] as const)('a service that %s (%s) is in a tight loop: %s', ([, [restarts, elapsedMs, delayMs], expected]) => {
  expect(isTightLoop(restarts, elapsedMs, delayMs)).toBe(expected);
});

const infinityUs = 2 ** 64;

test.for([
  [90e6, 180_000, true],
  [5e6, 30_000, true],
  [180e6, 180_000, false],
  [3600e6, 180_000, false],
  [infinityUs, 180_000, false],
  [0, 180_000, false],
  [5e6, 100_000, false],
  [5e6, 20_000, false],
] as const)("a unit's timeout of %d µs is raised to an operation's of %d ms: %s", ([own, ms, expected]) => {
  expect(needsMoreTime(parseUnit('a.service', { TimeoutStopUSec: own }).stopTimeoutMs, ms)).toBe(expected);
});

test.for([
  ['the defaults', [true, '', 100_000], true],
  ['SendSIGKILL=no', [false, '', 100_000], false],
  ['its own TimeoutStopSec', [true, 'TimeoutStopSec=90', 100_000], false],
  ['its own TimeoutSec', [true, 'TimeoutSec=90', 100_000], false],
  ['a longer stop timeout', [true, '', 120_000], false],
  ['a shorter stop timeout', [true, '', 60_000], false],
] as const)('a hung service with %s (%s) may be killed early: %s', ([, [sendsSigkill, file, ms], expected]) => {
  expect(mayKillEarly(sendsSigkill, parseSettings([file]).get('TimeoutStopSec') ?? '', ms)).toBe(expected);
});

test('the last file that has a setting decides, and comments do not count', () => {
  const files = ['[Service]\nRestart=always\nType=exec\n', '[Service]\r\n Restart = on-failure \r\n#Type=forking\r\n'];
  expect(Object.fromEntries(parseSettings(files))).toEqual({ Restart: 'on-failure', Type: 'exec' });
});

test.for([
  ['queue.service', '/bin/queue', 'workers'],
  ['queue.service', '', 'workers'],
  ['cron.service', '/bin/sh', 'main'],
  ['ssh@a.service', '/bin/sh', 'main'],
  ['sftp.service', '/usr/sbin/sshd', 'main'],
  ['shop.service', '/usr/bin/env podman run shop', 'main'],
] as const)('a stop of %s (%s) with KillMode=process must end: %s', ([name, line, scope]) => {
  const argv = line.split(' ');
  expect(stopScope(parseUnit(name, { ExecStart: [[argv[0], argv]] }))).toBe(scope);
});

const record = { starts: [{ mainPid: 10, from: 1000, until: 1500 }], sessions: [20] };

const selected = (scope: 'workers' | 'main', ...lines: readonly string[]): readonly number[] => {
  const processes = lines.map((line) => {
    const [pid = 0, session = 0, startTicks = 0] = line.split(' ').map(Number);
    return { pid, session, startTicks };
  });
  return selectWorkers(scope, record, processes, [60]).map(({ pid }) => pid);
};

test.for([
  ['the main process, and a worker that it forked much later', ['10 10 1000', '11 10 9000'], [10, 11]],
  ['a worker of a recorded session, without the main process', ['21 20 9000'], [21]],
  ['a worker that detached during the start, and its child', ['30 30 1400', '31 30 9000'], [30, 31]],
  ['a server that detached much later, and its worker', ['60 60 9000', '61 60 9100'], [60, 61]],
  ['a login after the start', ['40 40 1600', '41 40 1700'], []],
  ['a login from before the start, with a new process', ['50 50 500', '51 50 1200'], []],
] as const)('the workers among %s', ([, processes, expected]) => {
  expect(selected('workers', ...processes)).toEqual(expected);
});

test('a service that hosts sessions loses only its main process', () => {
  expect(selected('main', '10 10 1000', '11 10 1100', '30 30 1400', '60 60 9000')).toEqual([10]);
});

test('a stop ends the main process and every listener, and never only a part of a session', async () => {
  const process = fc.record({
    pid: fc.integer({ min: 8, max: 20 }),
    session: fc.integer({ min: 17, max: 22 }),
    startTicks: fc.nat(3000),
  });
  const processes = fc.uniqueArray(process, { selector: ({ pid }) => pid });
  await fc.assert(
    fc.property(processes, fc.array(fc.integer({ min: 8, max: 20 }), { maxLength: 2 }), (all, listeners) => {
      const workers = selectWorkers('workers', record, all, listeners);
      const spared = all.filter((one) => !workers.includes(one));
      expect(spared.filter(({ pid }) => pid === 10 || listeners.includes(pid))).toEqual([]);
      expect(spared.filter(({ session }) => workers.some((one) => one.session === session))).toEqual([]);
    }),
  );
});

const waiting = (unit: string): Job => ({ unit, type: 'stop', state: 'waiting' });
const daemonStop: Job = { unit: 'systoled.service', type: 'stop', state: 'running' };

/** Units that are each ordered before some later ones, and perhaps before the daemon. */
const services = fc
  .array(fc.tuple(fc.subarray([1, 2, 3, 4]), fc.boolean()), { minLength: 1, maxLength: 5 })
  .map((rows) =>
    rows.map(([later, hasDropIn], index) => ({
      id: `u${index}`,
      before: [
        ...later.filter((other) => other > index).map((other) => `u${other}`),
        ...(hasDropIn ? daemonUnits : []),
      ],
    })),
  );

test("while the daemon is being stopped, all of a service's units stop, in systemd's order", async () => {
  await fc.assert(
    fc.property(services, fc.boolean(), (service, isOverdue) => {
      const left = new Set(service.map(({ id }) => id));
      while (left.size > 0) {
        const released = stopsToRelease(service, [daemonStop, ...[...left].map(waiting)], isOverdue);
        expect(released).not.toEqual([]);
        const early = service.filter(
          ({ id, before }) => released.includes(id) && before.some((other) => left.has(other)),
        );
        expect(early).toEqual([]);
        for (const id of released) left.delete(id);
      }
    }),
  );
});

test('no stop is released unless the daemon or the system is being stopped', async () => {
  await fc.assert(
    fc.property(services, (service) => {
      const jobs = [{ ...daemonStop, type: 'start' }, ...service.map(({ id }) => waiting(id))];
      expect(stopsToRelease(service, jobs, false)).toEqual([]);
    }),
  );
});

test('a unit outside the service stops first, unless it holds up a system shutdown', () => {
  const service = [{ id: 'db', before: ['app', ...daemonUnits] }];
  const jobs = [daemonStop, waiting('db'), waiting('app')];
  expect([stopsToRelease(service, jobs, false), stopsToRelease(service, jobs, true)]).toEqual([[], ['db']]);
});

test.for([
  [[], false],
  [['order'], true],
  [['order', 'prepared'], false],
  [['order', 'prepared', 'started'], true],
] as const)('a unit with the files %j was started by the cluster: %s', ([files, expected]) => {
  expect(isStartedAccordingTo((file) => files.some((one) => one === file))).toBe(expected);
});

test.for([
  ['12:00:10', 'nginx'],
  ['12:00:30', undefined],
  ['11:59:00', undefined],
] as const)('a unit that starts at %s is started by the package %s', ([time, expected]) => {
  const log =
    '2027-01-05 12:00:05 configure nginx:amd64 1.2 <none>\n2027-01-05 12:00:20 status installed nginx:amd64 1.2\n';
  expect(packageBeingInstalled(log, new Date(`2027-01-05T${time}`).getTime() / 1000)).toBe(expected);
});
