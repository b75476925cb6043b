/** Each state of a service, from the CIB to each consumer. */
import { type Cib, importCib, type OperationRecord, withCrashCount } from '@systole/cib';
import { incidentsOf } from '@systole/diagnostics/incidents/incidents';
import { healthOf } from '@systole/diagnostics/incidents/simple-status';
import { epoch } from '@systole/kernel';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { describe, expect, test } from 'vitest';
import { classify, isProblem } from '../../console/page/model/states.ts';
import { outagesIn } from '../../crm/src/status/outages.ts';
import { report } from '../../diagnostics/test/status-report.ts';
import { withCurrentOutages } from '../src/resilience/current-outages.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import { readCib } from '../src/status-report.ts';

const now = 1_800_000_000;
const agent = 'class="ocf" provider="systole" type="dummy"';
const plain = `<primitive id="db" ${agent}/>`;
const clone = (name = 'notify', value = 'false') =>
  `<clone id="dbs"><meta_attributes id="m"><nvpair id="a" name="promotable" value="true"/><nvpair id="b" name="${name}" value="${value}"/></meta_attributes>${plain}</clone>`;
const ticket = '<rsc_ticket id="t" rsc="dbs" rsc-role="Promoted" ticket="T" loss-policy="demote"/>';
const during = (score: string, expressions: string, operator = 'and'): string =>
  `<rsc_location id="hours" rsc="db"><rule id="r" score="${score}" boolean-op="${operator}">${expressions}</rule></rsc_location>`;
const until = (year: number): string => `<date_expression id="d" operation="lt" end="${year}-01-01"/>`;
const noPing = '<expression id="e" attribute="pingd" operation="not_defined"/>';
const withMeta = (name: string, value: string): string =>
  `<primitive id="db" ${agent}><meta_attributes id="m"><nvpair id="a" name="${name}" value="${value}"/></meta_attributes></primitive>`;
const withOption = (cib: Cib, name: string, value: string): Cib => ({
  ...cib,
  configuration: {
    ...cib.configuration,
    options: [{ id: 'first', pairs: [{ name, value }] }, ...cib.configuration.options],
  },
});

const done = (operation: string, ago = 100, callId = 1): OperationRecord => ({
  id: 'db_last_0',
  operation,
  intervalMs: 0,
  callId,
  exitCode: 0,
  status: 0,
  lastChange: now - ago,
  transitionKey: '1:1:0:x',
});

/** The history of a service that crashed this many seconds ago, and was restarted each time. */
function crashed(...times: readonly number[]): readonly OperationRecord[] {
  let operation = done('start', 9999);
  let failure: OperationRecord | undefined;
  for (const ago of times) {
    const record = {
      ...done('monitor', ago, operation.callId + 1),
      id: 'db_last_failure_0',
      intervalMs: 10_000,
      exitCode: 7,
    };
    failure = withCrashCount(record, { operation, failure });
    operation = done('start', ago, failure.callId + 1);
  }
  return [operation, failure as OperationRecord];
}

