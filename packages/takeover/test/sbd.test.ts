import { sbdStopProblem, type TakeoverFacts } from '@systole/api';
import { expect, test } from 'vitest';
import { readCibXml } from '../../cli/src/shell/cib-xml.ts';
import { takenWatchdogProblem, unreadDisksProblem } from '../src/sbd.ts';
import type { World } from '../src/steps.ts';

const machine = (hasWatchdog: boolean, hasDisks: boolean, enabled = ['sbd']): TakeoverFacts => ({
  isOpen: true,
  boot: 'systole',
  units: { corosync: 'stopped', 'corosync-qdevice': 'stopped', pacemaker: 'stopped' },
  saved: { run: 'first', at: 0, wasInMaintenance: false, enabled, file: '' },
  selfFencing: { hasWatchdog, hasDisks },
});

const worldOf = (...machines: readonly (TakeoverFacts | undefined)[]): World => ({
  isAdopted: true,
  machines: new Map(machines.map((facts, index) => [`n${index + 1}`, facts])),
});

const fencedBy = (agent: string) =>
  readCibXml(
    `<cib><configuration><resources><primitive id="disk" class="stonith" type="${agent}"/></resources></configuration></cib>`,
    'cib.xml',
  ).cib.configuration;

test('fence_sbd is trusted only if every node reads its disks and has a watchdog', () => {
  const world = worldOf(machine(true, true), machine(true, false), machine(false, true), undefined);
  expect(unreadDisksProblem(world, fencedBy('fence_sbd'))).toContain('disk would report n2, n3, n4 as fenced');
  expect(unreadDisksProblem(world, fencedBy('fence_disk'))).toBeUndefined();
  expect(unreadDisksProblem(worldOf(machine(true, true)), fencedBy('fence_sbd'))).toBeUndefined();
});

test('a rollback needs the watchdog to be free on every node that ran sbd', () => {
  const free = [machine(false, false), machine(true, false, [])];
  expect(takenWatchdogProblem(worldOf(...free))).toBeUndefined();
  expect(takenWatchdogProblem(worldOf(...free, machine(true, false)))).toContain('systoled holds on n3.');
});

test.for([
  ['', 'watchdog0', true],
  ['#SBD_WATCHDOG_DEV=/dev/watchdog1', 'watchdog1', false],
  ['SBD_WATCHDOG_DEV="/dev/watchdog1"', 'watchdog1', true],
  ['SBD_WATCHDOG_DEV=/dev/watchdog1', 'watchdog0', false],
] as const)('with settings %j and nowayout on %s, sbd must keep running: %s', ([settings, name, must]) => {
  const files = new Map([
    ['/etc/default/sbd', settings],
    [`/sys/class/watchdog/${name}/nowayout`, '1\n'],
  ]);
  expect(sbdStopProblem((path) => files.get(path) ?? '') !== undefined).toBe(must);
});
