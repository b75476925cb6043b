/** Runs `ocf:systole:job` with real processes. */
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ownPlaces } from '../../../test/support/executor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { runCommand } from '../../../test/support/run-command.ts';
import { agentCommand, baseEnvironment, operationResult } from '../src/index.ts';

let work = '';
const path = join(ownPlaces().own, 'job/job');
const places = () => ({ ...ownPlaces(), agentState: work, node: process.execPath });
const patiently = { timeout: 30_000, interval: 200 };

async function act(operation: string, given: Readonly<Record<string, string>> = {}) {
  const parameters = { schedule: '03:00', log: join(work, 'log'), directory: work, kill_after: '2', ...given };
  const agent = { class: 'ocf', provider: 'systole', type: 'job' } as const;
  const context = { agent, resource: 'dump', operation, intervalMs: 0, timeoutMs: 30_000, parameters, meta: {} };
  const command = agentCommand({ ...context, node: 'local', nodeId: '1' }, { kind: 'ocf', path }, places());
  return operationResult('ocf', '', await runCommand(command, 30_000), 30_000);
}

/** As the daemon calls it. Returns the output without the boot token. */
async function call(action: 'launch' | 'inspect', run: string): Promise<string> {
  const environment = {
    ...baseEnvironment(places()),
    OCF_RESOURCE_INSTANCE: 'dump',
    OCF_RESKEY_CRM_meta_timeout: '30000',
  };
  const { stdout } = await runCommand({ argv: [path, action, run], environment, stdin: '' }, 30_000);
  return stdout.replace(/^\S+ /, '');
}

const ending = (run: string) => expect.poll(() => call('inspect', run), patiently);
const exists = (name: string): boolean => existsSync(join(work, name));
const isAlive = (name: string): boolean => {
  const stat = `/proc/${readFileSync(join(work, name), 'utf8').trim()}/stat`;
  return existsSync(stat) && !readFileSync(stat, 'utf8').includes(') Z ');
};

describe('the job agent', { ...skipIf(needs('systemd-analyze', 'flock').unmet), timeout: 120_000 }, () => {
  beforeEach(() => {
    work = mkdtempSync(join(tmpdir(), 'systole-job-'));
  });

  afterEach(async () => {
    await act('stop');
    rmSync(work, { recursive: true });
  });

  test('runs nothing before its start, after its stop, or for a claim that was withdrawn', async () => {
    await call('launch', 'a');
    expect(await act('monitor')).toMatchObject({ exitCode: 7 });
    expect(await act('start', { command: 'touch ran' })).toMatchObject({ exitCode: 0 });
    expect(await act('monitor')).toMatchObject({ exitCode: 0 });
    expect(await call('inspect', 'b')).toBe('ready\n');
    await call('launch', 'b');
    expect(await call('inspect', 'b')).toBe('ready\n');
    await act('stop');
    await call('launch', 'c');
    expect(await call('inspect', 'c')).toBe('stopped\n');
    expect(exists('ran')).toBe(false);
  });

  test('reports the exit code but no output, and stops what the run has left behind', async () => {
    writeFileSync(join(work, 'env'), 'REGION=north\n');
    const command = 'sleep 500 & echo $! >left; seq 200000; echo "$REGION $TITLE $(umask)" >&2; exit 3';
    await act('start', { command, environment: "TITLE='a b'", environment_file: join(work, 'env') });
    await call('launch', 'a');
    await ending('a').toMatch(/^failed \d+ exit code 3\n$/);
    expect(isAlive('left')).toBe(false);
    expect(readFileSync(join(work, 'log'), 'utf8')).toMatch(/\n200000\nnorth a b 0022\n$/);
  });

  test('a run whose background processes are terminated has failed, but they may finish first', async () => {
    await act('start', { command: 'sleep 500 & echo $! >left' });
    await call('launch', 'a');
    await ending('a').toMatch(/^failed \d+ it left processes running/);
    expect(isAlive('left')).toBe(false);
    await act('reload-agent', {
      command: '{ until test -e go; do sleep 0.1; done; touch done; } & true',
      kill_after: '100',
    });
    await call('launch', 'b');
    expect(await call('inspect', 'b')).toBe('running\n');
    writeFileSync(join(work, 'go'), '');
    await ending('b').toMatch(/^succeeded \d+\n$/);
    expect(exists('done')).toBe(true);
  });

  test('a reload keeps the run, and a stop interrupts it, even if it then exits with 0', async () => {
    await act('start', { command: 'trap "echo stopping; exit 0" TERM; echo $$ >pid; while :; do sleep 1; done' });
    await call('launch', 'a');
    await expect.poll(() => exists('pid'), patiently).toBe(true);
    await act('reload-agent', { command: 'echo second' });
    expect(await call('inspect', 'a')).toBe('running\n');
    expect(await act('stop')).toMatchObject({ exitCode: 0 });
    expect(isAlive('pid')).toBe(false);
    expect(await call('inspect', 'a')).toMatch(/^interrupted \d+ the job was stopped or moved\n$/);
  });

  test('stops a run at its time limit, and reports one that cannot begin', async () => {
    await act('start', { command: 'sleep 500', run_timeout: '1' });
    await call('launch', 'a');
    await ending('a').toMatch(/^timedOut \d+ stopped after 1 s\n/);
    await act('reload-agent', { command: 'true', environment_file: '/no/such/file' });
    await call('launch', 'b');
    await ending('b').toMatch(/^failed \d+ the environment file \/no\/such\/file does not exist\n$/);
    await act('reload-agent', { command: 'true' });
    await call('launch', 'c');
    await ending('c').toMatch(/^succeeded \d+\n$/);
  });

  test('keeps its boot token through a stop and a start', async () => {
    const token = () => readFileSync(join(work, globSync('**/boot', { cwd: work })[0] ?? ''), 'utf8');
    await act('start', { command: 'true' });
    const first = token();
    await act('stop');
    await act('start', { command: 'true' });
    expect(token()).toBe(first);
  });

  test('ends a run that the cluster has forgotten before it launches another', async () => {
    await act('start', { command: 'echo $$ >pid; exec sleep 500' });
    await call('launch', 'a');
    await expect.poll(() => exists('pid'), patiently).toBe(true);
    await act('reload-agent', { command: 'echo second' });
    await call('launch', 'b');
    expect(isAlive('pid')).toBe(false);
    await ending('b').toMatch(/^succeeded \d+\n$/);
  });

  test('rejects a schedule that systemd does not know', async () => {
    expect(await act('validate-all', { command: 'true', schedule: '0 3 * * *' })).toMatchObject({ exitCode: 6 });
    expect(await act('validate-all', { command: 'true', schedule: 'daily; never' })).toMatchObject({ exitCode: 6 });
    expect(await act('validate-all', { command: 'true', schedule: 'daily; Mon 03:00' })).toMatchObject({ exitCode: 0 });
  });
});
