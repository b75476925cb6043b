/**
 * Tests the driver for units as the resident process calls it: in one process, with one connection to systemd.
 * `systemd.test.ts` runs it in a sandbox with systemd as init. It prints each result as a JSON line.
 */
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { agent } from '../../../packages/ra/drivers/systemd/agent.ts';
import { callAgent } from '../../../packages/ra/test/call-agent.ts';
import { run, tryRun, until } from '../../lab/command.ts';

const found = (what: string, value: unknown): void =>
  void process.stdout.write(`${JSON.stringify({ found: what, value })}\n`);

const show = async (unit: string, property: string): Promise<string> =>
  (await run(['systemctl', 'show', '--value', `--property=${property}`, '--', unit])).trim();

const instances = (template: string): readonly string[] =>
  Array.from({ length: 8 }, (_, n) => `${template}@${n}.service`);
const [loose, kept] = [instances('loose'), instances('kept')];

const server = '[Service]\nRestart=always\nExecStart=/bin/sleep infinity\n';
const logsStop = (name: string): string => `${server}ExecStop=/bin/sh -c 'sleep 0.3; echo ${name} >>/run/stops'\n`;
const waitFor = (file: string): string => `/bin/sh -c 'until [ -e /run/${file} ]; do sleep 0.1; done'`;
const units: Readonly<Record<string, string>> = {
  'loose@.service': server,
  'kept@.service': server,
  'edited.service': server,
  // systemd keeps a unit in memory while an active one refers to it.
  'keeper.service': `[Unit]\nAfter=${kept.join(' ')} edited.service\n${server}`,
  'systoled.service': `${server}Slice=systole.slice\nExecStop=${waitFor('daemon-done')}\n`,
  'slow.service': `${server}ExecStartPre=${waitFor('slow-ready')}\n`,
  'whole.service': `[Unit]\nWants=part.service\n${logsStop('whole')}`,
  'part.service': `[Unit]\nPartOf=whole.service\nAfter=whole.service\n${logsStop('part')}`,
  'app.service': `[Unit]\nRequires=whole.service\nAfter=part.service\n${logsStop('app')}`,
};

const act = (action: string, unit: string, environment: Readonly<Record<string, string>> = {}) =>
  callAgent(agent, { args: [action, unit], environment: { PATH: '/usr/bin:/bin', ...environment } });

async function must(action: string, names: readonly string[], timeoutMs = 100_000): Promise<void> {
  for (const answer of await Promise.all(
    names.map((name) => act(action, name, { SYSTOLE_TIMEOUT_MS: `${timeoutMs}` })),
  ))
    if (answer.code !== 0) throw new Error(`${action}: ${JSON.stringify(answer)}`);
}

async function prepare(names: readonly string[], startTimeoutMs = 180_000): Promise<void> {
  const stdin = JSON.stringify(names.map((unit) => ({ unit, startTimeoutMs })));
  const answer = await callAgent(agent, { args: ['prepare'], stdin });
  if (answer.code !== 0) throw new Error(`prepare: ${JSON.stringify(answer)}`);
}

async function reloadsOf(work: () => Promise<unknown>): Promise<number> {
  writeFileSync('/run/reloads', '');
  await work();
  return readFileSync('/run/reloads').length;
}

async function crash(unit: string): Promise<void> {
  await run(['systemctl', 'kill', '-s', 'KILL', unit]);
  await until('it is dead', async () => (await show(unit, 'ActiveState')) === 'failed');
}

async function reloadCases(): Promise<void> {
  const [one, other] = ['kept@0.service', 'kept@1.service'];
  // One at a time: systemd misses a new directory that appears within a clock tick of its last look.
  found('units that systemd unloads: reloads for start and stop', [
    await reloadsOf(() => must('start', loose.slice(0, 1))),
    await reloadsOf(() => must('stop', loose.slice(0, 1))),
  ]);
  found('units that systemd keeps loaded share their reloads', [
    (await reloadsOf(() => must('start', kept))) < kept.length / 2,
    (await reloadsOf(() => must('stop', kept))) < kept.length / 2,
  ]);
  const all = [...loose, ...kept, 'edited.service'];
  found('prepared units: reloads for prepare, again, start, recovery, stop', [
    await reloadsOf(() => prepare(all)),
    await reloadsOf(() => prepare(all)),
    await reloadsOf(() => must('start', all, 180_000)),
    await reloadsOf(async () => {
      await crash(one);
      await must('stop', [one]);
      await must('start', [one], 180_000);
    }),
    await reloadsOf(() => must('stop', all)),
  ]);
  found('a prepared unit: probe, Restart, TimeoutStartSec', [
    (await act('monitor', one)).code,
    await show(one, 'Restart'),
    await show(one, 'TimeoutStartUSec'),
  ]);
  await run(['systemctl', 'start', one]);
  found('a prepared unit that an operator starts: probe', (await act('monitor', one)).reason);
  await must('stop', [one]);
  await prepare(all, 120_000);
  found('a lower start timeout: TimeoutStartSec', await show(one, 'TimeoutStartUSec'));
  writeFileSync('/etc/systemd/system/edited.service', server.replace('always', 'on-failure'));
  await must('start', ['edited.service'], 120_000);
  found('a prepared unit whose file was edited: Restart after the start', await show('edited', 'Restart'));
  await must('stop', ['edited.service']);

  await must('start', [other], 120_000);
  await prepare([]);
  found('released: Restart of a stopped unit, of a running one, and after its stop', [
    await show(one, 'Restart'),
    await show(other, 'Restart'),
    await must('stop', [other]).then(() => show(other, 'Restart')),
  ]);
  found('files that are left', globSync('/run/systemd/system/*.d'));

  await must('start', [one]);
  rmSync(`/run/systemd/system/${one}.d/systole-started`);
  const pid = await show(one, 'MainPID');
  const reloads = await reloadsOf(() => prepare([one], 100_000));
  found('a unit with drop-ins and no marker: probe, same process, reloads', [
    await act('monitor', one),
    (await show(one, 'MainPID')) === pid,
    reloads,
  ]);
  await must('stop', [one]);
}

