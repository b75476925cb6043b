/**
 * Tests systemd units under the executor or, given a Debian package, the packaged daemon: `systemd-cases.ts [PACKAGE]`.
 * `systemd.test.ts` runs it in a sandbox with systemd as init. It prints each result as a JSON line.
 */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { MetricsAccess } from '@systole/api';
import { failureOutputOf, type OperationEnded } from '@systole/lrm';
import { parseAgentName } from '../../../packages/ra/test/parse-agent-name.ts';
import { run, tryRun, until } from '../../lab/command.ts';
import { Executor, ownPlaces } from '../../support/executor.ts';

const found = (what: string, value: unknown): void =>
  void process.stdout.write(`${JSON.stringify({ found: what, value })}\n`);

// -- units --------------------------------------------------------------------------------------------------------

const units: Readonly<Record<string, string>> = {
  'lab@.service': `[Unit]
Description=Lab %i
[Service]
Type=exec
Restart=always
RestartSec=0
ExecStart=/bin/sleep infinity
`,
  'slow@.service': `[Unit]
Description=takes its time
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sleep %i
ExecStop=/bin/sleep %i
`,
  'part.service': '[Unit]\nPartOf=lab@6.service\n[Service]\nExecStart=/bin/sleep infinity\n',
  'broken.service': '[Service]\nType=exec\nExecStart=/nowhere/to/be/found\n',
  'misconfigured.service': `[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'echo "unknown directive, password=hunter2"; journalctl --sync; exit 1'
`,
  'store.service':
    '[Unit]\nWants=store@a\\x2db.service store@skipped.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n',
  'store@.service': `[Unit]
PartOf=store.service
ConditionPathExists=!/run/store-%i
[Service]
Type=exec
EnvironmentFile=/run/store.env
ExecStart=/bin/sleep infinity
ExecStop=/bin/sleep 1
`,
  'front.service': '[Unit]\nWants=sidecar.service\n[Service]\nExecStart=/bin/sleep infinity\n',
  'sidecar.service': '[Unit]\nPartOf=front.service\n[Service]\nExecStart=/bin/sleep infinity\n',
  'draining.service': `[Service]\nExecStart=/bin/sh -c 'trap "" TERM; sleep infinity'\nTimeoutStopSec=1h\n`,
  'immortal.service': `[Service]\nExecStart=/bin/sh -c 'trap "" TERM; sleep 1003'\nTimeoutStopSec=1\nSendSIGKILL=no\n`,
  'stuck-launcher.service':
    '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/bin/sleep infinity\n',
  'talkative.service': `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'seq 30; echo "FATAL: no key"; journalctl --sync; exit 1'\n`,
  'app.target': '[Unit]\nWants=app-server.service app-other.service app-job.service\n',
  'app-server.service': `[Unit]\nPartOf=app.target\n[Service]\nExecStart=/bin/sh -c 'trap "exit 0" TERM; sleep infinity & wait'\n`,
  'app-other.service': '[Unit]\nPartOf=app.target\n[Service]\nExecStart=/bin/sleep infinity\n',
  'app-job.service': '[Unit]\nPartOf=app.target\n[Service]\nExecStart=/bin/sleep 0.2\n',
  'queue.service': `[Service]\nKillMode=process\nExecStart=/bin/sh -c 'sleep 1004 & setsid sleep 1004 & wait'\n`,
  'unkilled.service': `[Service]\nKillMode=none\nTimeoutStopSec=1\nExecStart=/bin/sh -c 'trap "" TERM; sleep 1004 & exec sleep 1004'\n`,
  'atd.service': `[Service]\nKillMode=process\nExecStart=/bin/sh -c 'sleep 1005 & wait'\n`,
  'saver.service': `[Service]\nKillMode=mixed\nTimeoutSec=1\nExecStartPre=/bin/sleep 2\nExecStart=/bin/sh -c 'trap "sleep 2; touch /run/saved; exit" TERM; sleep infinity & wait'\n`,
  'deaf.service': `[Service]\nTimeoutStopSec=1\nExecStart=/bin/sh -c 'trap "" TERM; sleep infinity'\n`,
  'job@.timer': '[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n',
  'job@.service': `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'until [ -e /run/job-%i ]; do sleep 0.1; done; touch /run/job-%i.done'\n`,
  'chain.timer': '[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n',
  'chain.service':
    '[Unit]\nRequires=job@dump.service database.service\nAfter=job@dump.service\n[Service]\nType=oneshot\nExecStart=/bin/touch /run/uploaded\n',
  'database.service': '[Service]\nExecStart=/bin/sleep infinity\n',
  'night.timer': '[Timer]\nOnActiveSec=0\nAccuracySec=1ms\nUnit=night.target\n',
  'night.target': '[Unit]\nWants=job@step.service plain-step.service job@common.service\n',
  'plain-step.service': '[Service]\nExecStart=/bin/sleep infinity\n',
  'other-user.service': '[Unit]\nWants=job@common.service\n[Service]\nExecStart=/bin/sleep infinity\n',
  'inbox.path': '[Path]\nPathExists=/run\n',
  'inbox.service': '[Service]\nExecStart=/bin/sleep infinity\n',
  'batch.service': `[Service]\nRestart=always\nRestartForceExitStatus=75\nRestartSec=1h\nExecStart=/bin/sh -c 'until [ -s /run/batch ]; do sleep 0.1; done; exit $$(cat /run/batch)'\n`,
  'recycled.service': '[Service]\nRestart=always\nRuntimeMaxSec=2\nExecStart=/bin/sleep infinity\n',
  'spinner.service': '[Service]\nRestart=always\nExecStart=/bin/true\n',
  'both.service': '[Service]\nExecStart=/bin/sleep infinity\n',
  'lab.socket': '[Socket]\nListenStream=/run/lab.socket\nAccept=yes\n',
};

