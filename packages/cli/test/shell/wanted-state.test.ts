/** A command that does not reach its goal reports that and exits with an error. */
import type { FailureRow, ResourceRow, StatusReport } from '@systole/api';
import {
  applyChange,
  type Change,
  type Cib,
  emptyCib,
  formatVersion,
  pendingOperations,
  withoutOperations,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { afterAll, describe, expect, test } from 'vitest';
import { topOf } from '../../src/interpreter/command-tree.ts';
import { runWords } from '../../src/interpreter/run.ts';
import { root } from '../../src/tree/root.ts';
import { Context } from '../../src/shell/context.ts';
import type { Terminal } from '../../src/shell/terminal.ts';
import { describeFailure } from '../../src/shell/failure.ts';
import { readOptions } from '../../src/shell/options.ts';
import { configured, quietTerminal } from '../support.ts';

const script = `
node n1
node n2
primitive a Dummy
primitive b Dummy
primitive c Dummy
group g b c
primitive d Stateful
clone ds d meta promotable=true target-role=Stopped
primitive e Dummy
clone es e
primitive s Dummy meta target-role=Stopped
`;

const row = (id: string, node: string, more: Partial<ResourceRow> = {}): ResourceRow => ({
  id,
  rsc: id,
  role: 'Started',
  nodes: [node],
  managed: true,
  failed: false,
  flags: [],
  ...more,
});

const running = [
  row('a', 'n1'),
  row('b', 'n1', { within: 'g' }),
  row('c', 'n1', { within: 'g' }),
  row('d', 'n1', { within: 'ds', role: 'Promoted' }),
  row('d', 'n2', { within: 'ds', role: 'Unpromoted' }),
];

interface World {
  readonly degraded?: NonNullable<StatusReport['degraded']>;
  readonly resources?: readonly ResourceRow[];
  readonly failures?: readonly FailureRow[];
  readonly modes?: StatusReport['modes'];
  readonly isBusy?: boolean;
}

/** A fake cluster that advances to the next state with each change, and stays in the last. */
function clusterOf(...worlds: readonly World[]) {
  let cib: Cib = { ...emptyCib, configuration: configured(script) };
  let changes = 0;
  const world = (): World => worlds[Math.min(changes, worlds.length - 1)] ?? {};
  const next = <Value>(value: Value): Promise<Value> => {
    changes += 1;
    return Promise.resolve(value);
  };
  const report = (): StatusReport => ({
    format: 'systole-status/1',
    cluster: 'test',
    node: 'n1',
    dc: 'n1',
    quorate: true,
    quorum: { state: 'held', reason: '2 of 2 votes' },
    cibVersion: formatVersion(cib.version),
    nodes: ['n1', 'n2'].map((name) => ({ name, kind: 'member', state: 'online', isDc: name === 'n1' })),
    resources: world().resources ?? running,
    modes: world().modes ?? [],
    transition: { state: world().isBusy === true ? 'busy' : 'idle', controller: 'dc' },
    fencing: [],
    failures: world().failures ?? [],
    degraded: world().degraded ?? [],
    messages: [],
  });
  return {
    pending: () => pendingOperations(cib.configuration),
    status: () => Promise.resolve(report()),
    cib: () => Promise.resolve(cib),
    previewResilience: () => Promise.resolve({ lowered: [] }),
    change: (change: Change) => {
      const applied = applyChange(cib, change);
      if (!applied.ok) throw new Error('the test made a change that does not fit');
      cib = applied.value;
      return next({ version: cib.version, text: '0.2.0' });
    },
    setAttributes: () => next({}),
    cleanUp: () => next({}),
    waitUntilIdle: () => {
      const [isIdle, pending] = [world().isBusy !== true, pendingOperations(cib.configuration)];
      if (!isIdle || pending.length === 0) return Promise.resolve({ isIdle });
      cib = { ...cib, configuration: withoutOperations(cib.configuration, pending) };
      return next({ isIdle });
    },
  };
}

/** Keyed by terminal, because commands create their own contexts. */
const clusters = new WeakMap<Terminal, ReturnType<typeof clusterOf>>();
const ownClient = Object.getOwnPropertyDescriptor(Context.prototype, 'client') ?? {};
afterAll(() => Object.defineProperty(Context.prototype, 'client', ownClient));
Object.defineProperty(Context.prototype, 'client', {
  get(this: Context) {
    return clusters.get(this.terminal);
  },
});

async function run(line: string, cluster: ReturnType<typeof clusterOf>) {
  const output = { out: '', error: '' };
  const terminal: Terminal = {
    ...quietTerminal,
    out: (text: string) => void (output.out += text),
    error: (text: string) => void (output.error += text),
  };
  const { options, words } = readOptions(line.split(' '));
  const context = new Context(options, terminal, '/nowhere');
  clusters.set(terminal, cluster);
  try {
    return { status: await runWords(context, topOf(root), words), ...output };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const failure = describeFailure(error);
    return { ...output, status: failure?.status, error: output.error + failure?.text, details: failure?.details };
  }
}

const without = (...ids: readonly string[]): readonly ResourceRow[] =>
  running.map((each) => (ids.includes(each.id) ? { ...each, role: 'Stopped', nodes: [], flags: ['disabled'] } : each));
const blocked = running.map((each) =>
  each.id === 'c' ? { ...each, failed: true, flags: ['blocked', 'failed', 'disabled'] } : each,
);

test('warnings and errors name the service and its program', async () => {
  const partOf = { service: 'shop', kind: 'program', name: 'haproxy' } as const;
  const standbyProblems = [{ resource: 'a', node: 'n2', text: 'its check fails' }];
  const cluster = () => ({
    ...clusterOf({ resources: [row('a', 'n1', { partOf })] }),
    previewResilience: () => Promise.resolve({ lowered: [], standbyProblems }),
  });
  const { error } = await run('--wait node standby n1', cluster());
  expect(error).toContain('warning: shop would move to n2, but its check fails');
  expect(error).toContain("shop's haproxy is still running on n1");
  expect((await run('--wait resource stop a', cluster())).error).toContain("shop's haproxy is Started on n1");
});

test.each([
  ['healthy', 'node standby n1', 'nothing was changed'],
  ['healthy', '--force node standby n1', 'warning: a would move'],
  ['degraded', 'node standby n1', 'warning: a would move'],
])('a move to a node whose standby check fails, of a %s service: %s', async (state, line, text) => {
  const standbyProblems = [{ kind: 'command', resource: 'a', node: 'n2', text: 'its check fails', fix: 'fix it' }];
  const services = [{ name: 'a', state, isCloned: false, resources: ['a'], addresses: [], instances: [] }];
  const fake = clusterOf({});
  const cluster = {
    ...fake,
    status: async () => ({ ...(await fake.status()), services }) as StatusReport,
    previewResilience: () => Promise.resolve({ lowered: [], standbyProblems }),
  };
  expect((await run(line, cluster)).error).toContain(text);
});

test('a ban is reported only if it was saved', async () => {
  expect((await run('resource ban a n2', clusterOf({}))).error).toContain('a is banned from n2');
  const dryRun = await run('--dry-run resource ban a n2', clusterOf({}));
  expect(dryRun).toMatchObject({ status: 0, error: expect.not.stringContaining('is banned') as string });
});

describe.concurrent('a command that waits', () => {
  test.each([
    ['--wait resource stop a', { resources: without('a') }],
    ['--wait resource stop g', { resources: without('b', 'c') }],
    ['--wait resource start s', { resources: [row('s', 'n2')] }],
    ['--wait resource promote ds', {}],
    ['--wait resource cleanup c', {}],
    ['--wait node standby n2', { resources: running.filter(({ nodes }) => !nodes.includes('n2')) }],
    ['--wait node standby n2 reboot', { resources: running.filter(({ nodes }) => !nodes.includes('n2')) }],
    ['--wait resource ban a n2', {}],
    ['--wait resource move es n2 keep', { resources: ['n1', 'n2'].map((node) => row('e', node, { within: 'es' })) }],
  ])('%s: succeeds when the state is reached', async (line, after) => {
    expect(await run(line, clusterOf({}, after))).toMatchObject({ status: 0 });
  });

  test.each([
    ['--wait resource stop a', {}, 'a is Started on n1'],
    ['--wait resource stop g', { resources: blocked }, 'b is Started on n1; c is Started on n1'],
    ['--wait resource start s', {}, 's is not running'],
    ['--wait resource demote ds', {}, 'd is Promoted on n1'],
    ['--wait resource move a n2', {}, 'a is on n1'],
    ['resource move a n2', {}, 'a is on n1'],
    ['resource move a', {}, 'a is on n1'],
    [
      'resource move g n2',
      { resources: [row('b', 'n2', { within: 'g' }), row('c', 'n1', { within: 'g' })] },
      'g is on n2, n1',
    ],
    ['--wait resource ban a n1', {}, 'a is still on n1'],
    ['--wait node standby n2', {}, 'd is still running on n2'],
    ['--wait node standby n2 reboot', {}, 'd is still running on n2'],
    [
      '--wait resource cleanup c',
      {
        failures: [
          { resource: 'c', node: 'n1', operation: 'stop', intervalMs: 0, count: 1e6, last: 1, reason: 'timed out' },
        ],
      },
      'stop of c on n1 failed: timed out',
    ],
  ])('%s: fails if the cluster becomes idle in another state', async (line, after, text) => {
    const { status, error } = await run(line, clusterOf({}, after));
    expect(status).toBe(1);
    expect(error).toContain(`error: the cluster did not reach the requested state: ${text}`);
  });

  test('does not consider an unhealthy copy started', async () => {
    const world = {
      degraded: [{ resource: 'a', node: 'n1', reason: 'status 503', healthCheck: 'unhealthy' }],
    } as const;
    const { status, error } = await run('--wait resource start a', clusterOf(world, world));
    expect(status).toBe(1);
    expect(error).toContain('a is running, but its health check fails');
  });

  test('has a distinct exit status on timeout, and reports what is still pending', async () => {
    const { status, error } = await run('--wait=1 resource stop a', clusterOf({}, { isBusy: true }));
    expect(status).toBe(6);
    expect(error).toContain(
      'timed out after 1 s waiting for the cluster to become idle; see systole status: a is Started on n1',
    );
  });

  test("reports the cluster's findings, also as JSON fields", async () => {
    const { error } = await run('--wait resource stop g', clusterOf({}, { resources: blocked }));
    expect(error).toContain('\n  error: c is blocked on n1');
    expect(await run('--json --wait resource stop g', clusterOf({}, { resources: blocked }))).toMatchObject({
      details: {
        unmet: ['b is Started on n1', 'c is Started on n1'],
        troubles: [{ level: 'error', text: expect.stringContaining('c is blocked') }],
      },
    });
  });

  test('does not consider a clone started if one instance failed', async () => {
    const failure = { resource: 'd', node: 'n2', operation: 'start', intervalMs: 0, count: 1e6, last: 1 };
    const after = { resources: running.filter(({ nodes }) => !nodes.includes('n2')), failures: [failure] };
    expect(await run('--wait resource start ds', clusterOf({}, after))).toMatchObject({ status: 1 });
    expect(await run('--wait resource start ds', clusterOf(after, after))).toMatchObject({ status: 0 });
  });
});

describe.concurrent('a restart', () => {
  test('completes when everything is running again', async () => {
    const cluster = clusterOf({}, { resources: without('a') }, {});
    expect(await run('resource restart a', cluster)).toMatchObject({ status: 0 });
    expect(cluster.pending()).toEqual([]);
  });

  test('fails if the resource does not start again', async () => {
    const { status, error } = await run('resource restart a', clusterOf({}, { resources: without('a') }));
    expect(status).toBe(1);
    expect(error).toContain('a is not running');
  });
});

describe('a command that does not wait', () => {
  test('succeeds once the change is committed', async () => {
    expect(await run('resource stop a', clusterOf({}))).toMatchObject({ status: 0, error: '' });
  });

  test('fails if the resource is blocked', async () => {
    const { status, error } = await run('resource stop c', clusterOf({ resources: blocked }));
    expect(status).toBe(1);
    expect(error).toContain('the change was saved but cannot take effect yet: c is blocked');
  });

  test('reports that the resource is not managed', async () => {
    const unmanaged = running.map((each) => ({ ...each, flags: ['unmanaged'], managed: false }));
    const { status, error } = await run('resource stop a', clusterOf({ resources: unmanaged }));
    expect(status).toBe(0);
    expect(error).toContain('a is unmanaged');
    const { out } = await run('--json resource stop a', clusterOf({ resources: unmanaged }));
    expect(JSON.parse(out)).toMatchObject({
      done: true,
      version: '0.2.0',
      remarks: [expect.stringContaining('a is unmanaged')],
    });
  });
});
