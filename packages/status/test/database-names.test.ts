/** Messages name the database of `postgresql setup` and the programs of other services, and not their IDs or constraints. */
import type { StatusReport } from '@systole/api';
import { type Cib, configuredNames, policyInput } from '@systole/cib';
import { explainResource, renderExplanation } from '@systole/diagnostics/decision/explain';
import { describeOwnConstraint } from '@systole/diagnostics/decision/own-constraints';
import { describePlan, renderPlan } from '@systole/diagnostics/decision/plan';
import { withBans } from '@systole/diagnostics/decision/prediction';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { postgresqlFindings } from '@systole/diagnostics/findings/postgresql';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { refusalOfBrokenPromotion } from '@systole/diagnostics/questions/broken-promotions';
import { describeAction } from '@systole/diagnostics/text/actions';
import { Draft } from '@systole/language/draft/draft';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { restartResources } from '@systole/language/edits/restart';
import { describeCause, inject, type Instance, schedule } from '@systole/pe';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { cluster, edited, factsOf, fence, predict, present, volume } from './resilience-support.ts';

const pair = (server: string, address: string, hasMarks = true): readonly string[] => {
  const marks = (role: string): string => (hasMarks ? ` systole-service=database systole-role=${role}` : '');
  return [
    `primitive ${server} ocf:systole:pgsql params node_list="n1 n2" require_tls=true op monitor interval=3s op monitor interval=2s role=Promoted`,
    `clone database ${server} meta promotable=true clone-max=2${marks('main')}`,
    `primitive ${address} ocf:systole:vip params ip=10.0.0.102 meta allow-duplicates=false${marks('address')}`,
    `colocation ${address}-with-primary inf: ${address} database:Promoted`,
    'location database-not-on-n3 database resource-discovery=never -inf: n3',
  ];
};

const withValues = (cib: Cib, node: string, values: Readonly<Record<string, string>>): Cib =>
  withAttributeUpdate(cib, { node, values });

const configured = cluster([
  fence,
  ...pair('pgsql', 'address'),
  'primitive shop-server systemd:haproxy',
  'primitive shop-server2 systemd:shopapp',
  'group shop-servers shop-server2 shop-server',
  'clone shop shop-servers meta interleave=true',
  'primitive wiki-server systemd:wiki',
  'group wiki wiki-server',
  ...volume,
]);
const cib = settled(
  Object.entries({ n1: '10', n2: '5' }).reduce(
    (all, [node, score]) =>
      withValues(all, node, {
        'master-pgsql': score,
        'master-wiki-volume': score,
        'replication-wiki-volume': 'in-sync',
      }),
    configured,
  ),
  present,
);
const names = configuredNames(cib.configuration);
const inStandby = (node: string): Cib => withValues(cib, node, { standby: 'on' });

function incidentsIn(given: Cib, more: Partial<StatusReport> = {}): readonly string[] {
  const { report } = factsOf(given);
  const status = { ...report, quorate: true, dc: 'n1', transition: { state: 'idle' }, fencing: [], ...more };
  return incidentsOf(status as unknown as StatusReport, present.now).flatMap(({ title, reason, next = '' }) => [
    [title, reason ?? []].flat().join(': '),
    next,
  ]);
}

async function problemsWithout(node: string, given: Cib): Promise<readonly string[]> {
  const losses = await analyzeLosses(factsOf(given), predict);
  const { problems = [] } = losses.find(({ name }) => name === node) ?? {};
  return problems.filter(({ resources }) => resources?.includes('pgsql')).flatMap(({ text, fix }) => [text, fix]);
}

test.for([
  ['pgsql', 'address', true, ["database's PostgreSQL", "database's address"]],
  ['database-server', 'database-ip', true, ["database's PostgreSQL", "database's address"]],
  ['pgsql', 'address', false, ['pgsql', 'address']],
  ['mine', 'vip', true, ['mine', 'vip']],
] as const)(
  'only the IDs that the setup has chosen are replaced: %s, %s, marks %s',
  ([server, address, hasMarks, shown]) => {
    const own = configuredNames(cluster(pair(server, address, hasMarks)).configuration);
    expect([own.of(server), own.of(address)]).toEqual(shown);
  },
);

test("the agent of a database gets its service's name, for the commands that it suggests", () => {
  const { actions } = schedule(policyInput(inStandby('n1'), true), present).transition;
  const own = actions.filter(({ operation, resource = '' }) => operation === 'monitor' && resource.startsWith('pgsql'));
  expect(new Set(own.map(({ meta }) => meta['systole_service']))).toEqual(new Set(['database']));
});

test('a database is promoted, and only a volume is mounted', () => {
  const promotion = (resource: string): string => describeAction({ operation: 'promote', resource, node: 'n2' }, names);
  expect(promotion('pgsql')).toBe("promotion of database's PostgreSQL on n2");
  expect(promotion('wiki-volume')).toBe("mounting of wiki's data on n2");
});

test('an incident names the database, its program and the node', () => {
  const result = { exitCode: 7, status: 0, exitReason: '' };
  const failures = [
    {
      resource: 'pgsql',
      node: 'n1',
      operation: 'monitor',
      intervalMs: 2000,
      count: 1,
      last: present.now / 1000,
      result,
    },
  ];
  expect(incidentsIn(cib, { failures })).toMatchInlineSnapshot(`
    [
      "database's PostgreSQL is running on n1 and n2 after a failure on n1: it stopped unexpectedly",
      "To clear this warning, run: systole service cleanup database",
    ]
  `);
});