const show = async (unit: string, property: string): Promise<string> =>
  (await run(['systemctl', 'show', '--value', `--property=${property}`, '--', unit])).trim();

async function unitCases(): Promise<void> {
  for (const [name, text] of Object.entries(units)) writeFileSync(join('/etc/systemd/system', name), text);
  writeFileSync('/etc/init.d/both', '#!/bin/sh\n[ $1 = status ] && exit 3\necho "$1" >>/run/both.log\n');
  chmodSync('/etc/init.d/both', 0o755);
  await run(['systemctl', 'daemon-reload']);

  const executor = new Executor(ownPlaces());
  let count = 0;
  /** Runs an operation, and returns its `exit code, status` and its duration. */
  const operate = (
    agent: string,
    operation: string,
    more: { readonly timeoutMs?: number; readonly resource?: string } = {},
  ) =>
    new Promise<{ readonly result: string; readonly reason: string; readonly ms: number; readonly output?: string }>(
      (resolve) => {
        count += 1;
        const operationId = `op ${count}`;
        const { timeoutMs = 20_000, resource = agent.replace(/[:@]/g, '_') } = more;
        const stop = executor.listen((effect) => {
          if (effect.type !== 'operationEnded' || effect.operationId !== operationId) return;
          stop();
          const { record }: OperationEnded = effect;
          const ms = record.execMs ?? 0;
          resolve({
            result: `${record.exitCode} ${record.status}`,
            reason: record.exitReason ?? '',
            ms,
            ...failureOutputOf(effect),
          });
        });
        const parsed = parseAgentName(agent);
        if (!parsed.ok) throw new Error(parsed.error);
        executor.give({
          type: 'execute',
          operationId,
          resource,
          agent: parsed.value,
          operation,
          intervalMs: 0,
          timeoutMs,
          parameters: {},
          meta: {},
          transitionKey: '1:1:0:test',
          expectedExitCode: 0,
        });
      },
    );
  const results = async (agent: string, ...operations: readonly string[]): Promise<string> => {
    const all: string[] = [];
    for (const operation of operations) all.push((await operate(agent, operation)).result);
    return all.join(', ');
  };

  found(
    'a template: probe, start, again, monitor',
    await results('systemd:lab@3', 'monitor', 'start', 'start', 'monitor'),
  );
  found('while it runs under us', {
    restart: await show('lab@3', 'Restart'),
    before: (await show('lab@3', 'Before')).includes('systole.slice'),
    description: await show('lab@3', 'Description'),
    dropIn: existsSync('/run/systemd/system/lab@3.service.d/50-systole.conf'),
  });
  await run(['systemctl', 'kill', '-s', 'KILL', 'lab@3']);
  await until('it is dead', async () => (await show('lab@3', 'ActiveState')) === 'failed');
  found(
    'after its death: monitor, start, monitor, stop, again, probe',
    await results('systemd:lab@3', 'monitor', 'start', 'monitor', 'stop', 'stop', 'monitor'),
  );
  found('once it is stopped', {
    restart: await show('lab@3', 'Restart'),
    dropIn: existsSync('/run/systemd/system/lab@3.service.d'),
  });

  const dieAndStop = async (): Promise<string> => {
    await run(['systemctl', 'kill', '-s', 'KILL', 'lab@5']);
    await until('it is dead', async () => (await show('lab@5', 'ActiveState')) === 'failed');
    return results('systemd:lab@5', 'stop');
  };
  await results('systemd:lab@5', 'start');
  const recoveries = new Set<string>();
  for (let death = 0; death < 7; death++) {
    recoveries.add(
      `${await dieAndStop()}, ${await results('systemd:lab@5', 'start')}, ${await show('lab@5', 'Restart')}`,
    );
  }
  found('more deaths in a row than systemd would allow: stop, start, restart', [...recoveries]);
  await dieAndStop();
  await until('it is handed back', async () => (await show('lab@5', 'Restart')) === 'always', 20_000, 200);
  await results('systemd:lab@5', 'start');
  found('dead, handed back, and started later: restart', await show('lab@5', 'Restart'));

  await results('systemd:lab@6', 'start');
  await run(['systemctl', 'start', 'part']);
  await run(['systemctl', 'kill', '-s', 'KILL', 'lab@6']);
  await until('it is dead', async () => (await show('lab@6', 'ActiveState')) === 'failed');
  found('dead: stop', await results('systemd:lab@6', 'stop'));
  await until('what is part of it has stopped too', async () => (await show('part', 'ActiveState')) === 'inactive');

  // Imitate a unit that Pacemaker 2 started and left running when it was stopped in maintenance mode.
  await run(['systemctl', 'start', 'lab@4']);
  const folder = '/run/systemd/system/lab@4.service.d';
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, '50-pacemaker.conf'), '[Unit]\nBefore=pacemaker.service\n[Service]\nRestart=no\n');
  await run(['systemctl', 'daemon-reload']);
  const pid = await show('lab@4', 'MainPID');
  found('a unit that Pacemaker has left running', {
    probe: await results('systemd:lab@4', 'monitor'),
    restart: await show('lab@4', 'Restart'),
    before: (await show('lab@4', 'Before'))
      .split(' ')
      .filter((unit) => /systole|pacemaker/.test(unit))
      .toSorted(),
    isSame: (await show('lab@4', 'MainPID')) === pid,
    files: readdirSync(folder),
  });
  found('a unit that is not there: probe, start, stop', await results('systemd:none', 'monitor', 'start', 'stop'));
  found('a unit whose program is not there: start', (await operate('systemd:broken', 'start')).result);
  await run(['systemctl', 'start', 'systemd-journald.service']);
  found('a unit that logs why it fails: output', (await operate('systemd:misconfigured', 'start')).output);
  found(
    'a socket: probe, start, monitor, stop',
    await results('systemd:lab.socket', 'monitor', 'start', 'monitor', 'stop'),
  );

  const part = String.raw`store@a\x2db.service`;
  writeFileSync('/run/store-skipped', '');
  found(
    'a part that cannot start',
    await operate('systemd:store', 'start').then(({ result, reason }) => `${result} ${reason}`),
  );
  await results('systemd:store', 'stop');
  writeFileSync('/run/store.env', '');
  writeFileSync('/etc/init.d/store', '#!/bin/sh\n. /lib/lsb/init-functions\n', { mode: 0o755 });
  for (const agent of ['systemd:store', 'lsb:store']) {
    const running = await results(agent, 'monitor', 'start', 'monitor', 'stop');
    const afterStop = await show(part, 'ActiveState');
    await results(agent, 'start');
    await run(['systemctl', 'kill', '-s', 'KILL', '--', part]);
    await until('it is dead', async () => (await show(part, 'ActiveState')) === 'failed');
    const { result, reason } = await operate(agent, 'monitor');
    found(`${agent}, a launcher`, {
      running,
      afterStop,
      dead: `${result} ${reason}`,
      stop: await results(agent, 'stop'),
    });
  }
  await run(['systemctl', 'start', '--', part]);
  found(
    'a part that runs without its launcher: probe, stop, probe',
    await results('systemd:store', 'monitor', 'stop', 'monitor'),
  );

  await results('systemd:front', 'start');
  await run(['systemctl', 'stop', 'sidecar']);
  const driver = [ownPlaces().systemdDriver, 'monitor', 'front.service'];
  found(
    'a server whose part has stopped: monitor',
    (await tryRun(['env', 'SYSTOLE_INTERVAL_MS=1000', ...driver])).code,
  );

  await run(['systemctl', 'start', '--no-block', 'slow@1000']);
  await until('it is on its way', async () => (await show('slow@1000', 'ActiveState')) === 'activating');
  const stray = await tryRun(['env', 'SYSTOLE_STRAY=unit', ownPlaces().systemdDriver, 'monitor', 'slow@1000.service']);
  found('a stray copy that is still starting: probe', `${stray.code} ${stray.stderr}`);

  mkdirSync('/etc/systemd/system/lab@7.service.d');
  writeFileSync('/etc/systemd/system/lab@7.service.d/override.conf', '[Service]\nRestart=always\n');
  await results('systemd:lab@7', 'start');
  found('after systemctl edit: restart', await show('lab@7', 'Restart'));

  const stops = ['draining', 'immortal', 'stuck-launcher'].map(async (unit) => {
    await results(`systemd:${unit}`, 'start');
    const { result, reason } = await operate(`systemd:${unit}`, 'stop', { timeoutMs: 15_000 });
    return `${result} ${reason.replace(/:.*/u, '')}`;
  });
  found('stops that hang: a server, one without SIGKILL, a launcher', await Promise.all(stops));
  found('processes that are left', (await tryRun(['pgrep', '-cfx', 'sleep 1003'])).stdout.trim());

  await results('systemd:app.target', 'start');
  await until('the job has finished', async () => (await show('app-job', 'ActiveState')) === 'inactive');
  const monitorApp = async () =>
    (await tryRun(['env', 'SYSTOLE_INTERVAL_MS=1000', ownPlaces().systemdDriver, 'monitor', 'app.target'])).code;
  const afterJob = await monitorApp();
  await run(['systemctl', 'stop', 'app-server']);
  found('a target: monitor after its job has finished, and after a server was stopped', [afterJob, await monitorApp()]);

  const copies = async (command: string): Promise<number> => Number((await tryRun(['pgrep', '-cfx', command])).stdout);
  const startWorkers = async (unit: string): Promise<void> => {
    await results(`systemd:${unit}`, 'start');
    await until('the workers run', async () => (await copies('sleep 1004')) === 2);
  };
  for (const unit of ['queue', 'unkilled']) {
    await startWorkers(unit);
    found(`${unit}: stop, workers`, [await results(`systemd:${unit}`, 'stop'), await copies('sleep 1004')]);
  }
  await startWorkers('queue');
  await run(['systemctl', 'kill', '--kill-who=main', '-s', 'KILL', 'queue']);
  await until('it is dead', async () => (await show('queue', 'ActiveState')) === 'failed');
  await run(['systemctl', 'reset-failed', 'queue']);
  await run(['systemctl', 'daemon-reload']);
  found('workers without their main process: probe, stop, probe, workers', [
    await results('systemd:queue', 'monitor', 'stop', 'monitor'),
    await copies('sleep 1004'),
  ]);
  await results('systemd:atd', 'start');
  await until('the job runs', async () => (await copies('sleep 1005')) === 1);
  found('a job scheduler: stop, probe, jobs', [
    await results('systemd:atd', 'stop', 'monitor'),
    await copies('sleep 1005'),
  ]);

  const outcome = async (agent: string, operation: string, timeoutMs: number): Promise<string> => {
    const { result, reason } = await operate(agent, operation, { timeoutMs });
    return `${result} ${reason}`.trim();
  };
  found("operations that allow more time than the unit: start, stop, saved, the cluster's drop-ins", [
    await outcome('systemd:saver', 'start', 60_000),
    await outcome('systemd:saver', 'stop', 60_000),
    existsSync('/run/saved'),
    existsSync('/run/systemd/system/saver.service.d'),
  ]);
  await results('systemd:deaf', 'start');
  found('a unit that systemd kills: stop, again', [
    await outcome('systemd:deaf', 'stop', 20_000),
    await outcome('systemd:deaf', 'stop', 20_000),
  ]);

  const reaches = (unit: string, property: string, value: string) =>
    until(`${unit} is ${value}`, async () => (await show(unit, property)) === value);
  await results('systemd:job@short.timer', 'start');
  await reaches('job@short', 'ActiveState', 'activating');
  const stopping = outcome('systemd:job@short.timer', 'stop', 60_000);
  await reaches('job@short.timer', 'ActiveState', 'inactive');
  writeFileSync('/run/job-short', '');
  found('a timer whose job finishes: stop, done', [await stopping, existsSync('/run/job-short.done')]);
  await results('systemd:job@long.timer', 'start');
  await reaches('job@long', 'ActiveState', 'activating');
  found('a timer whose job continues: stop, job', [
    await outcome('systemd:job@long.timer', 'stop', 16_000),
    await show('job@long', 'MainPID'),
  ]);
  await run(['systemctl', 'start', '--no-block', 'job@long']);
  await reaches('job@long', 'ActiveState', 'activating');
  found(
    'a job without its timer: probe, stop, probe',
    await results('systemd:job@long.timer', 'monitor', 'stop', 'monitor'),
  );
  await results('systemd:chain.timer', 'start');
  await reaches('job@dump', 'ActiveState', 'activating');
  const stoppingChain = outcome('systemd:chain.timer', 'stop', 60_000);
  await reaches('chain.timer', 'ActiveState', 'inactive');
  writeFileSync('/run/job-dump', '');
  found('a job in two steps: stop, done, its database', [
    await stoppingChain,
    existsSync('/run/uploaded'),
    await show('database', 'ActiveState'),
  ]);
  await run(['systemctl', 'start', 'other-user']);
  await results('systemd:night.timer', 'start');
  await reaches('job@step', 'ActiveState', 'activating');
  found('a timer with a target: stop, its steps, a shared unit', [
    await outcome('systemd:night.timer', 'stop', 16_000),
    await show('job@step', 'MainPID'),
    await show('plain-step', 'MainPID'),
    await show('job@common', 'ActiveState'),
  ]);
  await run(['systemctl', 'stop', 'other-user', 'job@common', 'database']);
  await results('systemd:inbox.path', 'start');
  await reaches('inbox', 'ActiveState', 'active');
  found('a path: stop, its service', [
    await outcome('systemd:inbox.path', 'stop', 20_000),
    await show('inbox', 'ActiveState'),
  ]);

  const monitor = async (unit: string) =>
    (await tryRun(['env', 'SYSTOLE_INTERVAL_MS=1000', ownPlaces().systemdDriver, 'monitor', unit])).code;
  for (const status of ['0', '75', '1']) {
    writeFileSync('/run/batch', '');
    await results('systemd:batch', 'start');
    writeFileSync('/run/batch', status);
    await reaches('batch', 'MainPID', '0');
    found(`a worker that exits with ${status}: monitor, stop, state`, [
      await monitor('batch.service'),
      await results('systemd:batch', 'stop'),
      await show('batch', 'SubState'),
    ]);
  }
  const isRestarting = async (unit: string) =>
    (await tryRun([ownPlaces().systemdDriver, 'restarting', unit])).code === 0;
  await results('systemd:lab@8', 'start');
  await results('systemd:recycled', 'start');
  await until('it is recycled', async () => (await show('recycled', 'NRestarts')) !== '0');
  found('an expired RuntimeMaxSec: monitor, restarting, another unit restarting', [
    await monitor('recycled.service'),
    await isRestarting('recycled.service'),
    await isRestarting('lab@8.service'),
  ]);
  await results('systemd:recycled', 'stop');
  await results('systemd:lab@8', 'stop');
  await results('systemd:spinner', 'start');
  await until('the loop is noticed', async () => (await monitor('spinner.service')) === 1, 30_000, 500);
  found('a tight loop of exits: stop, probe', await results('systemd:spinner', 'stop', 'monitor'));

  found('a unit that logs a lot before it fails: output', (await operate('systemd:talkative', 'start')).output);

  const slow = operate('systemd:slow@2', 'start');
  await until('it is on its way', async () => (await show('slow@2', 'ActiveState')) === 'activating');
  const probe = await operate('systemd:slow@2', 'monitor', { resource: 'probe' });
  found('a unit on its way is waited for', { probe: probe.result, start: (await slow).result });
  await run(['systemctl', 'start', '--no-block', 'slow@30']);
  await until('it is on its way', async () => (await show('slow@30', 'ActiveState')) === 'activating');
  const late = await operate('systemd:slow@30', 'monitor', { timeoutMs: 1500 });
  found('one that stays on its way has failed', { result: late.result, reason: late.reason });

  // systemd re-executes itself on every upgrade of systemd or libc6, and does not respond during that time.
  await results('systemd:lab@9', 'start');
  const answers = new Set<string>();
  let isOver = false;
  const reexecutions = (async () => {
    for (let n = 0; n < 8; n += 1) await tryRun(['systemctl', 'daemon-reexec']);
    isOver = true;
  })();
  do answers.add(await results('systemd:lab@9', 'monitor'));
  while (!isOver);
  await reexecutions;
  found('monitors while systemd re-executes itself', [...answers]);
  const again = tryRun(['systemctl', 'daemon-reexec']);
  found('a stop and a start meanwhile', await results('systemd:lab@9', 'stop', 'start'));
  await again;
  await results('systemd:lab@9', 'stop');

  found('a service is the init script where there is one: start', await results('service:both', 'start'));
  found('its script ran', readFileSync('/run/both.log', 'utf8').trim());
  found('else the unit: start, monitor, stop', await results('service:lab@7', 'start', 'monitor', 'stop'));
  executor.close();
}

