/** The small reporting tools: `crm_rule`, `iso8601`, `crm_error`, `crm_node`, `crmadmin` and the queries of `stonith_admin`. */
import type { FencingRow } from '@systole/api';
import type { Configuration, DateExpression, Primitive } from '@systole/cib';
import { beforeEach, describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

let context: VirtualContext;
beforeEach(() => {
  context = new VirtualContext();
});

function run(line: string, ...more: readonly string[]): Promise<CommandOutput> {
  const [program = '', ...argv] = line.split(' ');
  return runAgentCommand({ program, instance: '', argv: [...argv, ...more] }, context);
}

function configure(changes: Partial<Configuration>): void {
  context.cib = { ...context.cib, configuration: { ...context.cib.configuration, ...changes } };
}

const primitive = (id: string, agent: NonNullable<Primitive['agent']>): Primitive => ({
  kind: 'primitive',
  id,
  agent,
  meta: [],
  parameters: [],
  operations: { list: [] },
  utilization: [],
});

describe('crm_rule on 1 January 2026', () => {
  test.for<readonly [Omit<DateExpression, 'type'>, number]>([
    [{ operation: 'lt', end: '2026-06-01' }, 0],
    [{ operation: 'lt', end: '2025-06-01' }, 110],
    [{ operation: 'gt', start: '2026-06-01' }, 111],
    [{ operation: 'in_range', start: '2025-06-01', duration: { months: '1' } }, 110],
    [{ operation: 'in_range', start: '2026-06-01', end: '2026-07-01' }, 111],
    [{ operation: 'lt', end: 'soon' }, 112],
    [{ operation: 'date_spec', dateSpec: { years: '2026' } }, 0],
    [{ operation: 'date_spec', dateSpec: { years: '2020-2025' } }, 110],
    [{ operation: 'date_spec', dateSpec: { years: '2027-' } }, 111],
    [{ operation: 'date_spec', dateSpec: { years: '2026', months: '3' } }, 113],
    [{ operation: 'date_spec', dateSpec: { months: '3' } }, 3],
  ])('%j', async ([date, code]) => {
    const rules = [{ id: 'when', score: 10, expressions: [{ type: 'date', ...date } as const] }];
    configure({ constraints: [{ kind: 'location', id: 'sometimes', resource: 'web', rules }] });
    expect((await run('crm_rule -c -r when')).code).toBe(code);
  });

  test('reports an unknown rule', async () => {
    const { code, out } = await run('crm_rule -c -r when --output-as=xml');
    expect([code, out[1]]).toEqual([105, '  <rule-check rule-id="when" rc="105"/>']);
  });
});

describe('iso8601', () => {
  test.for([
    ['-d 2026-03-01T01:30:00+02:00', 'Date: 2026-02-28 23:30:00Z'],
    ['-L -d 2026-03-01T01:30:00+02:00', 'Date: 2026-03-01 01:30:00 +02:00'],
    ['-W -d 2027-01-01', 'Date: 2026-W53-5 00:00:00Z'],
    ['-S -d 1970-002', 'Date: 86400'],
    ['-d 2028-01-31 -D P1M', 'Duration ends at: 2028-02-29 00:00:00Z'],
    ['-D PT1H30M', 'Duration: 5400 seconds (1 hour 30 minutes)'],
    ['-p P1W/2026-01-08', 'Period: 2026-01-01 00:00:00Z to 2026-01-08 00:00:00Z'],
  ])('%s', async ([line, expected]) => {
    expect((await run(`iso8601 ${line}`)).out.at(-1)).toBe(expected);
  });

  test.for(['-d 2026-02-30', '-d 2026-01-01T10:00+24:00', '-D 5D', '-p P1D/P2D', '-d epoch -D P999999999Y'])(
    'rejects %s',
    async (line) => {
      expect((await run(`iso8601 ${line}`)).code).toBe(2);
    },
  );

  test('exits 1 if the result is not the expected one', async () => {
    expect((await run('iso8601 -d epoch -D P1D -E', '1970-01-02 00:00:00Z')).code).toBe(0);
    expect((await run('iso8601 -d epoch -D P2D -E', '1970-01-02 00:00:00Z')).code).toBe(1);
  });
});

test.for([
  ['-X 106', 'Quorum required'],
  ['-nX 78', 'CRM_EX_CONFIG - Invalid configuration'],
  ['-r -- -1017', 'The partition has no quorum'],
  ['203', 'The change would make the CIB invalid'],
  ['105', 'No such object'],
])('crm_error %s', async ([line, expected]) => {
  expect((await run(`crm_error ${line}`)).out).toEqual([expected]);
});

describe('with a remote node', () => {
  beforeEach(() => {
    const { nodes, resources } = context.cib.configuration;
    configure({
      nodes: [...nodes, { id: 'far', name: 'far', type: 'remote', attributes: [], utilization: [] }],
      resources: [...resources, primitive('far', { class: 'ocf', provider: 'pacemaker', type: 'remote' })],
    });
  });

  test('crm_node lists only members, and crmadmin the types that are asked for', async () => {
    expect((await run('crm_node -l')).out).toEqual(['1 alpha member', '2 beta member']);
    expect((await run('crmadmin -N remote')).out).toEqual(['remote node: far (far)']);
    expect((await run('crmadmin -qN')).out).toEqual(['alpha', 'beta', 'far']);
  });

  test('crm_node --remove deletes the remote node, but not a member', async () => {
    expect((await run('crm_node -R far')).code).toBe(64);
    expect((await run('crm_node -f -R beta')).errors[0]).toContain('systole node delete beta');
    expect((await run('crm_node -f -R far')).code).toBe(0);
    expect(context.cib.configuration.nodes.map(({ name }) => name)).toEqual(['alpha', 'beta']);
  });
});

test('cibadmin shows the node ids of crm_node, and the stored ids do not change', async () => {
  const named = <T extends { readonly name?: string }>(node: T): T => ({ ...node, id: node.name });
  configure({ nodes: context.cib.configuration.nodes.map(named) });
  context.cib = { ...context.cib, status: { ...context.cib.status, nodes: context.cib.status.nodes.map(named) } };
  const [id] = (await run('crm_node -i')).out;
  expect((await run(`cibadmin -Q --xpath //node_state[@id='${id}']`)).out[0]).toContain('uname="alpha"');
  expect((await run('cibadmin -Q --xpath //node[@id=/cib/@dc-uuid]')).out[0]).toContain('uname="beta"');

  const copy = (await run('cibadmin -Q')).out.join('\n').replace('uname="beta"', 'uname="beta" description="spare"');
  expect(await run('cibadmin --replace -X', copy)).toMatchObject({ code: 0 });
  expect(await run('cibadmin --modify -X', `<node id="${id}" description="main"/>`)).toMatchObject({ code: 0 });
  expect(context.cib.configuration.nodes).toMatchObject([
    { id: 'alpha', description: 'main' },
    { id: 'beta', description: 'spare' },
  ]);
  expect(context.cib.status.nodes.map((node) => node.id)).toEqual(['alpha', 'beta']);
});

describe('the fencing history', () => {
  const event = (id: string, state: string, minute?: number): FencingRow => ({
    id,
    target: 'beta',
    action: 'reboot',
    state,
    devices: [],
    originator: 'alpha',
    client: 'root',
    startedAt: 0,
    reason: 'no power',
    ...(minute === undefined ? {} : { endedAt: Date.UTC(2026, 0, 1, 11, minute) }),
  });

  beforeEach(() => {
    const status = context.status();
    const fencing = [event('d', 'pending'), event('c', 'ok', 30), event('b', 'failed', 20), event('a', 'ok', 10)];
    context.status = () => ({ ...status, fencing });
  });

  test('stonith_admin shows the latest success, and everything with --verbose', async () => {
    expect((await run('stonith_admin -H beta')).out).toEqual([
      "reboot of beta successful: delegate=alpha, client=root, origin=alpha, last-successful='2026-01-01 11:30:00Z'",
      '1 event found',
    ]);
    expect((await run('stonith_admin -VH *')).out.at(-1)).toBe('4 events found');
    expect((await run('stonith_admin -qH beta')).out).toEqual([String(Date.UTC(2026, 0, 1, 11, 30) / 1000)]);
    expect((await run('stonith_admin -H * --output-as xml')).out.join('')).toContain('extended-status="pending"');
  });

  test('stonith_admin --last finds a node by name or id', async () => {
    expect((await run('stonith_admin -n --last 2')).out).toEqual(['Node 2 last fenced at: Thu Jan  1 11:30:00 2026']);
    expect((await run('stonith_admin --last alpha')).out).toEqual(['Node alpha has never been fenced']);
  });

  test('crm_mon keeps the latest event of each kind below level 3', async () => {
    const successes = async (level: number): Promise<number> =>
      (await run(`crm_mon -1 -m ${level}`)).out.filter((line) => line.includes('successful')).length;
    expect([await successes(1), await successes(2), await successes(3)]).toEqual([0, 1, 2]);
  });
});

test('stonith_admin asks a device for its status and targets', async () => {
  configure({ resources: [primitive('power', { class: 'stonith', type: 'fence_dummy' })] });
  context.request = (request) => {
    const isOk = request.type === 'askDevice' && request.action === 'list';
    return Promise.resolve({ ok: true, value: { isOk, reason: 'login failed', targets: ['alpha'] } });
  };
  expect((await run('stonith_admin -s power')).out).toEqual(['alpha', '1 fence target found']);
  expect(await run('stonith_admin -Q power')).toMatchObject({
    code: 1,
    errors: [expect.stringContaining('login failed')],
  });
  expect((await run('stonith_admin -Q nothing')).code).toBe(105);
});
