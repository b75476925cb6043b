/** Misbehaving agents, run as real processes. Each must get a result, and none may leave processes behind unnoticed. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest';
import { Executor, ownPlaces } from '../../../test/support/executor.ts';
import type { LrmEffect, OperationEnded } from '../src/index.ts';

/** The timeout for agents that exit by themselves. Writing megabytes can be slow on a busy machine. */
const ampleMs = 100_000;
vi.setConfig({ testTimeout: ampleMs + 20_000 });

const directory = mkdtempSync(join(tmpdir(), 'systole-bad-agents-'));
const agents = join(directory, 'resource.d', 'bad');
mkdirSync(agents, { recursive: true });
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

const describesItself =
  'if [ "$1" = meta-data ]; then echo "<resource-agent name=\'a\'><parameters/><actions/></resource-agent>"; exit 0; fi\n';

const open: Executor[] = [];
const strays: number[] = [];
afterEach(() => {
  for (const executor of open.splice(0)) executor.close();
  for (const pid of strays.splice(0)) if (isAlive(pid)) process.kill(pid, 'SIGKILL');
});

const isAlive = (pid: number): boolean =>
  existsSync(`/proc/${pid}`) && !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');

let count = 0;

/** Runs one operation of an agent with this script. The script may write to `$work`. */
async function ask(
  script: string,
  { timeoutMs = ampleMs, metadata = describesItself, operation = 'start', meta = {} } = {},
): Promise<{
  readonly record: OperationEnded['record'];
  readonly work: string;
  readonly effects: readonly LrmEffect[];
}> {
  const type = `agent${(count += 1)}`;
  const work = join(directory, type);
  mkdirSync(work);
  writeFileSync(join(agents, type), `#!/bin/sh\nwork=${work}\n${metadata}${script}\n`);
  chmodSync(join(agents, type), 0o755);
  const executor = new Executor({ ...ownPlaces(), ocf: [join(directory, 'resource.d')] });
  open.push(executor);
  const effects: LrmEffect[] = [];
  const record = await new Promise<OperationEnded['record']>((resolve) => {
    executor.listen((effect) => {
      effects.push(effect);
      if (effect.type === 'operationEnded') resolve(effect.record);
    });
    executor.give({
      type: 'execute',
      operationId: 'one',
      resource: type,
      agent: { class: 'ocf', provider: 'bad', type },
      operation,
      intervalMs: 0,
      timeoutMs,
      parameters: {},
      meta,
      transitionKey: '1:1:0:test',
      expectedExitCode: 0,
    });
  });
  return { record, work, effects };
}

const pidIn = (work: string, name = 'pid'): number => {
  const pid = Number(readFileSync(join(work, name), 'utf8'));
  strays.push(pid);
  return pid;
};

const timedOut = { exitCode: 1, status: 2 };