// -- the daemon ---------------------------------------------------------------------------------------------------

/** Builds a package that owns these files, as crmsh does. */
async function crmshPackage(files: readonly string[]): Promise<string> {
  const tree = '/run/crmsh';
  const control = 'Package: crmsh\nVersion: 1\nArchitecture: all\nMaintainer: x <x@example.org>\nDescription: x\n';
  for (const [path, text] of [
    ...files.map((file) => [file, '#!/bin/sh\necho crmsh\n'] as const),
    ['/DEBIAN/control', control],
  ]) {
    mkdirSync(dirname(`${tree}${path}`), { recursive: true });
    writeFileSync(`${tree}${path}`, text ?? '', { mode: 0o755 });
  }
  await run(['dpkg-deb', '--build', tree, '/run/crmsh.deb']);
  return '/run/crmsh.deb';
}

/** The network-facing process is started by the daemon, runs unprivileged, and exits when no port is enabled. */
async function monitoringCases(systole: (...words: readonly string[]) => Promise<string>): Promise<void> {
  found('nothing listens', (await tryRun(['systemctl', 'is-active', 'systole-console'])).stdout.trim());
  const access = JSON.parse(await systole('metrics', 'enable', '--json')) as MetricsAccess;
  writeFileSync('/run/authority.pem', access.authority ?? '');
  const ask = ['curl', '--silent', '--cacert', '/run/authority.pem', '--user', `:${access.token}`];
  const pid = await show('systole-console', 'MainPID');
  found('monitoring', {
    isUp: access.isUp,
    user: (await run(['ps', '-o', 'user:20=', '-p', pid])).trim(),
    capabilities: /^CapEff:\s*(\w+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1],
    health: (await run([...ask, `${access.url}/health`])).split(':')[0],
  });
  await systole('metrics', 'disable');
  await until('it has ended', async () => (await show('systole-console', 'ActiveState')) === 'inactive');
  found('closed again', await show('systole-console', 'Result'));
}

