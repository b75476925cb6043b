/** A replicated volume is reported as a part of its service, with a remedy for each state of its copies. */
import { lint } from '@systole/admission/lint/lint';
import type { StatusReport } from '@systole/api';
import { replicationLabel } from '@systole/api/resource-rows';
import { type Cib, declaredSoleCopy, nodeFacts, withCopiesInStatus, withSoleCopy } from '@systole/cib';
import { lost as markLost } from '@systole/crm';
import { needsIn } from '@systole/diagnostics/decision/dependencies';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { noFacts } from '@systole/diagnostics/findings/facts';
import {
  repairedCopyNotes,
  replicaFindings,
  resynchronizingOn,
  soleCopiesOn,
} from '@systole/diagnostics/findings/replicas';
import { volumeFindings } from '@systole/diagnostics/findings/volume-copies';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { forecastOf } from '@systole/diagnostics/outcome/forecast';
import { refusalOfBrokenPromotion, unfitTarget } from '@systole/diagnostics/questions/broken-promotions';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { describe, expect, test } from 'vitest';
import { servicesWithData } from '../src/resilience/local-data.ts';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { risksOf } from '../src/resilience/risks.ts';
import { summarizeLosses, withFastFailovers } from '../src/resilience/summary.ts';
import { cluster, edited, factsOf, fence, present, volume } from './resilience-support.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki op monitor interval=5s', ...volume]);

/** The reports of n1 and n2, and the node that the record names. A copy without a report is in standby. */
function copies(n1: string | undefined, n2: string | undefined, holder?: string): Cib {
  let cib = base;
  for (const [node, report] of Object.entries({ n1, n2 })) {
    const score = node === 'n1' ? '10' : report === 'in-sync' ? '5' : null;
    const values = { 'replication-wiki-volume': report ?? null, 'master-wiki-volume': score };
    cib = report === undefined ? edited(cib, [`node standby ${node}`]) : withAttributeUpdate(cib, { node, values });
  }
  const sole = holder === undefined ? undefined : declaredSoleCopy(holder, 'created');
  return settled(withSoleCopy(withCopiesInStatus(cib), { name: 'wiki' }, sole), present);
}

const statusOf = (cib: Cib): StatusReport =>
  ({
    ...factsOf(cib).report,
    quorate: true,
    dc: 'n1',
    transition: { state: 'idle' },
    fencing: [],
  }) as unknown as StatusReport;
const servicesOf = (cib: Cib) => serviceRows(serviceDefinitions(cib.configuration), statusOf(cib), present.now);
const summaryOf = async (cib: Cib): Promise<string> =>
  summarizeLosses(
    await analyzeLosses(factsOf(cib), (input, node) => Promise.resolve(strandedServices(input, node, present))),
    [],
  ).summary;

const resync = 'catching-up lag=1048576B: resynchronizing, 37% done';

test('with both copies in sync, there is one healthy service, which survives the loss of any node', async () => {
  const cib = copies('in-sync', 'in-sync');
  expect(servicesOf(cib)).toMatchObject([{ name: 'wiki', state: 'healthy', instances: [{ node: 'n1' }] }]);
  expect(incidentsOf(statusOf(cib), present.now)).toEqual([]);
  expect(await summaryOf(cib)).toBe('Survives the loss of any one node');
});

test.for([
  [resync, 'n1', 'n2: resynchronizing, 37% done', 'wait until the data of wiki on n2 is in sync'],
  ['in-sync', 'n1', 'n2: outdated until n1 has resynchronized it', 'wait until'],
  [
    'broken: the disk has failed [code=disk-failed]',
    'n1',
    'n2: the disk has failed',
    'systole service replace-disk wiki n2 DEVICE',
  ],
  ['broken: not connected to n1', undefined, 'n2: not connected to n1', 'when the volume is running on n1'],
  [
    'broken: not connected to n1 [code=disconnected,peer-running]',
    undefined,
    'n2: not connected to n1',
    'wait while the copies',
  ],
  [
    'broken: not connected to n1, although both nodes keep trying [code=disconnected,unreachable]',
    undefined,
    'n2: not connected to n1, although both nodes keep trying',
    'allow the replication port between n2 and n1',
  ],
] as const)('a secondary that reports %j leaves no redundancy', async ([report, holder, cause, advice]) => {
  const cib = copies('in-sync', report, holder);
  expect(servicesOf(cib)).toMatchObject([{ state: 'degraded', reason: `no redundancy (${cause})` }]);
  expect(replicaFindings(statusOf(cib))).toMatchObject([
    { level: 'warning', advice: expect.stringContaining(advice) as string },
  ]);
  expect(await summaryOf(cib)).toMatch(/^Would not survive the loss of n1/);
  expect(soleCopiesOn(statusOf(cib).resources, ['n1'])).toHaveLength(1);
  expect(unfitTarget(cib, ['wiki'], 'n2', present)).toMatchObject({ resource: 'wiki-volume' });
  expect(refusalOfBrokenPromotion(cib, edited(cib, ['node standby n1']), present)).toMatch(
    /^wiki would have to be promoted on n2/,
  );
});

