/** The plans for databases, from surveys that the test makes up. Their edits are applied as the procedure would. */
import type { ServiceSurveyRequest, StatusReport } from '@systole/api';
import { type Cib, copyRecordOf, emptyCib, withCopyRecord, withQuorum } from '@systole/cib';
import type { DatabaseFacts } from '@systole/procedures/database-task';
import { done } from '@systole/procedures/driven-steps';
import type { ClusterSettings } from '@systole/procedures/host';
import { type CopyState, statesOf, withCopyState } from '@systole/ra/copy-record';
import { describe, expect, test } from 'vitest';
import { setupCommand } from '../../../cli/src/commands/database/setup.ts';
import { configured } from '../../../cli/test/support.ts';
import { running } from '../../../pe/test/support/running.ts';
import { type DatabaseName, databaseNames, postgresqlPaths } from '../../src/databases/kinds.ts';
import { nodesOf } from '../../src/definition/database-layout.ts';
import { databaseNamed } from '../../src/definition/database.ts';
import type { Definition } from '../../src/definition/options.ts';
import { verifiedKinds } from '../../src/execution/verified-kinds.ts';
import type { ServiceCommand } from '../../src/planning/command.ts';
import { planCommand } from '../../src/planning/plan-command.ts';
import type { ServicePlan } from '../../src/planning/plan.ts';
import type { DatabaseChange } from '../../src/steps/databases.ts';
import { kinds } from '../../src/steps/kinds.ts';
import { node } from '../definition/support.ts';

interface World {
  /** `primary`, or the state of the standby. */
  readonly roles?: Readonly<Record<string, string>>;
  readonly offline?: readonly string[];
  readonly servers?: Readonly<Record<string, Partial<DatabaseFacts>>>;
  readonly hba?: string;
  readonly surveys?: ServiceSurveyRequest[];
}

const members = ['n1', 'n2', 'n3'];
const fine = { problems: [], risks: [], warnings: [] };
const empty = withQuorum(running('').cib, true);
const pair = { roles: { n1: 'primary', n2: 'in-sync' } };

function answerOf(name: string, { database, postgresql }: ServiceSurveyRequest, { servers, hba = '' }: World) {
  const server = {
    parameters: {},
    release: '7.0',
    contents: [],
    bytes: 10,
    freeBytes: 2 ** 30,
    before: { isRunning: true, hasCredentials: false },
    problems: [],
    asPrimary: fine,
    ...servers?.[name],
  };
  const source = { bytes: 10, tablespaces: [] };
  const answers = {
    data: { server: { contents: server.contents, parameters: { ...postgresqlPaths('15/main'), pgdata: '/srv' } } },
    primary: { verdict: fine, before: {}, rules: [], hasRole: false, hba, source },
    standby: { before: {}, hba, contents: server.contents, freeBytes: server.freeBytes, unusableTablespaces: [] },
    member: { hba, primary: { version: 15, standbysMax: 4, source } },
    encryption: { verdict: fine, hasOpenRules: false },
  };
  return { ...node(name), database: database && { server }, postgresql: postgresql && answers[postgresql.question] };
}

/** @throws Error with the text of a refusal. */
function planOf(cib: Cib, command: ServiceCommand, world: World = {}): ServicePlan {
  const { roles = {}, offline = [], surveys = [] } = world;
  const resources = Object.entries(roles).map(([name, state]) => ({
    id: `${command.name}-server`,
    nodes: [name],
    ...(state === 'primary' ? { role: 'Promoted' } : { role: 'Unpromoted', replication: { state } }),
  }));
  const nodes = members.map((name) => ({ name, kind: 'member' }));
  const status = { node: 'n1', quorate: true, nodes, resources } as unknown as StatusReport;
  const present = { now: 0, timeZone: 'UTC' };
  const settings = {} as ClusterSettings;
  const steps = planCommand(command, { cib, status, present, settings, isUpgraded: true, random: () => '0' });
  for (let next = steps.next(); ;) {
    if (next.done === true) {
      if ('refusal' in next.value) throw new Error(next.value.refusal.message);
      return next.value.plan;
    }
    const request = next.value.args[1] as ServiceSurveyRequest;
    surveys.push(request);
    const online = members.filter((name) => !offline.includes(name));
    next = steps.next({
      parts: online.map((name) => ({ node: name, service: answerOf(name, request, world) })),
      missing: [],
    });
  }
}