async function daemonCases(debianPackage: string): Promise<void> {
  await run(['dpkg', '--install', debianPackage]);
  const completion = '/usr/share/bash-completion/completions/crm';
  const crm = async () => ({
    says: (await run(['crm', '--version'])).split(' ')[0]?.trim(),
    completes: readFileSync(completion, 'utf8').includes('systole'),
  });
  found('crm, without crmsh', await crm());
  const theirs = await crmshPackage(['/usr/sbin/crm', completion]);
  await run(['dpkg', '--install', theirs]);
  await run(['dpkg', '--install', debianPackage]);
  found('crm, beside crmsh', await crm());
  const systole = async (...words: readonly string[]) => tryRun(['systole', ...words]);
  const must = async (...words: readonly string[]): Promise<string> => run(['systole', ...words]);

  found(
    'verified',
    (
      await tryRun([
        'systemd-analyze',
        'verify',
        'systoled.service',
        'systole-arbiter.service',
        'systole-console.service',
        'systole-remote.service',
      ])
    ).stderr.trim(),
  );
  await run(['systemctl', 'start', 'systemd-journald.service']);
  found('a start before the setup', (await systole('cluster', 'start')).stderr);
  await until('systemd gives up', async () => (await show('systoled', 'ActiveState')) === 'failed');
  await must('cluster', 'init', '--name', 'trial', '--address', '127.0.0.1', '--nodes', 'alpha');
  await must('cluster', 'enable');
  found('enabled', (await tryRun(['systemctl', 'is-enabled', 'systoled'])).stdout.trim());
  await must('cluster', 'start');
  // `systemctl start` returns when the daemon has signalled readiness, so it must respond now.
  found('started', {
    active: (await tryRun(['systemctl', 'is-active', 'systoled'])).stdout.trim(),
    answers: (await systole('status')).code,
  });
  found('status', await show('systoled', 'StatusText'));
  await must('cluster', 'wait_for_startup', '30s');

  await monitoringCases(must);

  const file = '/run/cluster.crm';
  writeFileSync(
    file,
    'primitive sleeper ocf:heartbeat:anything params binfile=/bin/sleep cmdline_options=1000 pidfile=/run/sleeper.pid op monitor interval=5s\nproperty fencing-enabled=false\n',
  );
  await must('configure', 'load', 'update', file);
  const isStarted = async (): Promise<boolean> => /sleeper.*Started/.test((await systole('status')).stdout);
  await until('it runs', isStarted);
  const sleeper = readFileSync('/run/sleeper.pid', 'utf8').trim();
  const daemon = await show('systoled', 'MainPID');
  const unitOf = (pid: string): string | undefined =>
    /^0::.*\/(.*)$/mu.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1];
  await until('the service has left the cgroup of the daemon', () => unitOf(sleeper) !== unitOf(daemon));
  found('cgroups', { daemon: unitOf(daemon), service: unitOf(sleeper) });
  await run(['systemctl', 'kill', '--kill-whom=main', '-s', 'KILL', 'systoled']);
  await until('another daemon runs', async () => {
    const next = await show('systoled', 'MainPID');
    return next !== '0' && next !== daemon && (await show('systoled', 'ActiveState')) === 'active';
  });
  await must('cluster', 'wait_for_startup', '30s');
  await until('it knows the service', isStarted);
  found('a killed daemon comes back, and its service has not noticed', {
    same: readFileSync('/run/sleeper.pid', 'utf8').trim() === sleeper && existsSync(`/proc/${sleeper}`),
    restarts: await show('systoled', 'NRestarts'),
  });
  writeFileSync(
    '/etc/systemd/system/witness.service',
    "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'systemctl is-active systoled >/run/at-stop'\n[Install]\nWantedBy=multi-user.target\n",
  );
  await run(['systemctl', 'daemon-reload']);
  writeFileSync(
    file,
    'primitive witness systemd:witness meta prevent-external-start=false op monitor interval=1h op stop timeout=15s\n',
  );
  await must('configure', 'load', 'update', file);
  await until('the unit runs', async () => /witness.*Started/.test((await systole('status')).stdout));
  await run(['systemctl', 'enable', 'witness']);
  found('health, with an unguarded unit enabled at boot', (await systole('cluster', 'health')).stdout);
  await run(['systemctl', 'disable', 'witness']);
  const main = await show('witness', 'MainPID');
  await run(['systemctl', 'kill', '-s', 'KILL', 'witness']);
  await until('it runs again', async () => !['0', main].includes(await show('witness', 'MainPID')));
  const explained = await must('explain', 'witness');
  found('a unit that dies is noticed', explained.includes(`process sleep (${main}) ended`));
  await must('cluster', 'restart');
  await must('cluster', 'wait_for_startup', '30s');
  await until('it runs again', isStarted);
  found('a unit is stopped before the daemon ends', readFileSync('/run/at-stop', 'utf8').trim());
  found('restarted: another process', (await show('systoled', 'MainPID')) !== daemon);
  await must('cluster', 'stop');
  await until('it has left', async () => (await show('systoled', 'ActiveState')) === 'inactive');
  found('stopped', { result: await show('systoled', 'Result'), sleeper: existsSync(`/proc/${sleeper}`) });
  await must('cluster', 'disable');
  found('disabled', (await tryRun(['systemctl', 'is-enabled', 'systoled'])).stdout.trim());

  const derived = await run(['systole-arbiter', 'derive', '--cluster', 'trial', '--key', '/etc/systole/key']);
  writeFileSync('/etc/systole/trial.key', derived, { mode: 0o600 });
  writeFileSync('/etc/systole/arbiter.yaml', 'clusters: [{ name: trial, key: trial.key }]\n');
  await run(['systemctl', 'start', 'systole-arbiter']);
  found('arbiter', (await tryRun(['systemctl', 'is-active', 'systole-arbiter'])).stdout.trim());

  await must('cluster', 'start');
  await run(['dpkg', '--remove', 'systole']);
  found('removed', {
    daemon: (await tryRun(['systemctl', 'is-active', 'systoled'])).stdout.trim(),
    key: existsSync('/etc/systole/key'),
  });
  await run(['dpkg', '--purge', 'systole']);
  found('crm, after its removal', await crm());
  found(
    'purged',
    ['/etc/systole', '/var/lib/systole', '/usr/lib/systole'].filter((path) => existsSync(path)),
  );
}

try {
  const [, , debianPackage] = process.argv;
  await (debianPackage === undefined ? unitCases() : daemonCases(debianPackage));
  found('end', true);
} catch (error) {
  process.stdout.write(`${String(error)}\n`);
  process.exitCode = 1;
}