test('a secondary that could not mount the volume is not counted on, although it keeps its promotion score', async () => {
  const obstacle = '/var/lib/wiki is not empty; move its files away';
  const cib = withAttributeUpdate(copies('in-sync', 'in-sync'), {
    node: 'n2',
    values: { 'replication-wiki-volume': `broken: cannot be promoted: ${obstacle} [code=not-promotable]` },
  });
  expect(await summaryOf(cib)).toMatch(/^Would not survive the loss of n1/);
  expect(replicaFindings(statusOf(cib))).toMatchObject([
    { advice: `fix this on n2, where the copy cannot be promoted: ${obstacle}` },
  ]);
  expect(unfitTarget(cib, ['wiki'], 'n2', present)).toMatchObject({ resource: 'wiki-volume' });
});

test('no failover is promised without a current copy on the other node', () => {
  const obstacles = [
    copies('in-sync', 'in-sync'),
    copies('in-sync', resync, 'n1'),
    copies('in-sync', undefined, 'n1'),
  ].map((cib) => servicesOf(cib)[0]?.failover?.obstacle);
  const none = 'no other node has a current copy of its data';
  expect(obstacles).toEqual([undefined, none, none]);
});

test('software that is missing on a node without a copy is not the obstacle', async () => {
  const readiness = new Map([['n3', { missing: [{ what: 'wiki.service', resource: 'wiki' }] }]]);
  const facts = factsOf(copies('in-sync', resync, 'n1'), { readiness });
  const [loss] = await analyzeLosses(facts, (input, node) => Promise.resolve(strandedServices(input, node, present)));
  expect(loss?.problems.map(({ fix }) => fix)).toEqual(['wait until the data of wiki on n2 is in sync']);
});

test('a degraded volume makes its service degraded', () => {
  const cib = copies('in-sync', 'in-sync');
  const degraded = [{ resource: 'wiki-volume', node: 'n1', reason: 'the volume is running out of space' }];
  expect(serviceRows(serviceDefinitions(cib.configuration), { ...statusOf(cib), degraded }, present.now)).toMatchObject(
    [{ state: 'degraded', reason: 'the volume is running out of space' }],
  );
});

test('a service cannot be moved to a node that has no copy of its data', () => {
  expect(() => edited(base, ['resource move wiki n3'])).toThrow(
    'wiki cannot run on n3, because its data is only on n1 and n2',
  );
  expect(() => edited(base, ['resource move wiki-data n3'])).toThrow('cannot run on n3');
  expect(() => edited(base, ['resource move wiki n2'])).not.toThrow();
});

test('a copy that is not running leaves no redundancy', async () => {
  const cib = copies('in-sync', undefined, 'n1');
  expect(servicesOf(cib)).toMatchObject([{ state: 'degraded', reason: 'no redundancy (n2: not running)' }]);
  expect(incidentsOf(statusOf(cib), present.now)).toContainEqual(
    expect.objectContaining({ level: 'warning', title: "the replica of wiki's data on n2 is not running" }),
  );
  expect(await summaryOf(cib)).toMatch(/^Would not survive the loss of n1/);
});

test('while the other data node is offline, the fix is to bring it back, and the primary is not called in sync', async () => {
  const cib = copies('in-sync', undefined, 'n1');
  const facts = factsOf(cib);
  const nodes = facts.report.nodes.map((one) => (one.name === 'n2' ? { ...one, state: 'offline' as const } : one));
  const losses = await analyzeLosses({ ...facts, report: { ...facts.report, nodes } }, (input, node) =>
    Promise.resolve(strandedServices(input, node, present)),
  );
  expect(JSON.stringify(losses)).toMatch(/bring back n2.*systole service replace-node wiki n2 n3 DEVICE/);
  expect(JSON.stringify(losses)).not.toContain('configure edit');
  const labels = facts.report.resources.flatMap(({ replication }) =>
    replication ? [replicationLabel(replication)] : [],
  );
  expect(labels).toEqual(['only current copy']);
});