test('the cleanup that an incident suggests reaches the failed address', () => {
  const result = { exitCode: 7, status: 0, exitReason: '' };
  const failures = [
    {
      resource: 'address',
      node: 'n1',
      operation: 'monitor',
      intervalMs: 10_000,
      count: 1,
      last: present.now / 1000,
      result,
    },
  ];
  expect(incidentsIn(cib, { failures })).toEqual([
    "database's address is running on n1 after a failure on n1: it disappeared",
    'To clear this warning, run: systole service cleanup database',
  ]);
  const { resources } = factsOf(cib).report;
  expect(cleanUpTargets(resources, { resource: 'database' })).toEqual([{ resource: 'pgsql' }, { resource: 'address' }]);
  expect(cleanUpTargets(resources, { resource: 'database' }, 'resource')).toEqual([{ resource: 'pgsql' }]);
});

test('findings about replication name the database', () => {
  const behind = withValues(cib, 'n2', {
    'replication-pgsql': 'broken: no route',
    'pgsql-archive-failing': 'no space',
  });
  expect(incidentsIn(behind)).toMatchInlineSnapshot(`
    [
      "the replica of database on n2 is broken",
      "Repair the replication of database on n2; the warning then clears by itself",
    ]
  `);
  expect(postgresqlFindings(behind)).toMatchObject([
    { text: expect.stringMatching(/^WAL archiving of database is failing on n2/u), about: { resource: 'pgsql' } },
  ]);
  expect(refusalOfBrokenPromotion(behind, withValues(behind, 'n1', { standby: 'on' }), present)).toMatch(
    /^database would have to be promoted on n2/u,
  );
});

test('a node outside the pair has no copy of the data, and its constraint is not offered as the fix', async () => {
  expect(await problemsWithout('n1', settled(inStandby('n2'), present))).toMatchInlineSnapshot(`
    [
      "database, wiki could not be recovered (n2 is in standby; n3 has no copy of the data)",
      "take n2 out of standby: systole node online n2",
    ]
  `);
  const lost = inject(cib, { nodesFailed: ['n2'], hasWatchdog: true, hasQuorum: true }, present.now);
  if (!lost.ok) throw new Error(lost.error.join());
  expect(await problemsWithout('n1', settled(lost.value, present))).toMatchInlineSnapshot(`
    [
      "database, wiki could not be recovered (n2 is offline; n3 has no copy of the data)",
      "bring back n2, which has a copy of the data, or replace it: systole postgresql setup --standby NODE",
    ]
  `);
});

test.for([
  ['shop-server2', 'resilience-shop-server-on-n2', "shop's haproxy cannot start on n2"],
  ['shop-server', '#group', 'the rest of shop cannot run on n2'],
  ['shop-server', 'cli-ban-shop-on-n2', 'it is banned from n2'],
  ['pgsql', 'database-not-set-up-on-n2', 'n2 is not set up as the standby yet'],
  ['shop-server', 'my-own', undefined],
  ['fence', '#group', undefined],
] as const)('for %s, the constraint %s is described as: %s', ([resource, constraint, text]) => {
  const { configuration } = withBans(cib, [{ resource: 'shop-server', node: 'n2' }]);
  expect(describeOwnConstraint(configuration, resource, 'n2', constraint)).toBe(text);
});

test('a dry run names services and programs, and its JSON keeps the IDs', () => {
  expect(renderPlan(cib, inStandby('n1'), present).split('\n\n').at(-1)).toMatchInlineSnapshot(`
    "the cluster would:
      move fence from n1 to n2
      stop database's PostgreSQL on n1 (primary), because it can no longer run there
      promote database's PostgreSQL to primary on n2
      move database's address from n1 to n2
      stop shop's shopapp on n1, because it can no longer run there
      stop shop's haproxy on n1, because it can no longer run there
      move wiki from n1 to n2
      detach wiki's data on n1, because it can no longer run there
      mount wiki's data on n2
    "
  `);
  expect(describePlan(cib, inStandby('n1'), present).plan).toContainEqual({
    kind: 'move',
    resource: 'address',
    text: "move database's address from n1 to n2",
  });
});

test('a dry run does not call a restarted database disabled', () => {
  const draft = new Draft(cib.configuration);
  restartResources(draft, ['database'], {
    now: present.now,
    resources: factsOf(cib).report.resources,
    status: cib.status,
  });
  expect(renderPlan(cib, { ...cib, configuration: draft.finish() }, present)).toContain(
    "restart database's PostgreSQL on n1 (primary), because a restart was requested",
  );
});

test('a dry run names the parts of a service that it deletes', () => {
  const after = edited(cib, ['configure delete shop shop-servers shop-server shop-server2']);
  expect(renderPlan(cib, after, present)).toContain("stop shop's haproxy on n1, because it is no longer configured");
});

test('a reason names the part of a service that it refers to', () => {
  const { instanceById } = schedule(policyInput(cib, 'recorded'), present).clusterState;
  const [program, volume] = ['shop-server2:0', 'wiki-volume:1'].map((id) => instanceById.get(id)) as [
    Instance,
    Instance,
  ];
  expect(describeCause({ type: 'follows', other: program, verb: 'stop' }, names)).toBe(
    "it depends on shop's shopapp, which is being stopped",
  );
  expect(describeCause({ type: 'lacks', other: volume, verb: 'promote' }, names)).toBe("wiki's data cannot be mounted");
  expect(describeCause({ type: 'lacks', other: volume, verb: 'promote' })).toBe('wiki-volume:1 cannot be promoted');
});

test('an explanation names the programs of a service', () => {
  const decision = schedule(policyInput(cib, 'recorded'), present);
  const text = renderExplanation(explainResource(decision, 'shop'), undefined, names);
  expect(text).toContain("shop's haproxy will run on n1, together with shop's shopapp");
  expect(text).toContain("it must run with shop's shopapp");
  expect(text).not.toMatch(/shop-server|implicit/u);
});
