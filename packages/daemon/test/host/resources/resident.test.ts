/** Health checks through the agent host and a real resident process, with faults of that process. */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessEnded, StartProcess } from '@systole/kernel';
import { checkExitCode, type HealthCheckJob } from '@systole/ra';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { nativeLaunch } from '../../../../linux/src/native/launch.ts';
import { PreviousRun } from '../../../../linux/src/processes/previous-run.ts';
import { hasExited, statOf } from '../../../../linux/src/processes/process-stat.ts';
import { createLogger } from '../../../../linux/src/system/log.ts';
import { AgentHost, changesResource } from '../../../src/host/resources/agent-host.ts';

vi.setConfig({ testTimeout: 60_000 });

const ra = join(import.meta.dirname, '../../../../ra');
const launch = await nativeLaunch();
const log = createLogger('fatal', 'n1', 'web');
const passed = { outcome: { type: 'exited', code: 0 }, stderr: '' };
const eventually = <T>(condition: () => T): Promise<T> => vi.waitFor(condition, { timeout: 30_000 });

let work: string;
let host: AgentHost;
let count = 0;
/** The processes that the host has started. */
let launched: { readonly path: string; readonly pid: number }[];
const waiting = new Map<string, (ended: ProcessEnded) => void>();

beforeEach(() => {
  work = mkdtempSync(join(tmpdir(), 'systole-resident-'));
  launched = [];
  host = new AgentHost(
    {
      log,
      previousRun: new PreviousRun(work),
      readSecrets: () => ({ type: 'read', values: {} }),
      helpers: join(ra, 'helpers'),
      launch: (program, ended) => {
        const child = launch(program, ended);
        launched.push({ path: program.path, pid: child.pid ?? 0 });
        return child;
      },
      kernelEvents: undefined,
    },
    (event) => {
      if (event.type === 'processEnded') waiting.get(event.id)?.(event);
    },
  );
});
afterEach(() => {
  host.close();
  rmSync(work, { recursive: true, force: true });
});

const residents = (): readonly number[] =>
  launched.filter(({ path }) => path.endsWith('resident/run')).map(({ pid }) => pid);
const signalResident = (signal: NodeJS.Signals): void => void process.kill(residents().at(-1) ?? Number.NaN, signal);

function isRunning(pid: number): boolean {
  const stat = statOf(pid);
  return stat !== undefined && !hasExited(stat);
}

function check(
  target: string,
  job: Partial<HealthCheckJob> = {},
  { operation = 'monitor', ...effect }: Partial<StartProcess> & { readonly operation?: string } = {},
): Promise<ProcessEnded> & { readonly id: string } {
  count += 1;
  const id = `lrm/${count}.1/web${count}/${operation}`;
  const ended = new Promise<ProcessEnded>((resolve) => void waiting.set(id, resolve));
  const whole = {
    target,
    timeoutMs: 50_000,
    remainingMs: 60_000,
    waits: false,
    isPromoted: false,
    monitor: [],
    ...job,
  };
  host.start(
    {
      type: 'startProcess',
      id,
      argv: [join(ra, 'drivers/health-check')],
      environment: { PATH: process.env['PATH'] ?? '', SYSTOLE_NODE: process.execPath, WORK: work },
      stdin: JSON.stringify(whole),
      timeoutMs: 60_000,
      killAfterMs: 1000,
      outputLimitBytes: 1000,
      ...effect,
    },
    changesResource(id),
  );
  return Object.assign(ended, { id });
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://localhost:${(server.address() as AddressInfo).port}/`;
}

/** A server that leaves its first requests unanswered. */
async function slowServer(unanswered: number): Promise<{ readonly url: string; readonly held: ServerResponse[] }> {
  const held: ServerResponse[] = [];
  const url = await serve(
    (_request, response) => void (held.length < unanswered ? held.push(response) : response.end()),
  );
  return { url, held };
}

/** A command that hangs in a child process, until the file `go` exists. */
const hanging = '[ -e "$WORK/go" ] && exit 0; sleep 600 & echo $! >"$WORK/new"; mv "$WORK/new" "$WORK/pid"; wait';
const hangingChild = (): Promise<number> => eventually(() => Number(readFileSync(join(work, 'pid'), 'utf8')));

