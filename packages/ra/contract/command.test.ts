/** Runs `ocf:systole:command` and the health checker with real processes. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { tryRun } from '../../../test/lab/command.ts';
import { ownPlaces } from '../../../test/support/executor.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { runCommand } from '../../../test/support/run-command.ts';
import { agent } from '../agents/command/agent.ts';
import {
  type AgentCommand,
  agentCommand,
  type HealthCheck,
  healthCheckCommand,
  type OperationContext,
  operationResult,
} from '../src/index.ts';
import { callAgent } from '../test/call-agent.ts';

let work = '';
const located = { kind: 'ocf', path: join(ownPlaces().own, 'command/command') } as const;
const places = () => ({ ...ownPlaces(), agentState: work, node: process.execPath });
const context = (operation: string, parameters: Readonly<Record<string, string>> = {}): OperationContext => ({
  agent: { class: 'ocf', provider: 'systole', type: 'command' },
  resource: 'app',
  operation,
  intervalMs: 0,
  timeoutMs: 20_000,
  parameters: { log: join(work, 'log'), directory: work, kill_after: '0', ...parameters },
  meta: {},
  node: 'local',
  nodeId: '1',
});
const resultOf = async (command: AgentCommand) => operationResult('ocf', '', await runCommand(command, 20_000), 20_000);
const act = (...args: Parameters<typeof context>) => resultOf(agentCommand(context(...args), located, places()));
const check = (target: string, waits: boolean, more: Partial<HealthCheck> = {}) =>
  resultOf(
    healthCheckCommand(
      { target, waits, timeoutMs: 5000, isPromoted: false, ...more },
      context('start'),
      located,
      places(),
    ),
  );
const log = (): string => readFileSync(join(work, 'log'), 'utf8');
const patiently = { timeout: 20_000 };

beforeEach(() => {
  work = mkdtempSync(join(tmpdir(), 'systole-command-'));
});
afterEach(async () => {
  await act('stop');
  rmSync(work, { recursive: true });
});

test('the command gets its directory and environment, and none of the parameters', async () => {
  writeFileSync(join(work, 'env'), '# comment\nB="$x y"\r\nC=1 2\n');
  const command = 'echo "$PWD|$A|$B|$C|$OCF_RESKEY_log"; sleep 60';
  await act('start', { command, environment: "A='a b'", environment_file: join(work, 'env') });
  await expect.poll(log, patiently).toBe(`${work}|a b|$x y|1 2|\n`);
});

test('the environment file is parsed, and its warnings contain no values', async () => {
  writeFileSync(join(work, 'env'), '\uFEFFA = "Xk9\\$m"\na.b=secret\nB=one\\\ntwo\nC="it\'s\nà"\n');
  const parameters = { command: 'echo "$A|$B|$C"; sleep 60', environment_file: join(work, 'env') };
  const output = JSON.stringify(
    await runCommand(agentCommand(context('start', parameters), located, places()), 20_000),
  );
  await expect.poll(log, patiently).toBe("Xk9\\$m|onetwo|it's\nà\n");
  expect(output).toContain('line 1 of the environment file has a backslash that systemd would remove');
  expect(output).toContain('line 2 of the environment file is ignored');
  expect(output).not.toMatch(/secret|Xk9/);
});

test.for([
  ['exits', 'echo ready; exec sleep 60', '10', undefined],
  [
    'ignores SIGTERM',
    'trap "" TERM; echo ready; exec sleep 60',
    '1',
    'forced stop: the command did not exit within 1 s of SIGTERM, so its processes were killed',
  ],
  ['is meant to be killed', 'trap "" TERM; echo ready; exec sleep 60', '0', undefined],
] as const)('the stop of a command that %s', async ([, command, grace, expected]) => {
  await act('start', { command });
  await expect.poll(log, patiently).toContain('ready');
  const { exitCode, exitReason } = await act('stop', { kill_after: grace });
  expect([exitCode, exitReason]).toEqual([0, expected]);
});

test('detached descendants that ignore SIGTERM keep a probe from reporting "stopped", and do not survive a stop', async () => {
  const child = `setsid -f sh -c 'trap "" TERM; echo $$; exec sleep 60'`;
  await act('start', { command: `env -i ${child}; prlimit --locks=5: ${child}` });
  await expect.poll(log, patiently).toMatch(/^\d+\n\d+\n$/);
  await expect.poll(() => act('monitor'), patiently).toMatchObject({ exitCode: 1 });
  expect((await act('stop')).exitCode).toBe(0);
  const files = log()
    .trim()
    .split('\n')
    .map((pid) => `/proc/${pid}/stat`);
  expect((await tryRun(['grep', '-s', ') [^Z]', ...files])).stdout).toBe('');
  expect((await act('monitor')).exitCode).toBe(7);
});

test.for([
  ['is running', 'sleep 60', 0],
  ['has exited', 'exit 3', 1],
  ['has lost its supervisor', 'kill -KILL $PPID', 1],
] as const)(
  'an orphan with a new environment and limits, as after a login, is stopped if the command %s',
  skipIf(needs('perl').unmet),
  async ([, rest, exitCode]) => {
    const orphan = `env -i prlimit --locks=5: setsid -f sh -c 'trap "" TERM; echo $$; exec sleep 60'`;
    await act('start', { command: `${orphan}; ${rest}` });
    await expect.poll(log, patiently).toMatch(/^\d+\n$/);
    await expect.poll(() => act('monitor'), patiently).toMatchObject({ exitCode });
    expect((await act('stop')).exitCode).toBe(0);
    expect((await tryRun(['grep', '-s', ') [^Z]', `/proc/${log().trim()}/stat`])).stdout).toBe('');
  },
);

test('waiting for the check ends when the command exits, and the reason has none of its output', async () => {
  await act('start', { command: 'sleep 0.3; echo no database; exit 3' });
  expect((await check('false', true)).exitReason).toMatch(/during startup: the command exited with code 3$/);
  await act('start', { command: 'exit 4' });
  expect((await check('false', true)).exitReason).toMatch(/code 4$/);
});

test('a command that puts itself in the background is reported with a code, also while its check waits', async () => {
  await act('start', { command: 'true' });
  for (const { exitReason, reasonCode } of [await check('false', true), await act('monitor')])
    expect([exitReason?.endsWith('unless forking=true'), reasonCode]).toEqual([true, 'daemonized']);
});

test('a start waits for its check, and a monitor tries once', async () => {
  await act('start', { command: 'sleep 60' });
  const thirdTime = `echo >>${work}/tries; test $(wc -l <${work}/tries) = 3`;
  expect((await check(thirdTime, false)).exitReason).toBe('exit code 1');
  expect((await check(thirdTime, true)).exitCode).toBe(0);
});

test('a wait that is limited ends before the timeout, and says why', async () => {
  await act('start', { command: 'sleep 60' });
  expect((await check('false', true, { waitMs: 1500 })).exitReason).toMatch(/the start took far longer than usual/);
});

test('a second attempt runs beside a slow one, and either passes the check', async () => {
  const hedged = { confirmsHang: true, timeoutMs: 4000 };
  expect((await check(`mkdir ${work}/first && sleep 60; true`, false, hedged)).exitCode).toBe(0);
  expect((await check(`echo >>${work}/log; sleep 60`, false, hedged)).exitReason).toBe(
    'no answer in 4000 ms (health-check-timeout)',
  );
  expect(log()).toMatch(/^\n\n$/);
});

test('a forking command runs for as long as its daemon, even if a worker outlives it', async () => {
  const daemon = `setsid sh -c 'echo $$ >pid; sleep 60 & exec sleep 61' & sleep 0.1`;
  const parameters = { command: daemon, forking: 'true' };
  expect(await act('start', parameters)).toMatchObject({ exitCode: 0 });
  expect(await act('monitor', parameters)).toMatchObject({ exitCode: 0 });
  process.kill(Number(readFileSync(join(work, 'pid'), 'utf8')), 'SIGKILL');
  await expect.poll(async () => (await act('monitor', parameters)).exitReason, patiently).toMatch(/daemon has exited/);
});

test('a forking command fails to start if it exits with an error, or leaves no daemon', async () => {
  for (const command of ['sleep 60 & exit 3', 'true'])
    expect(await act('start', { command, forking: 'true' })).toMatchObject({ exitCode: 1 });
});

test('kill ends the command and its detached descendants, without a graceful shutdown', async () => {
  await act('start', { command: `setsid -f sleep 60; trap 'echo graceful' TERM; echo up; sleep 60 & wait` });
  await expect.poll(log, patiently).toBe('up\n');
  expect((await act('kill')).exitCode).toBe(0);
  await expect.poll(async () => (await act('monitor')).exitCode, patiently).toBe(7);
  expect(log()).not.toContain('graceful');
});

test('called as the daemon does, it starts the command, and monitors it without a program', async () => {
  const { environment } = agentCommand(context('start', { command: 'exec sleep 60' }), located, places());
  const monitor = () => callAgent(agent, { args: ['monitor'], environment, run: () => expect.unreachable() });
  expect(await monitor()).toMatchObject({ code: 7 });
  expect(await callAgent(agent, { args: ['start'], environment })).toMatchObject({ code: 0 });
  expect(await monitor()).toMatchObject({ code: 0 });
});
