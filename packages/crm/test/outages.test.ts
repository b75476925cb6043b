import { type Cib, importCib } from '@systole/cib';
import { epoch } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { absenceCause, persistentNodeStates } from '../src/index.ts';
import { leftCleanly, lost } from '../src/status/node-state.ts';
import { outagesIn } from '../src/status/outages.ts';
import { action, Bus, transition } from './bus.ts';

const record = (id: string, operation: string, callId: number, code: number, interval = 0): string =>
  `<lrm_rsc_op id="db_${id}" operation="${operation}" call-id="${callId}" rc-code="${code}" op-status="0" interval="${interval}" transition-key="1:1:0:x" transition-magic="0:${code};1:1:0:x"/>`;
const started = record('last_0', 'start', 1, 0);
const died = record('last_failure_0', 'monitor', 2, 7, 1000);
const meta = (name: string, value: string): string =>
  `<meta_attributes id="m"><nvpair id="m-1" name="${name}" value="${value}"/></meta_attributes>`;
const needsTicket = `<rsc_ticket id="t" rsc="db" ticket="T"/><rsc_colocation id="c" rsc="vip" with-rsc="db" score="INFINITY"/>`;
const agent = 'class="ocf" provider="systole" type="dummy"';

function cibWith({ history = '', settings = '', others = '', constraints = '', tickets = '' }): Cib {
  const imported = importCib(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="db" ${agent}>${settings}<operations><op id="op" name="monitor" interval="1s" on-fail="ignore"/></operations></primitive>${others}</resources>
<constraints>${constraints}</constraints></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="db" ${agent}>${history}</lrm_resource></lrm_resources></lrm></node_state><tickets>${tickets}</tickets></status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const outages = (cib: Cib, known: readonly string[] = []) => outagesIn(cib, known, epoch(1_800_000_000_000), 'UTC');

describe('an outage', () => {
  const sited = { others: `<primitive id="vip" ${agent}/>`, constraints: needsTicket };
  const lease = (value: string): string =>
    `<ticket_state id="T" granted="false" systole-term="3" systole-loan="${value} 1 1"/>`;

  test.for([
    ['runs', { history: started }, []],
    ['is stopped', {}, ['db']],
    ['has failed with on-fail=ignore', { history: started + died }, ['db']],
    ['has recovered by itself', { history: started + died + record('monitor_1000', 'monitor', 3, 0, 1000) }, []],
    ['is stopped on purpose', { settings: meta('target-role', 'Stopped') }, []],
    ['is unmanaged', { settings: meta('is-managed', 'false') }, []],
    ['waits for a ticket, as do its dependents', sited, []],
    ['waits for a ticket that another site holds', { ...sited, tickets: lease('lent south 4') }, []],
    ['has lost a ticket that no other site holds', { ...sited, tickets: lease('lent north 3') }, ['db', 'vip']],
    ['has its ticket and is stopped', { ...sited, tickets: '<ticket_state id="T" granted="true"/>' }, ['db', 'vip']],
  ] as const)('of a resource that %s', ([, given, down]) => {
    expect(outages(cibWith(given))?.begun ?? []).toEqual(down);
  });

  test('ends when the resource runs, and is dropped silently when the resource is disabled', () => {
    expect(outages(cibWith({ history: started }), ['db'])).toMatchObject({ down: [], ended: ['db'] });
    expect(outages(cibWith({ settings: meta('target-role', 'Stopped') }), ['db'])).toMatchObject({
      down: [],
      ended: [],
    });
  });

  const seen = (bus: Bus, name: string) =>
    bus.effects(name, 'alert').flatMap(({ event }) => (event.kind === 'outage' ? [event] : []));

  /** Two nodes with an alert, and a resource that the given plan does not start. */
  function withStoppedResource(plan?: Bus['plan']): Bus {
    const bus = new Bus();
    const names = ['alpha', 'beta'];
    for (const name of names) bus.add(name);
    bus.view(names);
    bus.plan = plan ?? bus.plan;
    const { resources } = cibWith({}).configuration;
    const alert = { id: 'a', path: 'systole:webhook', meta: [], parameters: [], recipients: [] };
    const edits = [
      { type: 'insert', path: ['configuration', 'resources'], value: resources[0] },
      { type: 'insert', path: ['configuration', 'alerts'], value: alert },
    ];
    bus.say('alpha', { type: 'change', change: { base: bus.cib('alpha').version, edits }, user: 'test', at: 1 });
    bus.run();
    return bus;
  }

  test('has the same id on all members, and is not raised again by the next DC', () => {
    const bus = withStoppedResource();
    bus.view(['beta']);
    expect(seen(bus, 'alpha')).toMatchObject([{ resource: 'db', isOver: false }]);
    expect(seen(bus, 'beta')).toEqual(seen(bus, 'alpha'));
  });

  test('is raised at the second check while a long operation keeps the cluster busy', () => {
    const bus = withStoppedResource(() => transition([action('beta', 'monitor', 'other')]));
    const counts = [1, 2, 3].map(() => {
      bus.give('alpha', { type: 'timerExpired', id: 'crm.outages' });
      bus.run();
      return seen(bus, 'beta').length;
    });
    expect(bus.effects('alpha', 'startTimer').filter(({ id }) => id === 'crm.outages')).toHaveLength(4);
    expect(counts).toEqual([0, 1, 1]);
  });
});

test('only a node that was seen to disappear is reported as lost', () => {
  const cib = cibWith({ history: started, settings: meta('is-managed', 'false') });
  const restarted = { ...cib, status: { ...cib.status, nodes: persistentNodeStates(cib) } };
  expect(absenceCause(lost(cib, 'n1'), 'n1')).toContain('lost without shutting down');
  expect(absenceCause(leftCleanly(cib, 'n1'), 'n1')).toContain('shut down gracefully');
  expect(absenceCause(restarted, 'n1')).toContain('not been seen since the cluster started');
  expect(absenceCause(cib, 'n2')).toContain('not been seen since the cluster started');
});
