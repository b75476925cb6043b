/**
 * Systemd units as resources, and the daemon under its own unit, with a real systemd as the init process of a sandbox.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? needs('/lib/systemd/systemd', '/usr/lib/ocf/resource.d/heartbeat/anything').unmet;

/** The results that a script in the sandbox prints. */
function found(script: string, ...debianPackage: readonly string[]): Promise<ReadonlyMap<string, unknown>> {
  const sandbox = join(root, 'test', 'netns', 'sandbox');
  const argv = [process.execPath, join(sandbox, script), ...debianPackage];
  return new Promise((resolve, reject) => {
    execFile(join(sandbox, 'enter-systemd'), argv, { timeout: 300_000 }, (error, stdout, stderr) => {
      if (error !== null) return reject(new Error(`${error.message}\n${stdout}\n${stderr}`));
      const lines = stdout.split('\n').filter((line) => line.startsWith('{"found"'));
      resolve(
        new Map(
          lines
            .map((line) => JSON.parse(line) as { readonly found: string; readonly value: unknown })
            .map((one) => [one.found, one.value]),
        ),
      );
    });
  });
}

describe('with a real systemd', skipIf(reason), () => {
  test('units are started, stopped and monitored as resources', { timeout: 300_000 }, async () => {
    const all = await found('systemd-cases.ts');
    const launcher = {
      running: '7 0, 0 0, 0 0, 0 0',
      afterStop: 'inactive',
      dead: String.raw`7 0 store@a\x2db.service was killed by signal 9 (SIGKILL)`,
      stop: '0 0',
    };
    expect(Object.fromEntries(all)).toEqual({
      'a template: probe, start, again, monitor': '7 0, 0 0, 0 0, 0 0',
      'while it runs under us': {
        restart: 'on-success',
        before: true,
        description: 'Cluster Controlled lab@3',
        dropIn: true,
      },
      'after its death: monitor, start, monitor, stop, again, probe': '7 0, 0 0, 0 0, 0 0, 0 0, 7 0',
      'once it is stopped': { restart: 'always', dropIn: false },
      'more deaths in a row than systemd would allow: stop, start, restart': ['0 0, 0 0, on-success'],
      'dead, handed back, and started later: restart': 'on-success',
      'dead: stop': '0 0',
      'a unit that Pacemaker has left running': {
        probe: '0 0',
        restart: 'on-success',
        before: ['systole.slice'],
        isSame: true,
        files: ['50-systole.conf', 'systole-started', 'zz-systole.conf'],
      },
      'a unit that is not there: probe, start, stop': '7 0, 5 7, 0 0',
      'a unit whose program is not there: start': '1 0',
      'a unit that logs why it fails: output': expect.stringContaining('unknown directive, password=******') as string,
      'a socket: probe, start, monitor, stop': '7 0, 0 0, 0 0, 0 0',
      'a part that cannot start': String.raw`1 0 store@a\x2db.service cannot start: its EnvironmentFile /run/store.env does not exist`,
      'systemd:store, a launcher': launcher,
      'lsb:store, a launcher': launcher,
      'a part that runs without its launcher: probe, stop, probe': '0 0, 0 0, 7 0',
      'a server whose part has stopped: monitor': 190,
      'a stray copy that is still starting: probe': expect.stringMatching(/^0 .*started outside the cluster/) as string,
      'after systemctl edit: restart': 'on-success',
      'stops that hang: a server, one without SIGKILL, a launcher': [
        '0 0 forced stop',
        '0 0 forced stop',
        '1 0 still running after the stop',
      ],
      'processes that are left': '0',
      'a target: monitor after its job has finished, and after a server was stopped': [0, 1],
      'queue: stop, workers': ['0 0', 0],
      'unkilled: stop, workers': ['0 0', 0],
      'workers without their main process: probe, stop, probe, workers': ['1 0, 0 0, 7 0', 0],
      'a job scheduler: stop, probe, jobs': ['0 0, 7 0', 1],
      "operations that allow more time than the unit: start, stop, saved, the cluster's drop-ins": [
        '0 0',
        '0 0',
        true,
        false,
      ],
      'a unit that systemd kills: stop, again': [
        '0 0 forced stop: deaf.service did not stop within its TimeoutStopSec, so its processes were killed',
        '0 0',
      ],
      'a timer whose job finishes: stop, done': ['0 0', true],
      'a timer whose job continues: stop, job': [
        '0 0 forced stop: the job job@long.service had not finished after 8 s, so it was terminated',
        '0',
      ],
      'a job without its timer: probe, stop, probe': '0 0, 0 0, 7 0',
      'a job in two steps: stop, done, its database': ['0 0', true, 'active'],
      'a timer with a target: stop, its steps, a shared unit': [
        expect.stringMatching(/^0 0 forced stop: the job \S*step\.service had not finished/) as string,
        '0',
        '0',
        'activating',
      ],
      'a path: stop, its service': ['0 0', 'inactive'],
      'a worker that exits with 0: monitor, stop, state': [0, '0 0', 'dead'],
      'a worker that exits with 75: monitor, stop, state': [0, '0 0', expect.stringMatching(/^(?:dead|failed)$/)],
      'a worker that exits with 1: monitor, stop, state': [7, '0 0', 'failed'],
      'an expired RuntimeMaxSec: monitor, restarting, another unit restarting': [0, true, false],
      'a tight loop of exits: stop, probe': '0 0, 7 0',
      'a unit that logs a lot before it fails: output': expect.stringContaining('FATAL: no key') as string,
      'a unit on its way is waited for': { probe: '0 0', start: '0 0' },
      'one that stays on its way has failed': {
        result: expect.stringMatching(/^1 /) as string,
        // Either the driver or the executor times out first.
        reason: expect.stringMatching(/still activating|did not finish within/) as string,
      },
      'monitors while systemd re-executes itself': ['0 0'],
      'a stop and a start meanwhile': '0 0, 0 0',
      'a service is the init script where there is one: start': '0 0',
      'its script ran': 'start',
      'else the unit: start, monitor, stop': '0 0, 0 0, 0 0',
      end: true,
    });
  });

  test('the driver reloads systemd only when it must, and keeps its connection', { timeout: 300_000 }, async () => {
    expect(Object.fromEntries(await found('systemd-driver-cases.ts'))).toEqual({
      'units that systemd unloads: reloads for start and stop': [0, 0],
      'units that systemd keeps loaded share their reloads': [true, true],
      'prepared units: reloads for prepare, again, start, recovery, stop': [1, 0, 0, 0, 0],
      'a prepared unit: probe, Restart, TimeoutStartSec': [7, 'on-success', '3min'],
      'a prepared unit that an operator starts: probe': expect.stringContaining(
        'started outside the cluster',
      ) as string,
      'a lower start timeout: TimeoutStartSec': '2min',
      'a prepared unit whose file was edited: Restart after the start': 'no',
      'released: Restart of a stopped unit, of a running one, and after its stop': ['always', 'on-success', 'always'],
      'files that are left': [],
      'a unit with drop-ins and no marker: probe, same process, reloads': [{ code: 0, log: [] }, true, 0],
      'a unit with a part that was killed: stop': 0,
      'while the daemon is being stopped: start, stop': [0, 0],
      'while its slice is being stopped too: stop, order, stop of a stopped unit': [0, 'app\npart\nwhole\n', 0],
      'while a unit is starting: the state of a daemon that starts': 'active',
      'monitors of a healthy unit: codes, programs': [[0], 0],
      'monitors while systemd reloads and re-executes itself': [0],
      'a crash after that: monitor': 7,
      end: true,
    });
  });

  test(
    'the Debian package installs a daemon that systemd starts, restarts and stops, and whose services outlive it',
    { timeout: 240_000 },
    async () => {
      const all = await found('systemd-cases.ts', await buildDebianPackage());
      expect(Object.fromEntries(all)).toEqual({
        'crm, without crmsh': { says: 'systole', completes: true },
        'crm, beside crmsh': { says: 'crmsh', completes: false },
        'crm, after its removal': { says: 'crmsh', completes: false },
        verified: '',
        enabled: 'enabled',
        'a start before the setup': expect.stringMatching(
          /cannot read \/etc\/systole\/systole.yaml.*cluster init/s,
        ) as string,
        'health, with an unguarded unit enabled at boot': expect.stringContaining(
          'witness.service is enabled at boot',
        ) as string,
        started: { active: 'active', answers: 0 },
        status: expect.stringContaining('alpha') as string,
        'nothing listens': 'inactive',
        monitoring: {
          isUp: true,
          user: 'systole-console',
          capabilities: '0000000000000000',
          health: 'OK', // nothing needs fencing yet
        },
        'closed again': 'success',
        cgroups: { daemon: 'systoled.service', service: 'systole-resources.service' },
        'a killed daemon comes back, and its service has not noticed': { same: true, restarts: '1' },
        'a unit that dies is noticed': true,
        'restarted: another process': true,
        'a unit is stopped before the daemon ends': 'deactivating',
        stopped: { result: 'success', sleeper: false },
        disabled: 'disabled',
        arbiter: 'active',
        removed: { daemon: 'inactive', key: true },
        purged: [],
        end: true,
      });
    },
  );
});