test.for([
  [undefined, /^No action is needed/],
  ['n1', /^Bring n1 back .* the only current data of wiki/],
] as const)('while the primary is being fenced, the next step depends on the record: %s', ([holder, next]) => {
  const lost = inject(copies('in-sync', 'in-sync', holder), { nodesFailed: ['n1'] }, present.now);
  const fencing = [{ target: 'n1', state: 'pending', action: 'reboot', devices: [] }];
  const status = { ...statusOf(lost.ok ? lost.value : base), fencing } as unknown as StatusReport;
  expect(incidentsOf(status, present.now).find(({ key }) => key === 'node n1')?.next).toMatch(next);
});

test('the secondary has the only current copy if the disk of the primary has failed', async () => {
  const cib = copies('broken: the disk has failed [code=disk-failed]', 'in-sync');
  expect(soleCopiesOn(statusOf(cib).resources, ['n1'])).toEqual([]);
  expect(soleCopiesOn(statusOf(cib).resources, ['n2'])).toMatchObject([
    { text: expect.stringMatching(/^n2 has the only/) as string },
  ]);
  expect(await summaryOf(cib)).toMatch(/^Would not survive the loss of n2/);
});

test('a drain waits for the target of a resynchronization, but not for a failed disk', () => {
  expect(resynchronizingOn(statusOf(copies('in-sync', resync, 'n1')).resources, ['n2'])).toHaveLength(1);
  expect(
    resynchronizingOn(statusOf(copies('in-sync', 'broken: the disk has failed [code=disk-failed]', 'n1')).resources, [
      'n2',
    ]),
  ).toEqual([]);
});

test.for([
  ['broken: waiting for n1, which may have newer data', undefined, /bring back n1.*systole service promote wiki n2/i],
  ['broken: outdated, and not connected to n1', 'n1', /bring back n1.*systole service promote wiki n2/i],
  ['broken: incomplete, and not connected to n1 [code=incomplete]', 'n1', /bring back n1.*cannot be promoted/i],
] as const)('without its peer, a copy that reports %j is an outage with one next step', ([report, holder, next]) => {
  const status = statusOf(copies(undefined, report, holder));
  const nodes = status.nodes.map((one) => (one.name === 'n1' ? { ...one, state: 'offline' as const } : one));
  const facts = { ...noFacts, needs: needsIn(base.configuration) };
  const [incident, ...others] = incidentsOf({ ...status, nodes }, present.now, facts);
  expect(incident).toMatchObject({ level: 'down', next: expect.stringMatching(next) as string });
  expect(incident?.reason).toBe('n1 is offline, and may have the newest data');
  expect(others).toEqual([]);
});

test.for([
  [undefined, /start the volume on n1/i],
  ['broken: cannot attach /dev/vdb: Device or resource busy [code=cannot-attach]', /fix the reported error on n1/i],
  [
    'broken: no disk has the copy 1A: /dev/vdb is missing, unreadable or erased [code=disk-missing]',
    /check that the disk on n1 is attached/i,
  ],
] as const)('no destructive command is advised while the current copy may be intact: %s', ([report, next]) => {
  const cib = copies(report, 'broken: outdated, and not connected to n1', 'n1');
  const incidents = incidentsOf(
    statusOf(settled(withAttributeUpdate(cib, { node: 'n1', values: { 'master-wiki-volume': null } }), present)),
    present.now,
  );
  expect(incidents[0]?.next).toMatch(next);
  expect(JSON.stringify(incidents)).not.toMatch(/service (?:promote|replace-disk)/);
});

test('the status shows the latest comparison of the copies, whichever node has run it', () => {
  const older = withAttributeUpdate(copies('in-sync', 'in-sync'), {
    node: 'n1',
    values: { 'volume-verified-wiki-volume': '1000 0' },
  });
  expect(repairedCopyNotes(statusOf(older))).toEqual([]);
  const status = statusOf(
    withAttributeUpdate(older, { node: 'n2', values: { 'volume-verified-wiki-volume': '86460 8' } }),
  );
  expect(status.resources.flatMap(({ replication }) => (replication ? [replicationLabel(replication)] : []))).toEqual([
    'in sync, verified 1970-01-02 00:01 UTC',
    'in sync, verified 1970-01-02 00:01 UTC',
  ]);
  expect(repairedCopyNotes(status)).toMatchObject([{ text: expect.stringContaining('found 8 KiB') as string }]);
});