function cibOf(resource: string, operations: readonly OperationRecord[], constraints = ''): Cib {
  const imported = importCib(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes><resources>${resource}</resources><constraints>${constraints}</constraints></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  const { cib } = imported.value;
  const history = [{ id: 'db', agent: { class: 'ocf', provider: 'systole', type: 'dummy' }, operations }];
  return { ...cib, status: { ...cib.status, nodes: cib.status.nodes.map((node) => ({ ...node, history })) } };
}

test.for([
  ['running', 'up', cibOf(plain, [done('start')])],
  ['stopped', 'down', cibOf(plain, [done('stop')])],
  ['disabled', 'unwanted', cibOf(clone('target-role', 'Stopped'), [done('stop')])],
  ['outside its time rule', 'unwanted', cibOf(plain, [done('stop')], during('-INFINITY', until(2099)))],
  ['stopped inside its time rule', 'down', cibOf(plain, [done('stop')], during('-INFINITY', until(2001)))],
  [
    'cut off inside its time rule',
    'down',
    cibOf(plain, [done('stop')], during('-INFINITY', until(2001) + noPing, 'or')),
  ],
  [
    'banned for a while',
    'down',
    cibOf(plain, [done('stop')], during('-INFINITY', until(2099)).replace('hours', 'cli-ban-db-on-n1')),
  ],
  [
    'not yet allowed in an opt-in cluster',
    'unwanted',
    withOption(cibOf(plain, [done('stop')], during('1', until(2001))), 'symmetric-cluster', 'false'),
  ],
  ['unmanaged and stopped', 'unwanted', cibOf(withMeta('is-managed', 'false'), [done('stop')])],
  ['added during maintenance', 'unwanted', withOption(cibOf(plain, []), 'maintenance-mode', 'true')],
  ['stopped for lack of fencing', 'down', withOption(cibOf(plain, []), 'stonith-enabled', 'true')],
  ['promoted', 'up', cibOf(clone(), [done('promote')])],
  ['unpromoted', 'no-primary', cibOf(clone(), [done('start')])],
  ['demoted on request', 'up', cibOf(clone('target-role', 'Unpromoted'), [done('start')])],
  ['limited to replicas', 'up', cibOf(clone('promoted-max', '0'), [done('start')])],
  ['at a passive site', 'up', cibOf(clone(), [done('start')], ticket)],
  ['back after two crashes', 'up', cibOf(plain, crashed(4, 1))],
  ['back after three rapid crashes', 'crash-loop', cibOf(plain, crashed(7, 4, 1))],
  ['back after three separate crashes', 'up', cibOf(plain, crashed(900, 400, 1))],
  ['stable after a crash loop', 'up', cibOf(plain, crashed(26, 23, 20))],
] as const)('a service that is %s is %s everywhere', ([, state, cib]) => {
  const at = epoch(now * 1000);
  const { resources } = readCib(cib, { isQuorate: true, dc: 'n1', at, timeZone: 'UTC' });
  const status = report({ resources });
  const isDown = state !== 'up' && state !== 'unwanted';
  expect(resources).toMatchObject([{ serviceState: state }]);
  expect({
    incident: incidentsOf(status, at).some(({ level }) => level === 'down'),
    plugin: healthOf(status, at) === 'CRITICAL',
    alert: outagesIn(cib, [], at, 'UTC')?.begun.includes('db') === true,
    console: classify(resources).some(isProblem),
    service: serviceRows(serviceDefinitions(cib.configuration), status, at)[0]?.state === 'down',
    resilience: withCurrentOutages(summarizeLosses([], []), status, at).state === 'degraded',
  }).toEqual({ incident: isDown, plugin: isDown, alert: isDown, console: isDown, service: isDown, resilience: isDown });
});

test.for([
  ['service-add', 'the disk has failed', 'degraded'],
  ['service-add', undefined, 'resilient'],
  ['reboot', 'the command has failed', 'resilient'],
] as const)('beside a procedure of the kind %s with the failure "%s", the cluster is %s', ([kind, failure, state]) => {
  const author = { runId: 'a', user: 'root', node: 'n1', holder: 'n1' };
  const procedure = { ...author, kind, command: kind, step: 'restoring', startedAt: now, ...(failure && { failure }) };
  expect(withCurrentOutages(summarizeLosses([], []), report({ procedure }), now * 1000).state).toBe(state);
});

test('an unmanaged service that has failed is still down', () => {
  const failure = { ...done('start', 50), id: 'db_last_failure_0', exitCode: 1 };
  const cib = cibOf(withMeta('is-managed', 'false'), [failure, done('stop', 40, 2)]);
  const { resources } = readCib(cib, { isQuorate: true, dc: 'n1', at: now * 1000, timeZone: 'UTC' });
  expect(resources).toMatchObject([{ role: 'Stopped', serviceState: 'down' }]);
});

test.for([
  ['before its first monitor', 5, [], true],
  ['with only a monitor from before the start', 5, [1], true],
  ['after a successful monitor', 5, [3], false],
  ['when its monitors are cancelled much later', 600, [], false],
] as const)('a service that was unavailable at its start: %s', ([, ago, monitorCalls, isReported]) => {
  const reason = 'unavailable: no space';
  const monitors = monitorCalls.map((callId) => ({
    ...done('monitor', 1, callId),
    id: 'db_monitor',
    intervalMs: 10_000,
  }));
  const cib = cibOf(plain, [{ ...done('start', ago, 2), exitReason: reason }, ...monitors]);
  const { degraded = [] } = readCib(cib, { isQuorate: true, dc: 'n1', at: now * 1000, timeZone: 'UTC' });
  expect(degraded).toEqual(isReported ? [{ resource: 'db', node: 'n1', reason }] : []);
});

describe('a running service whose health check', () => {
  const at = epoch(now * 1000);
  const withCheck = (health: string, ago: number): Cib =>
    cibOf(plain, [
      done('start'),
      {
        ...done('monitor', ago, 2),
        id: 'db_monitor_10000',
        intervalMs: 10_000,
        exitCode: 190,
        other: { 'systole-health': health },
      },
    ]);

  test.for([
    ['has been failing for 29 s', false, withCheck('failing', 29)],
    ['has been failing for 30 s', true, withCheck('failing', 30)],
    ['has not passed since its recovery', true, withCheck('unhealthy', 1)],
  ] as const)('%s counts as an outage: %s', ([, isOutage, cib]) => {
    const { resources, degraded = [] } = readCib(cib, { isQuorate: true, dc: 'n1', at, timeZone: 'UTC' });
    const resilience = withCurrentOutages(summarizeLosses([], []), report({ resources, degraded }), at);
    expect(resilience.state === 'degraded').toBe(isOutage);
    expect(outagesIn(cib, [], at, 'UTC')).toMatchObject({ begun: isOutage ? ['db'] : [], needsRecheck: true });
  });

  test('fails again after a restart has not recovered', () => {
    expect(outagesIn(withCheck('failing', 1), ['db'], at, 'UTC')).toMatchObject({ down: ['db'], ended: [] });
  });
});
