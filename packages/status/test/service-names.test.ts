/** The status names the service, the program and the node, and not the IDs that `service add` has chosen. */
import { composeMessage } from '@systole/alerts/message-text';
import type { NotifiableEvent } from '@systole/alerts/notifiable-event';
import type { FailureRow, ResourceRow, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { configuredNames } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { noFacts } from '@systole/diagnostics/findings/facts';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { simpleStatus } from '@systole/diagnostics/incidents/simple-status';
import { defined, epoch } from '@systole/kernel';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { expect, test } from 'vitest';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { cluster, edited, factsOf, fence, present, volume } from './resilience-support.ts';

const configured = cluster([
  fence,
  'primitive wiki-ip ocf:systole:vip params ip=10.0.0.101',
  'primitive wiki-server systemd:wiki',
  'group wiki wiki-ip wiki-server',
  ...volume,
  'primitive site-server systemd:nginx',
  'primitive site-server2 systemd:php8.2-fpm',
  'group site-servers site-server2 site-server',
  'clone site site-servers meta hot-standby=true allow-duplicates=true',
  'primitive site-ip ocf:systole:vip params ip=10.0.0.100',
  'colocation site-ip-with-site 1000: site-ip site',
  'primitive jobs-server ocf:systole:command params command="/usr/bin/python3 jobs.py --token secret"',
  'primitive jobs-server2 ocf:systole:command params command="TOKEN=secret worker"',
  'primitive spool ocf:heartbeat:Dummy',
  'group jobs spool jobs-server jobs-server2',
]);
const cib = settled(
  Object.entries({ n1: '10', n2: '5' }).reduce(
    (all, [node, score]) =>
      withAttributeUpdate(all, { node, values: { 'replication-wiki-volume': 'in-sync', 'master-wiki-volume': score } }),
    configured,
  ),
  present,
);
const healthy = {
  ...factsOf(cib).report,
  quorate: true,
  dc: 'n1',
  transition: { state: 'idle' },
  fencing: [],
} as unknown as StatusReport;

/** `changes` are for the rows of a resource, or for its row on one node (`ID NODE`). */
const statusWith = (changes: Record<string, Partial<ResourceRow>>, more: Partial<StatusReport> = {}): StatusReport => ({
  ...healthy,
  resources: healthy.resources.map((row) => ({ ...row, ...changes[row.id], ...changes[`${row.id} ${row.nodes[0]}`] })),
  ...more,
});

const failure = (
  resource: string,
  node: string,
  operation: string,
  exitCode: number,
  exitReason = '',
  reasonCode?: string,
): FailureRow => ({
  resource,
  node,
  operation,
  intervalMs: 0,
  count: 1,
  last: present.now / 1000 - 4,
  isSelfHealing: true,
  result: { exitCode, status: 0, exitReason, ...defined({ reasonCode }) },
});

/** The incidents and the reasons of the services. */
function screenOf(report: StatusReport, output?: string): readonly string[] {
  const incidents = incidentsOf(report, present.now, { ...noFacts, outputOf: () => output });
  const services = serviceRows(serviceDefinitions(cib.configuration), report, present.now);
  const lines = [
    ...incidents.flatMap(({ title, reason, details, next }) => [
      [title, reason ?? []].flat().join(': '),
      ...details,
      next ?? [],
    ]),
    ...services.map(({ name, state, reason }) => (reason === undefined ? [] : `${name} ${state}: ${reason}`)),
  ].flat();
  // `status full` and `status simple` list the findings instead.
  const findings = statusFindings(report, present.now).flatMap(({ text, cause = '' }) => [text, cause]);
  // A command may need an ID.
  expect([...lines, ...findings].join('\n').replaceAll(/systole .*/g, '')).not.toMatch(
    /-(?:server|ip|volume|data)|promot|monitor|primary/,
  );
  return lines;
}

const stopped = { role: 'Stopped', nodes: [] };
const busy = { state: 'busy', controller: 'dc.executing' } as const;

test('a hand-written resource keeps its ID, and the arguments of a command are never shown', () => {
  const names = namesIn(healthy);
  expect(['wiki-server', 'wiki-ip', 'wiki-data', 'site-server2:1', 'spool'].map((id) => names.of(id))).toEqual([
    'wiki',
    "wiki's address",
    "wiki's data",
    "site's php8.2-fpm",
    'spool',
  ]);
  expect(names.all(['jobs-server', 'site-ip'])).toEqual(["jobs's python3", "site's address"]);
  expect(names.all(['spool', 'jobs-server', 'jobs-server2'])).toEqual(['spool', 'jobs']);
  expect(JSON.stringify(healthy.resources)).not.toContain('secret');
});

test('a masked unit is not called "not installed"', () => {
  const screenFor = (reason: string) =>
    screenOf(
      statusWith(
        { 'site-server': stopped, 'site-server2': stopped },
        { failures: [failure('site-server2', 'n1', 'start', 5, reason)] },
      ),
    );
  const headline = 'site is not running: php8.2-fpm failed to start on n1';
  const cause = 'php8.2-fpm.service is masked';
  expect(screenFor(cause).slice(0, 2)).toEqual([headline, cause]);
  expect(screenFor('')[0]).toBe(`${headline} (not installed)`);
});

test('a program that does not start is named, with the line of its log that has the cause', () => {
  const failures = ['n1', 'n2', 'n3'].map((node) => failure('site-server2', node, 'start', 1));
  const report = statusWith({ 'site-server': stopped, 'site-server2': stopped }, { failures });
  const log =
    'php-fpm8.2[7]: ERROR: [pool www] cannot get uid for user www\nphp-fpm8.2[7]: ERROR: FPM initialization failed';
  expect(screenOf(report, log)).toMatchInlineSnapshot(`
    [
      "site is not running: php8.2-fpm failed to start on n1, n2 and n3",
      "[pool www] cannot get uid for user www",
      "Retries continue. Fix it on the nodes; to retry now: systole service cleanup site",
      "site down: php8.2-fpm is not running",
    ]
  `);
});

test('a failed health check is not blamed on the program that it is attached to', () => {
  const reason = 'health check failed: no answer in 5000 ms';
  const failures = ['n1', 'n2', 'n3'].map((node) =>
    failure('site-server', node, 'monitor', 1, reason, 'check-timed-out'),
  );
  expect(screenOf(statusWith({}, { failures: failures.slice(0, 1) }))).toMatchInlineSnapshot(`
    [
      "site is running on n1, n2 and n3 after a failure on n1",
      "health check failed: no answer in 5000 ms",
      "If it is only slow, allow more time, for example: systole service set site --check-timeout 30s",
      "It has recovered. To clear this warning now, run: systole service cleanup site",
    ]
  `);
  expect(simpleStatus(statusWith({ 'site-server': stopped }, { failures }), present.now)).toMatchInlineSnapshot(
    `"CRITICAL: site is not running: it failed on n1, n2 and n3: health check failed: no answer in 5000 ms; check of site's nginx failed on n1 once; check of site's nginx failed on n2 once; check of site's nginx failed on n3 once; site's nginx is not running (3 of 3 nodes online, 12 resource instances running)"`,
  );
});

test('a crash of one instance names its node', () => {
  const failures = [failure('site-server2', 'n2', 'monitor', 7)];
  expect(screenOf(statusWith({}, { failures }))).toMatchInlineSnapshot(`
    [
      "site's php8.2-fpm is running on n1, n2 and n3 after a failure on n2: it stopped unexpectedly",
      "It has recovered. To clear this warning now, run: systole service cleanup site",
    ]
  `);
});

test("a volume's recovery is described as that of the service", () => {
  const failures = [failure('wiki-volume', 'n1', 'monitor', 9, 'the file system has become read-only')];
  const waitsFor = { operation: 'stop', resource: 'wiki-server', node: 'n1' };
  const waiting = [
    ['stop', 'wiki-ip', 'n1'],
    ['demote', 'wiki-volume', 'n1'],
    ['promote', 'wiki-volume', 'n2'],
    ['start', 'wiki-ip', 'n2'],
    ['start', 'wiki-server', 'n2'],
  ].map(([operation = '', resource = '', node = '']) => ({ operation, resource, node, waitsFor }));
  const stopping = statusWith(
    { 'wiki-volume n1': { failed: true }, 'wiki-server': { role: 'Stopping' } },
    { failures, transition: { ...busy, waiting } },
  );
  const starting = statusWith(
    { 'wiki-volume n1': { role: 'Starting' }, 'wiki-server': stopped, 'wiki-ip': stopped },
    { failures, transition: busy },
  );
  const recovered = statusWith(
    {
      'wiki-volume n1': { role: 'Unpromoted' },
      'wiki-volume n2': { role: 'Promoted' },
      'wiki-server': { nodes: ['n2'] },
      'wiki-ip': { nodes: ['n2'] },
    },
    { failures },
  );
  expect([stopping, starting, recovered].map((report) => screenOf(report))).toMatchInlineSnapshot(`
    [
      [
        "wiki is down: its data failed on n1",
        "the file system has become read-only",
        "Retries continue. Fix it on n1; to retry now: systole service cleanup wiki",
        "waiting for the stop of wiki on n1; next: start of wiki on n2",
        "wiki changing: it is stopping on n1",
      ],
      [
        "wiki is down: its data failed on n1",
        "the file system has become read-only",
        "The cluster is recovering it.",
        "the replica of wiki's data on n1 is not running",
        "Until it starts, wiki cannot fail over; if it does not start, run: systole explain wiki",
        "wiki changing: its data is not mounted",
      ],
      [
        "wiki's data is mounted on n2 after a failure on n1",
        "the file system has become read-only",
        "It has recovered. To clear this warning now, run: systole service cleanup wiki",
      ],
    ]
  `);
});

test('a lost node takes down services, and not their parts', () => {
  const lost = { flags: ['unclean'] };
  const nodes = healthy.nodes.map((node) =>
    node.name === 'n1' ? { ...node, state: 'offline' as const, unclean: true as const } : node,
  );
  const lines = screenOf(statusWith({ 'wiki-volume n1': lost, 'wiki-server': lost, 'wiki-ip': lost }, { nodes }));
  expect(lines).toContain('wiki is probably down: n1 is not responding');
  expect(lines).toContain('wiki unknown: it may still be running');
});

test('the prediction names services', async () => {
  const losses = await analyzeLosses(factsOf(edited(cib, ['node standby n2'])), (input, node) =>
    Promise.resolve(strandedServices(input, node, present)),
  );
  expect(summarizeLosses(losses, []).summary).toMatch(/^Would not survive the loss of n1: wiki could not be recovered/);
});

test("the suggested cleanup of a service includes its volume and its address, but Pacemaker's does not", () => {
  const targets = (resource: string, scope?: 'resource'): readonly (string | undefined)[] =>
    cleanUpTargets(healthy.resources, { resource }, scope).map((one) => one.resource);
  expect(targets('wiki')).toEqual(['wiki-ip', 'wiki-server', 'wiki-volume']);
  expect(targets('site')).toContain('site-ip');
  expect(targets('wiki', 'resource')).toEqual(['wiki-ip', 'wiki-server']);
});

test('an alert names services in its text, and keeps the IDs in its fields', () => {
  const common = { id: '1', at: epoch(present.now), node: 'n1' };
  const result = (resource: string, operation: string, exitCode = 0): NotifiableEvent => ({
    ...common,
    kind: 'resource',
    resource,
    hasSucceeded: exitCode === 0,
    expectedExitCode: 0,
    record: { id: `${resource}_last_0`, operation, intervalMs: 0, callId: 1, exitCode, status: 0 },
  });
  const { text, events } = composeMessage(
    [
      { ...common, kind: 'outage', resource: 'wiki-server', isOver: false },
      { ...common, kind: 'attribute', name: '#replication-wiki-volume', value: 'broken: no route' },
      result('site-server2', 'monitor', 7),
      result('wiki-volume', 'promote'),
      ...['wiki-ip', 'wiki-server', 'site-ip', 'spool'].map((id) => result(id, 'start')),
    ],
    { cluster: 'shop', node: 'n1', hasQuorum: true, omittedCount: 0, cib, names: configuredNames(cib.configuration) },
  );
  expect(text).toMatchInlineSnapshot(`
    "wiki should be running but is not available on any node
      → for details: systole explain wiki
    the replica of wiki's data on n1 is broken: no route
      → for details: systole status
    check of site's php8.2-fpm on n1 failed: not running
      → for details: systole explain site; after fixing the cause: systole service cleanup site n1
    mounted on n1: wiki's data
    started on n1: wiki, site's address, spool"
  `);
  expect(events.slice(0, 3)).toMatchObject([
    { resource: 'wiki-server', problem: 'outage/wiki-server' },
    { resource: 'wiki-volume', problem: 'replica/wiki-volume/n1' },
    { resource: 'site-server2' },
  ]);
});

test('a service in maintenance gets one note, and is not called healthy', () => {
  const paused = { flags: ['maintenance'] };
  const rows = serviceRows(serviceDefinitions(cib.configuration), statusWith({ 'jobs-server': paused }), present.now);
  expect(rows.find(({ name }) => name === 'jobs')).toMatchObject({ state: 'unknown', isUnmonitored: true });
  const notesOf = (changes: Parameters<typeof statusWith>[0]) =>
    statusFindings(statusWith(changes), present.now)
      .filter(({ code }) => code === 'resource.maintenance')
      .map(({ about }) => about.resource);
  expect(notesOf({ 'wiki-ip': paused, 'wiki-server': paused })).toEqual(['wiki']);
  expect(notesOf({ 'wiki-ip': paused })).toEqual(['wiki-ip']);
});