const claimOf = ({ work }: ServicePlan) => (work?.type === 'procedure' ? work.claim : expect.unreachable());

function executed(cib: Cib, plan: ServicePlan): Cib {
  const { kind, input } = claimOf(plan);
  return (kinds.stepsOf(kind, input, 'n1') ?? []).reduce(
    (before, step) => ('edit' in step ? step.edit(before) : before),
    cib,
  );
}

/** What the last step of the procedure decides if it finds this CIB. */
function verdictOn(cib: Cib, plan: ServicePlan): unknown {
  const { kind, input } = claimOf(plan);
  const last = verifiedKinds.stepsOf(kind, input, 'n1')?.at(-1);
  return last?.isVerdict === true && 'decide' in last ? last.decide({ cib } as never) : expect.unreachable();
}

const setup = (cib: Cib, kind: DatabaseName, line: string): ServiceCommand =>
  setupCommand(cib, ['n1', kind], line.split(' ').filter(Boolean));

const match = (name: string, definition: Definition): ServiceCommand => ({
  verb: 'match',
  name,
  definition: { ip: ['10.0.0.9'], ...definition },
  commandLine: 'apply',
});

/** On n1 and n2, as the agents record it. */
function existing(kind: DatabaseName, options = ''): Cib {
  const cib = executed(empty, planOf(empty, setup(empty, kind, `--ip 10.0.0.9 --standby n2 ${options}`)));
  return withCopyRecord(cib, `${kind}-server`, { copies: statesOf(['n1', 'n2']), requests: {}, details: {} });
}

const nodesAfter = (cib: Cib, name: string): readonly string[] =>
  nodesOf(databaseNamed(cib.configuration, name).definition);