test('a rollback of the only current copy is reported, with the command that dismisses it', () => {
  const pairs = [{ name: 'volume-rollback-wiki-volume', value: '2025-06-01T10:00:00Z' }];
  const nodes = base.configuration.nodes.map((one) => (one.name === 'n1' ? { ...one, attributes: [{ pairs }] } : one));
  const findings = volumeFindings({ ...base, configuration: { ...base.configuration, nodes } });
  expect(findings.map(({ text, advice }) => `${text}; ${advice}`)).toEqual([
    expect.stringMatching(
      /wiki has lost writes.* on n1.*2025-06-01.*node attribute n1 delete volume-rollback-wiki-volume$/u,
    ),
  ]);
  expect(volumeFindings(base)).toEqual([]);
});

test('a volume in a cluster that has two votes and no fencing is a weak point', () => {
  const texts = risksOf(
    factsOf(edited(base, ['configure property fencing-enabled=false']), {}, { isTwoNode: true }),
  ).map(({ text }) => text);
  expect(texts).toContainEqual(expect.stringContaining('both copies of wiki-data accept writes'));
});

const clone = (meta: string): string => `configure clone wiki-data wiki-volume meta promotable=true ${meta}`;

test.for([
  [[], undefined],
  [['configure delete wiki-after-data'], 'wiki may start before its volume is mounted'],
  [['configure delete wiki-with-data'], 'no service is colocated with the volume wiki-data'],
  [
    ['configure delete wiki-with-data', 'configure colocation near 100: wiki wiki-data'],
    'wiki may start on a node where',
  ],
  [[clone('promoted-max=2')], 'only one node'],
  [[clone('clone-max=1')], 'not replicated'],
  [[clone('requires=quorum')], 'does not require fencing'],
  [[clone('allow-duplicates=true')], undefined],
  [['configure primitive wiki-disk Filesystem meta allow-duplicates=true'], 'stores data'],
  [['configure property no-quorum-policy=ignore fencing-enabled=false'], 'both copies of wiki-data accept writes'],
  [['resource param wiki-volume set copies "n1,a,1,/dev/b n9,a,2,/dev/b"'], 'n9, which is not a node'],
] as const)('the configuration check after %j finds: %s', ([lines, text]) => {
  const about = lint(edited(base, lines).configuration, present.now).filter((one) => /wiki/.test(one.text));
  expect(about.map((one) => one.text)).toEqual(
    text === undefined ? [] : expect.arrayContaining([expect.stringContaining(text)]),
  );
});

test('during maintenance, neither the copies nor the service are known to be healthy', () => {
  const cib = edited(copies('in-sync', 'in-sync'), ['configure property maintenance-mode=true']);
  expect(statusOf(cib).resources.flatMap(({ replication }) => replication?.state ?? [])).toEqual([
    'unknown',
    'unknown',
  ]);
  expect(servicesOf(cib)).toMatchObject([{ state: 'unknown', isUnmonitored: true }]);
  expect(replicaFindings(statusOf(cib))).toEqual([]);
});

test.for([
  ['in-sync', 'wiki,1000', true, 'fast failover'],
  ['in-sync', null, false, 'no node has a lease for it'],
  [resync, 'wiki,1000', false, 'its other copy is not known to be in sync'],
] as const)('a fast failover needs a current copy (%s) and a lease (%s)', ([report, lease, isFast, reason]) => {
  const configured = edited(copies('in-sync', report), [
    'configure primitive wiki systemd:wiki meta fast-failover=1s op monitor interval=5s',
  ]);
  const cib = withAttributeUpdate(configured, { node: 'n1', values: { [nodeFacts.leases.name]: lease } });
  const rows = serviceRows(servicesWithData(cib, statusOf(cib).resources), statusOf(cib), present.now);
  const waitsFor = isFast ? 'quorum and a lease of 1s' : 'quorum and fencing';
  const obstacle = report === resync ? 'no other node has a current copy of its data' : undefined;
  expect(rows[0]?.failover).toEqual({
    obstacle,
    recoveryClass: 'leased',
    waitsFor,
    needsFencing: true,
    reason,
    isFast,
  });
  const { summary, fastFailovers } = withFastFailovers(summarizeLosses([], []), rows);
  expect(fastFailovers).toEqual(isFast ? ['wiki'] : undefined);
  expect(summary.includes('wiki would not fail over fast')).toBe(lease === null);
});