describe('an agent that', () => {
  test('hangs is killed at its timeout, with its children', async () => {
    const { record, work } = await ask('sleep 60 & echo $! >$work/pid; wait', { timeoutMs: 500 });
    expect(record).toMatchObject(timedOut);
    await vi.waitFor(() => expect(isAlive(pidIn(work))).toBe(false));
  });

  test('hangs with on-fail=block is killed without its children, so that an operator can inspect them', async () => {
    const options = { timeoutMs: 500, meta: { 'on-fail': 'block' } };
    const { record, work } = await ask('echo $$ >$work/agent; sleep 60 & echo $! >$work/pid; wait', options);
    expect(record).toMatchObject(timedOut);
    await vi.waitFor(() => expect(isAlive(pidIn(work, 'agent'))).toBe(false));
    expect(isAlive(pidIn(work))).toBe(true);
  });

  test('ignores SIGTERM is killed a second later, with any children that also ignore it', async () => {
    const script =
      'trap "" TERM; (trap "" TERM; while :; do sleep 1; done) & echo $! >$work/pid; while :; do sleep 1; done';
    const { record, work } = await ask(script, { timeoutMs: 500 });
    expect(record).toMatchObject(timedOut);
    expect(record.execMs).toBeGreaterThanOrEqual(1400);
    await vi.waitFor(() => expect(isAlive(pidIn(work))).toBe(false));
  });

  test('daemonises is finished when it exits, and its service keeps running even though it holds the pipes', async () => {
    const service = 'while :; do echo noise; echo line >>$0/written; sleep 0.1; done';
    const { record, work } = await ask(`setsid sh -c '${service}' $work & echo $! >$work/pid`);
    expect(record).toMatchObject({ exitCode: 0, status: 0 });
    expect(record.execMs).toBeLessThan(3000);
    // The service survives writing a line after its agent has exited.
    const lines = (): number => readFileSync(join(work, 'written'), 'utf8').split('\n').length;
    const before = existsSync(join(work, 'written')) ? lines() : 0;
    await vi.waitFor(() => expect(lines()).toBeGreaterThan(before + 2), { timeout: 20_000 });
    expect(isAlive(pidIn(work))).toBe(true);
  });

  test('escapes into a new session still gets a result at its timeout', async () => {
    const { record } = await ask('setsid sleep 20 & echo $! >$work/pid; sleep 60', { timeoutMs: 500 });
    expect(record).toMatchObject(timedOut);
    pidIn(join(directory, `agent${count}`));
  });

  test('floods its pipes is read to the end, and only a bounded part is kept', async () => {
    const { record, effects } = await ask('yes 01234 | head -c 30000000; yes error | head -c 30000000 >&2; exit 0');
    expect(record).toMatchObject({ exitCode: 0, status: 0 });
    expect(JSON.stringify(effects).length).toBeLessThan(128 * 1024);
  });

  test.for([
    [42, 1],
    [200, 1],
    [255, 1],
    [10, 1],
  ] as const)('exits with the non-OCF code %i fails with %i', async ([code, reported]) => {
    expect((await ask(`exit ${code}`)).record).toMatchObject({ exitCode: reported, status: 0 });
  });

  test('is killed by a signal fails, and the result names the signal', async () => {
    const { record } = await ask('kill -SEGV $$; sleep 5');
    expect(record).toMatchObject({ exitCode: 1, status: 4 });
    expect(record.exitReason).toContain('SIGSEGV');
  });

  test.for([
    ['prints nothing', 'if [ "$1" = meta-data ]; then exit 0; fi\n'],
    ['fails', 'if [ "$1" = meta-data ]; then exit 3; fi\n'],
    ['prints broken XML', 'if [ "$1" = meta-data ]; then echo "<resource-agent name=x><parameters>"; exit 0; fi\n'],
    ['prints megabytes', 'if [ "$1" = meta-data ]; then yes "<x>" | head -c 20000000; exit 0; fi\n'],
    ['dies', 'if [ "$1" = meta-data ]; then kill -9 $$; fi\n'],
  ] as const)('%s when asked for its metadata still runs, and the problem is reported', async ([, metadata]) => {
    const { record, effects } = await ask('exit 0', { metadata });
    expect(record).toMatchObject({ exitCode: 0, status: 0 });
    await vi.waitFor(() =>
      expect(
        effects.some((effect) => effect.type === 'rejected' && effect.reason.includes('cannot read the metadata')),
      ).toBe(true),
    );
  });

  test('prints binary data has the valid text kept', async () => {
    const { record } = await ask(
      String.raw`printf 'a\377\000b\n' >&2; echo "ocf-exit-reason:it $(printf '\377') broke" >&2; exit 1`,
    );
    expect(record).toMatchObject({ exitCode: 1, status: 0 });
    expect(record.exitReason).toMatch(/^it .* broke$/u);
    expect(() => JSON.parse(JSON.stringify(record)) as unknown).not.toThrow();
  });
});