async function killCases(): Promise<void> {
  const script = fileURLToPath(new URL('../../../packages/ra/drivers/systemd-unit', import.meta.url));
  const service = ['whole.service', 'part.service'];
  await must('start', ['whole.service']);
  await until('its part runs', async () => (await show('part', 'ActiveState')) === 'active');
  const pids = await Promise.all(service.map((name) => show(name, 'MainPID')));
  await run(['env', 'SYSTOLE_NODE=/bin/true', script, 'kill', 'whole.service']);
  const isSuspended = (pid: string): boolean => /^State:\sT/mu.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  await until('a kill suspends the unit and its part without Node.js', () => pids.every(isSuspended));
  await must('kill', ['whole.service']);
  await until('both are dead', () => pids.every((pid) => !existsSync(`/proc/${pid}`)));
  found('a unit with a part that was killed: stop', (await act('stop', 'whole.service')).code);
  rmSync('/run/stops', { force: true });
}

async function shutdownCases(): Promise<void> {
  await must('start', ['whole.service']);
  await run(['systemctl', 'start', 'app', 'systoled']);
  await run(['systemctl', 'stop', '--no-block', 'systoled']);
  found('while the daemon is being stopped: start, stop', [
    (await act('start', 'kept@0.service')).code,
    (await act('stop', 'kept@0.service')).code,
  ]);
  await run(['systemctl', 'stop', '--no-block', 'systole.slice']);
  found('while its slice is being stopped too: stop, order, stop of a stopped unit', [
    (await act('stop', 'whole.service')).code,
    readFileSync('/run/stops', 'utf8'),
    (await act('stop', 'kept@0.service')).code,
  ]);
  writeFileSync('/run/daemon-done', '');
  await until('the slice has stopped', async () => (await show('systole.slice', 'ActiveState')) === 'inactive');

  await run(['systemctl', 'start', 'systole.slice']);
  const starting = must('start', ['slow.service']);
  await until('it is starting', async () => (await show('slow', 'ActiveState')) === 'activating');
  await run(['systemctl', 'start', 'systoled']);
  found('while a unit is starting: the state of a daemon that starts', await show('systoled', 'ActiveState'));
  writeFileSync('/run/slow-ready', '');
  await starting;
}

async function monitorCases(): Promise<void> {
  const unit = 'loose@0.service';
  let programs = 0;
  const monitor = async (): Promise<number> => {
    const answer = await callAgent(agent, {
      args: ['monitor', unit],
      environment: { SYSTOLE_INTERVAL_MS: '1000' },
      run: () => {
        programs += 1;
        return Promise.resolve({ outcome: { type: 'exited', code: 0 }, stdout: '', stderr: '' });
      },
    });
    return answer.code;
  };
  await must('start', [unit]);
  const codes = new Set<number>();
  for (let n = 0; n < 10; n += 1) codes.add(await monitor());
  found('monitors of a healthy unit: codes, programs', [[...codes], programs]);
  let isOver = false;
  const restarts = (async () => {
    for (let n = 0; n < 8; n += 1) await tryRun(['systemctl', n % 2 === 0 ? 'daemon-reload' : 'daemon-reexec']);
    isOver = true;
  })();
  do codes.add(await monitor());
  while (!isOver);
  await restarts;
  found('monitors while systemd reloads and re-executes itself', [...codes]);
  await monitor();
  await crash(unit);
  found('a crash after that: monitor', await monitor());
}

try {
  for (const [name, text] of Object.entries(units)) writeFileSync(`/etc/systemd/system/${name}`, text);
  mkdirSync('/etc/systemd/system-generators', { recursive: true });
  writeFileSync('/etc/systemd/system-generators/count', '#!/bin/sh\necho >>/run/reloads\n', { mode: 0o755 });
  await run(['systemctl', 'daemon-reload']);
  await run(['systemctl', 'start', 'keeper']);
  await reloadCases();
  await killCases();
  await shutdownCases();
  await monitorCases();
  found('end', true);
} catch (error) {
  process.stdout.write(`${String(error)}\n`);
  process.exitCode = 1;
}
// The driver's connection stays open.
process.exit();