test.for([
  [undefined, true],
  ['n1', false],
] as const)(
  'while the lease of a lost primary runs out, the record %s decides what the status promises',
  ([holder, isFast]) => {
    const configured = edited(copies('in-sync', 'in-sync', holder), [
      'configure primitive wiki systemd:wiki meta fast-failover=1s',
    ]);
    const cib = markLost(
      withAttributeUpdate(configured, { node: 'n1', values: { [nodeFacts.leases.name]: 'wiki,1000' } }),
      'n1',
    );
    const services = serviceRows(servicesWithData(cib, statusOf(cib).resources), statusOf(cib), present.now);
    expect(services[0]?.failover?.isFast).toBe(isFast);
    const incident = incidentsOf({ ...statusOf(cib), services }, present.now).find(({ key }) => key === 'node n1');
    expect(incident?.details.join().includes('Fast failover recovers wiki')).toBe(isFast);
  },
);

const findingsOf = (cib: Cib): readonly string[] =>
  volumeFindings(cib).map(({ level, text, cause, advice }) => [level, text, cause, advice].join('; '));

test('a volume that is not encrypted is reported until the operator has decided', () => {
  const undecided = edited(base, ['resource param wiki-volume delete encrypt']);
  expect(findingsOf(undecided)).toEqual([
    expect.stringMatching(/^warning.*set wiki --encrypt.*set wiki --no-encrypt$/u),
  ]);
  expect(findingsOf(edited(base, ['resource param wiki-volume set encrypt false']))).toEqual([]);
});

test('a difference is reported once, with its files and the way to choose a source', () => {
  const values: Record<string, string> = { n1: '60 4 /srv/wiki/old', n2: '120 8 /srv/wiki/a.db' };
  const nodes = base.configuration.nodes.map((one) => ({
    ...one,
    attributes: [{ pairs: [{ name: 'volume-differences-wiki-volume', value: values[one.name] ?? '' }] }],
  }));
  const cib = { ...base, configuration: { ...base.configuration, nodes } };
  expect(findingsOf(cib)).toEqual([
    expect.stringMatching(
      /^warning.*00:02 UTC: 8 KiB, in \/srv\/wiki\/a.db.*systole-wiki.differences.*--source NODE$/u,
    ),
  ]);
  const full = withAttributeUpdate(base, { node: 'n2', values: { 'volume-kept-wiki-volume': '8 failed no room' } });
  expect(findingsOf(full)).toEqual([expect.stringMatching(/n2 cannot keep its version.*no room.*replace-disk wiki/u)]);
});

test('a strict volume does not promise to survive the loss of one of its nodes', async () => {
  const cib = edited(copies('in-sync', 'in-sync'), ['resource param wiki-volume set strict true']);
  expect(await summaryOf(cib)).toMatch(/^Would not survive the loss of n1 or n2: wiki would wait for its second copy/u);
});

describe('a change of a strict volume', () => {
  const strict = (cib: Cib): Cib => edited(cib, ['resource param wiki-volume set strict true']);
  const forecast = (cib: Cib, command: string) => forecastOf(cib, edited(cib, [command]), present);

  test.each(['n1', 'n2'])('that drains %s stops its service', (node) => {
    expect(forecast(copies('in-sync', 'in-sync'), `node standby ${node}`).stops).toEqual([]);
    expect(forecast(strict(copies('in-sync', 'in-sync')), `node standby ${node}`)).toMatchObject({
      stops: ['wiki'],
      reasons: [expect.stringMatching(/would wait for its second copy.*service set wiki --no-strict/u)],
    });
  });

  test('may stop the service, unless its writes are waiting', () => {
    expect(forecast(strict(copies('in-sync', 'in-sync')), 'resource stop wiki').stops).toEqual([]);
    expect(forecast(strict(copies('in-sync', undefined, 'n1')), 'resource stop wiki').reasons).toEqual([
      expect.stringContaining('its node would be fenced'),
    ]);
  });

  test.each(['node online n2', 'resource param wiki-volume set strict false'])('never blocks "%s"', (command) => {
    expect(forecast(strict(copies('in-sync', undefined, 'n1')), command).stops).toEqual([]);
  });
});

test('the status shows since when only one copy is current', () => {
  const sole = { node: 'n1', claim: '1a2b', isForced: false, since: 86_460 };
  const { resources } = statusOf(
    withSoleCopy(copies('in-sync', 'broken: not connected to n1', 'n1'), { name: 'wiki' }, sole),
  );
  expect(resources.flatMap(({ replication }) => (replication ? [replicationLabel(replication)] : []))).toEqual([
    'only current copy since 1970-01-02 00:01 UTC',
    'replication broken, last in sync 1970-01-02 00:01 UTC',
  ]);
});
