import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemctlOutput } from '@systole/machine/system/systemctl';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Takeover } from '../../src/host/takeover/takeover.ts';

const path = process.env['PATH'];
let directory = '';
let takeover: Takeover;
let areCommandsRedirected = false;
let mountError: Error | undefined;
let problems: string[] = [];

const program = (name: string, text: string): void => {
  writeFileSync(join(directory, 'bin', name), `#!/bin/sh\n${text}\n`);
  chmodSync(join(directory, 'bin', name), 0o755);
};
/** The systemctl commands that were run, excluding queries. */
const told = (): readonly string[] => {
  const file = join(directory, 'told');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : [];
  rmSync(file, { force: true });
  return lines.filter((line) => !line.startsWith('is-'));
};

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-takeover-'));
  for (const name of ['bin', 'lasting', 'run/web.service.d', 'state/takeover'])
    mkdirSync(join(directory, name), { recursive: true });
  process.env['PATH'] = `${join(directory, 'bin')}:${path}`;
  program('cibadmin', 'echo "<cib/>"');
  program(
    'systemctl',
    `echo "$*" >>${directory}/told
case $* in
is-enabled*corosync.service | is-enabled*pacemaker.service) echo enabled ;;
is-enabled*) echo disabled && exit 1 ;;
is-active*pacemaker.service) echo deactivating && exit 3 ;;
is-active*corosync.service) echo active ;;
is-active*) echo inactive && exit 3 ;;
esac`,
  );
  const directories = { lasting: join(directory, 'lasting'), untilBoot: join(directory, 'run') };
  [areCommandsRedirected, mountError, problems] = [false, undefined, []];
  const redirect = (isRedirected: boolean): Promise<void> => {
    if (mountError !== undefined) return Promise.reject(mountError);
    areCommandsRedirected = isRedirected;
    return Promise.resolve();
  };
  takeover = new Takeover(
    join(directory, 'state'),
    '/etc/systole/systole.yaml',
    { hasWatchdog: false, hasDisks: false },
    {
      commands: { apply: () => redirect(true), withdraw: () => redirect(false) },
      onProblem: (text) => problems.push(text),
    },
    directories,
  );
});
afterEach(() => {
  process.env['PATH'] = path;
  rmSync(directory, { recursive: true });
});

const save = { type: 'save', run: 'first', wasInMaintenance: false } as const;

test('a machine reports its units, saves the CIB, and does not wait for units to start or stop', async () => {
  const facts = await takeover.carryOut([save, { type: 'unit', unit: 'pacemaker', to: 'stopped' }]);
  expect(facts).toMatchObject({
    isOpen: true,
    boot: 'pacemaker',
    units: { corosync: 'running', 'corosync-qdevice': 'stopped', pacemaker: 'moving' },
    saved: { run: 'first', wasInMaintenance: false, enabled: ['corosync', 'pacemaker'] },
  });
  expect(facts.problem).toBeUndefined();
  expect(readFileSync(facts.saved?.file ?? '', 'utf8')).toBe('<cib/>\n');
  expect(told()).toEqual(['daemon-reload', 'enable systoled', '--no-block stop pacemaker.service']);
  expect((await takeover.carryOut([{ type: 'close' }])).saved).toBeUndefined();
});

test('one cluster manager is enabled at boot and the other is blocked; running units are switched too', async () => {
  const unit = join(directory, 'run', 'web.service.d');
  writeFileSync(join(unit, '50-systole.conf'), '[Unit]\nBefore=systoled.service systole-remote.service\n');
  writeFileSync(join(directory, 'state', 'takeover', 'beside'), '');
  await takeover.carryOut([save]);
  told();
  expect(takeover.isBeside).toBe(true);

  expect(await takeover.carryOut([{ type: 'boot', manager: 'systole' }])).toMatchObject({ boot: 'systole' });
  expect(takeover.isBeside).toBe(false);
  expect(told()).toEqual([
    'disable corosync pacemaker',
    'daemon-reload',
    'daemon-reload',
    'enable systoled',
    'daemon-reload',
  ]);
  const guard = join(directory, 'lasting', 'pacemaker.service.d', '50-systole.conf');
  expect(readFileSync(guard, 'utf8')).toContain('ConditionPathExists=!/etc/systole/systole.yaml');

  expect(await takeover.carryOut([{ type: 'boot', manager: 'pacemaker' }])).toMatchObject({ boot: 'pacemaker' });
  expect(takeover.isBeside).toBe(true);
  expect(told()).toEqual(['daemon-reload', 'enable corosync pacemaker']);
  expect(existsSync(join(unit, '50-systole.conf'))).toBe(false);
  expect(readFileSync(join(unit, '50-pacemaker.conf'), 'utf8')).toContain(
    'Before=pacemaker.service pacemaker_remote.service\n',
  );
});