describe.for(databaseNames)('%s', (kind) => {
  const change = (cib: Cib, line: string, world: World = pair): ServicePlan =>
    planOf(cib, setup(cib, kind, line), world);
  const data = { contents: ['3 keys'] };

  test('starts on the node that has the data, with all others as standbys, under its own name', () => {
    const cib = executed(empty, change(empty, '--ip 10.0.0.9', { servers: { n2: data } }));
    expect(nodesAfter(cib, kind)).toEqual(['n2', 'n1', 'n3']);
    expect(copyRecordOf(cib, `${kind}-server`).requests).toMatchObject({ n2: 'promote' });
  });

  test('is compared with its definition when it has been added', () => {
    const plan = change(empty, '--ip 10.0.0.9', {});
    expect(verdictOn(executed(empty, plan), plan)).toEqual(done);
    expect(verdictOn(existing(kind), plan)).toMatchObject({ cause: expect.stringContaining('--standby: n2, n3 → n2') });
  });

  test.for([
    ['', '--standby n2 --standby n3', '--standby'],
    ['', '--strict', '--strict'],
    ...(kind === 'mariadb' ? [] : [['--no-tls', '--tls', '--tls'] as const]),
  ] as const)('is compared with its definition after a change: %s %s', ([options, line, flag]) => {
    const before = existing(kind, options);
    const plan = change(before, line);
    expect(verdictOn(executed(before, plan), plan)).toEqual(done);
    expect(verdictOn(before, plan)).toMatchObject({ code: 'conflict', cause: expect.stringContaining(flag) });
  });

  test('gets its settings and its read address in later parts, and stores settings only in the last step', () => {
    const line = '--ip 10.0.0.9 --standby n2 --setting timeout=5 --read-ip 10.0.0.10';
    expect(change(empty, line).hasMore).toBe(true);
    const before = existing(kind, '--setting timeout=5');
    const { kind: procedure, input } = claimOf(change(before, '--setting timeout=5'));
    const edits = kinds.stepsOf(procedure, input, 'n1')?.map((step) => 'edit' in step);
    expect([databaseNamed(before.configuration, kind).definition.settings, edits]).toEqual([
      undefined,
      [false, false, true],
    ]);
    const after = executed(before, change(before, '--setting timeout=5'));
    expect(change(after, '--setting timeout=5').action).toBe('unchanged');
  });

  test('is not restarted without a standby that has caught up, unless that is forced', () => {
    const [cib, alone] = [existing(kind), { roles: { n1: 'primary', n2: 'catching-up' } }];
    const restart = { verb: 'restart', name: kind, commandLine: 'service restart' } as const;
    expect(() => planOf(cib, restart, alone)).toThrow('use --force');
    expect(claimOf(planOf(cib, { ...restart, isForced: true }, alone)).kind).toBe('service-restart');
  });

  test('ends strict mode without a standby that is in sync', () => {
    const before = existing(kind);
    const strict = executed(before, change(before, '--strict'));
    const plan = change(strict, '--no-strict', { roles: { n1: 'primary' } });
    expect(databaseNamed(executed(strict, plan).configuration, kind).definition.strict).not.toBe(true);
  });

  test('does not replace the data of a standby', () => {
    const world = { servers: { n1: data, n2: data } };
    expect(() => change(empty, '--ip 10.0.0.9 --data-from n1', world)).toThrow(/n2: .*contains 3 keys/u);
  });

  test('is unchanged by any spelling of its nodes, also after a failover', () => {
    const [cib, moved] = [existing(kind), { roles: { n1: 'in-sync', n2: 'primary' } }];
    for (const line of ['', '--ip 10.0.0.9 --standby n2', '--standby n1', '--data-from n2'])
      expect(change(cib, line, moved).action).toBe('unchanged');
    for (const nodes of [{}, { standby: ['n2'] }, { 'data-from': 'n2', standby: ['n1'] }])
      expect(planOf(cib, match(kind, { database: kind, ...nodes }), moved).action).toBe('unchanged');
  });

  test('keeps its last working standby until another has caught up', () => {
    const before = existing(kind);
    const first = change(before, '--standby n3');
    const both = executed(before, first);
    expect([nodesAfter(both, kind), first.hasMore]).toEqual([['n1', 'n2', 'n3'], true]);
    const withThird = (n3: string): World => ({ roles: { ...pair.roles, n3 } });
    expect(() => change(both, '--standby n3', withThird('catching-up'))).toThrow('no other standby has caught up');
    expect(nodesAfter(executed(both, change(both, '--standby n3', withThird('in-sync'))), kind)).toEqual(['n1', 'n3']);
  });

  test('replaces a dead standby in one part, but not after a failover', () => {
    const before = existing(kind);
    const plan = change(before, '--standby n3', { roles: { n1: 'primary' }, offline: ['n2'] });
    expect([nodesAfter(executed(before, plan), kind), plan.hasMore]).toEqual([['n1', 'n3'], undefined]);
    const record = { copies: statesOf(['n2']), requests: {}, details: {} };
    expect(() => executed(withCopyRecord(before, `${kind}-server`, record), plan)).toThrow(
      'n1 is no longer the primary',
    );
  });

  test('shares its server with no other database, and does not move to the address of a second one', () => {
    const cib = existing(kind);
    expect(() => change(cib, '--name other --ip 10.0.0.8')).toThrow(`on n1 belongs to ${kind}`);
    expect(() => change(cib, '--ip 10.0.0.8')).toThrow('already uses the address 10.0.0.9');
  });
});

test.for(['postgresql', 'mariadb'] as const)('strict mode of %s waits for a standby that is in sync', (kind) => {
  const command = setup(empty, kind, '--ip 10.0.0.9 --standby n2 --strict');
  const first = planOf(empty, command);
  const added = executed(empty, first);
  const isStrict = (cib: Cib): boolean | undefined => databaseNamed(cib.configuration, kind).definition.strict;
  expect([isStrict(added), first.hasMore]).toEqual([undefined, true]);
  expect(() => planOf(added, command, { roles: { n1: 'primary', n2: 'catching-up' } })).toThrow(
    'would stop all writes',
  );
  const strict = executed(added, planOf(added, command, pair));
  expect(isStrict(strict)).toBe(true);
  expect(isStrict(executed(strict, planOf(strict, match(kind, { database: kind }))))).toBeUndefined();
});

test('a file that requires TLS encrypts Redis although a standby is offline', () => {
  const before = existing('redis', '--no-tls');
  const plan = planOf(before, match('redis', { database: 'redis' }), { roles: { n1: 'primary' }, offline: ['n2'] });
  expect(plan.differences).toEqual([{ option: 'tls', before: ['no'], after: [] }]);
  expect(databaseNamed(executed(before, plan).configuration, 'redis').parameters).toMatchObject({ tls: 'true' });
});