test('one process, started on first use, runs all network checks', async () => {
  const url = await serve((request, response) => response.writeHead(request.url === '/' ? 200 : 503).end());
  expect(launched).toEqual([]);
  expect(await Promise.all([check(url), check(url)])).toMatchObject([passed, passed]);
  expect(await check(`${url}bad`)).toMatchObject({
    outcome: { type: 'exited', code: checkExitCode.failed },
    stderr: `ocf-exit-reason:${url}bad: status 503\n`,
  });
  expect(launched).toHaveLength(1);
});

test("a command gets the operation's environment, and its last line is output, but not the reason", async () => {
  const { stderr } = await check('echo "in $WORK"; exit 3');
  expect(stderr).toBe(`in ${work}\nocf-exit-reason:exit code 3\n`);
});

test('hung checks do not delay another, and cancelling them closes their connections and kills their programs', async () => {
  const { url, held } = await slowServer(1);
  const hung = [check(url), check(hanging)];
  const child = await hangingChild();
  await eventually(() => expect(held).toHaveLength(1));
  expect(await Promise.all([check(url), check('true')])).toMatchObject([passed, passed]);
  for (const { id } of hung) host.do({ type: 'killProcess', id, signal: 'SIGKILL' });
  for (const { outcome } of await Promise.all(hung)) expect(outcome).toEqual({ type: 'signalled', signal: 'SIGKILL' });
  expect(isRunning(child)).toBe(false);
  await eventually(() => expect(held[0]?.destroyed).toBe(true));
  expect(residents()).toHaveLength(1);
});

test('a command that exceeds its timeout is killed with its children', async () => {
  const { stderr } = await check(`trap '' TERM; ${hanging}`, { timeoutMs: 2000 });
  expect(stderr).toContain('no answer in 2000 ms');
  expect(isRunning(await hangingChild())).toBe(false);
});

test.each(['SIGKILL', 'SIGSTOP'] as const)(
  'after %s, operations are repeated once their programs are gone',
  async (signal) => {
    const { url, held } = await slowServer(1);
    const interrupted = [check(url), check(hanging, {}, { operation: 'start' })];
    const child = await hangingChild();
    await eventually(() => expect(held).toHaveLength(1));
    writeFileSync(join(work, 'go'), '');
    signalResident(signal);
    expect(await Promise.all(interrupted)).toMatchObject([passed, passed]);
    expect([child, ...residents()].map(isRunning)).toEqual([false, false, true]);
  },
);

test('a check that times out because the process was stalled is repeated', async () => {
  const { url, held } = await slowServer(1);
  const ended = check(url, { timeoutMs: 1500 });
  await eventually(() => expect(held).toHaveLength(1));
  signalResident('SIGSTOP');
  setTimeout(signalResident, 3000, 'SIGCONT');
  expect(await ended).toMatchObject(passed);
});

test('an operation that is interrupted twice runs as a process of its own', async () => {
  const { url, held } = await slowServer(2);
  const ended = check(url);
  for (const requests of [1, 2]) {
    await eventually(() => expect(held).toHaveLength(requests));
    signalResident('SIGKILL');
  }
  expect(await ended).toMatchObject(passed);
  expect(launched.at(-1)?.path).toBe(join(ra, 'drivers/health-check'));
});

test('the next daemon finds the process and the programs of a start, and a clean exit leaves nothing', async () => {
  const ended = check(hanging, {}, { operation: 'start' });
  await hangingChild();
  expect(new PreviousRun(work).read().survivors.toSorted()).toEqual([
    expect.stringMatching(/^lrm\/[\d.]+\/web\d+\/start$/u),
    `lrm/resident/${residents()[0]}`,
  ]);
  host.do({ type: 'killProcess', id: ended.id, signal: 'SIGKILL' });
  await ended;
  host.close();
  await eventually(() => expect(residents().filter(isRunning)).toEqual([]));
  expect(readdirSync(join(work, 'processes'))).toEqual([]);
});

test('the process exits when its input closes, as it does when the daemon dies', async () => {
  const { promise, resolve } = Promise.withResolvers();
  const environment = { SYSTOLE_NODE: process.execPath };
  const child = launch({ path: join(ra, 'resident/run'), arguments: [], environment, hasInput: true }, resolve);
  child.stdin?.end();
  expect(await promise).toEqual({ type: 'signalled', signal: 'SIGKILL' });
});