test("redirects Pacemaker's commands and locks its unit from the switch until the rollback, also across a restart", async () => {
  const refusal = join(directory, 'run', 'pacemaker.service.d', '50-systole-refuse.conf');
  const state = (): readonly boolean[] => [areCommandsRedirected, existsSync(refusal)];
  await takeover.standIn();
  expect(state()).toEqual([false, false]);
  await takeover.carryOut([save, { type: 'boot', manager: 'systole' }]);
  expect(state()).toEqual([true, true]);
  await takeover.standDown();
  expect(state()).toEqual([false, true]);
  await takeover.standIn();
  expect(state()).toEqual([true, true]);
  await takeover.carryOut([{ type: 'boot', manager: 'pacemaker' }]);
  expect(state()).toEqual([false, false]);

  await takeover.carryOut([{ type: 'boot', manager: 'systole' }, { type: 'forget' }]);
  await takeover.standIn();
  expect(state()).toEqual([false, true]);
});

test("does not create systemd's runtime directory on a machine without systemd", async () => {
  rmSync(join(directory, 'run'), { recursive: true });
  await takeover.carryOut([save, { type: 'boot', manager: 'systole' }]);
  expect([areCommandsRedirected, existsSync(join(directory, 'run'))]).toEqual([true, false]);
});

test('a failed redirection does not fail the switch, but Pacemaker is not handed the node with redirected commands', async () => {
  mountError = new Error('permission denied');
  expect((await takeover.carryOut([save, { type: 'boot', manager: 'systole' }])).problem).toBeUndefined();
  expect(problems).toEqual([expect.stringContaining('permission denied')]);
  expect(await takeover.carryOut([{ type: 'boot', manager: 'pacemaker' }])).toMatchObject({
    boot: 'systole',
    problem: 'boot: permission denied',
  });
});

test.for([{ type: 'close' }, { type: 'unit', unit: 'pacemaker', to: 'running' }] as const)(
  'from the save until $type, Pacemaker does not start at boot, and sbd stops with it',
  async (act) => {
    const dropIn = join(directory, 'lasting', 'pacemaker.service.d', '50-systole-switch.conf');
    await takeover.carryOut([save]);
    expect(readFileSync(dropIn, 'utf8')).toMatch(/ConditionPathExists=![^]*ExecStopPost=.* kill .*sbd/u);
    await takeover.carryOut([act]);
    expect(existsSync(dropIn)).toBe(false);
  },
);

test('a machine reports that it has rebooted since the CIB was saved', async () => {
  const { saved, hasRebooted } = await takeover.carryOut([save]);
  expect(hasRebooted).toBe(false);
  writeFileSync(join(directory, 'state', 'takeover', 'saved.json'), JSON.stringify({ ...saved, bootId: 'earlier' }));
  expect(await takeover.carryOut([])).toMatchObject({ hasRebooted: true });
});

test('a failure is reported and aborts the request; nothing is done without a takeover in progress', async () => {
  program('cibadmin', 'echo "no connection" >&2; exit 1');
  const failed = await takeover.carryOut([save, { type: 'unit', unit: 'pacemaker', to: 'stopped' }]);
  expect(failed.problem).toBe('save: no connection');
  expect(failed.saved).toBeUndefined();
  expect(told()).toEqual([]);

  expect(await takeover.carryOut([{ type: 'forget' }])).toMatchObject({ isOpen: false });
  const closed = await takeover.carryOut([{ type: 'unit', unit: 'pacemaker', to: 'stopped' }]);
  expect(closed.problem).toContain('systole takeover begin');
  expect(told()).toEqual([]);
});

test('a machine without systemd has no units, and reports that when asked to stop one', async () => {
  process.env['PATH'] = join(directory, 'nothing');
  const facts = await takeover.carryOut([{ type: 'unit', unit: 'pacemaker', to: 'stopped' }]);
  expect(facts.units).toEqual({ corosync: 'stopped', 'corosync-qdevice': 'stopped', pacemaker: 'stopped' });
  expect(facts.problem).toContain('systemctl');
});

test("a systemctl query that hangs fails at its caller's timeout", async () => {
  program('systemctl', 'exec sleep 600');
  await expect(systemctlOutput(20, 'is-active', 'pacemaker.service')).rejects.toMatchObject({ killed: true });
});