describe('a standby of Redis', () => {
  const add = (n3: Partial<DatabaseFacts>, isForced = false): DatabaseChange => {
    const cib = existing('redis');
    const command = { ...setup(cib, 'redis', '--standby n2 --standby n3'), isForced };
    const n1 = { fingerprint: 'ours', paths: { dir: '/a' } };
    return claimOf(planOf(cib, command, { ...pair, servers: { n1, n3: { paths: n1.paths, ...n3 } } }))
      .input as DatabaseChange;
  };
  const contents = ['3 keys'];

  test.for([
    [{ release: '8.1' }, 'install the same release'],
    [{ freeBytes: 9 }, 'are free'],
    [{ paths: { dir: '/b' } }, 'its dir is /b, but /a on n1'],
  ] as const)('with %j is refused', ([facts, text]) => expect(() => add(facts, true)).toThrow(text));

  test.for([{}, { fingerprint: 'theirs' }])('with other data needs --force: %j', (facts) => {
    expect(() => add({ contents, ...facts })).toThrow('n3: it contains 3 keys');
    expect(add({ contents, ...facts }, true).handovers).toHaveLength(1);
  });

  test('may have a former copy, and must otherwise still be empty when it is stopped', () => {
    const inputOf = (facts: Partial<DatabaseFacts>) => add(facts).handovers[0]?.tasks[0]?.task.input;
    expect(inputOf({ contents, fingerprint: 'ours' })).toMatchObject({ mustBeEmpty: false });
    expect(inputOf({})).toMatchObject({ mustBeEmpty: true });
  });
});

describe('PostgreSQL', () => {
  const [kind, resource] = ['postgresql', 'postgresql-server'] as const;

  test.for([
    ['current', { copies: { n3: 'outdated' }, requests: { n3: 'rejoin' } }],
    ['held', { copies: { n3: 'held' } }],
  ] as const)('does not trust a node that was %s when it joins', ([state, expected]: readonly [CopyState, object]) => {
    const old = existing(kind);
    const before = withCopyRecord(old, resource, withCopyState(copyRecordOf(old, resource), 'n3', state));
    const after = executed(before, planOf(before, setup(before, kind, '--standby n2 --standby n3'), pair));
    const { copies, requests } = copyRecordOf(after, resource);
    expect({ copies: { n3: copies['n3'] ?? 'outdated' }, requests }).toEqual({ requests: {}, ...expected });
  });

  test('does not count a removed standby as current', () => {
    const before = existing(kind);
    const plan = planOf(before, { ...setup(before, kind, '--standby n3'), isForced: true }, pair);
    expect(copyRecordOf(executed(before, plan), resource).copies['n2']).toBe('outdated');
  });

  test('adds networks, and refuses a file that omits one', () => {
    const before = existing(kind);
    const world = { ...pair, hba: 'hostssl all all samenet scram-sha-256 # added by systole postgresql setup\n' };
    const after = executed(before, planOf(before, setup(before, kind, '--allow 10.1.0.0/24'), world));
    expect(databaseNamed(after.configuration, kind).definition.allow).toEqual(['samenet', '10.1.0.0/24']);
    const file = (...allow: readonly string[]) => planOf(before, match(kind, { database: kind, allow }), world);
    expect(file('samenet').action).toBe('unchanged');
    expect(() => file('10.1.0.0/24')).toThrow('admits clients from samenet');
  });

  test('keeps its address and its database cluster', () => {
    const before = existing(kind);
    const file = (options: Definition) => planOf(before, match(kind, { database: kind, ...options }), pair);
    expect(file({ cluster: '15/main' }).action).toBe('unchanged');
    expect(() => file({ cluster: '15/other' })).toThrow('cannot be changed');
    expect(() => file({ ip: ['10.0.0.8'] })).toThrow('cannot be changed');
  });

  test('starts no server for a dry run', () => {
    const surveys: ServiceSurveyRequest[] = [];
    const plan = planOf(empty, { ...setup(empty, kind, '--ip 10.0.0.9'), isDryRun: true }, { surveys });
    expect([plan.action, surveys]).toEqual(['added', []]);
  });

  test('gets the name database again if its servers have had that', () => {
    const configuration = configured('node n1 attributes pgsql-data-status=LATEST');
    expect(setup({ ...emptyCib, configuration }, kind, '--ip 10.0.0.9').name).toBe('database');
  });
});
