import { type Cib, importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { adoptionOf, withoutAttributes } from '../src/adoption.ts';
import { leaseMs, otherLeaseHolder } from '../src/lease.ts';
import { checkCib } from '../src/check-cib.ts';
import { compareEngines, restless } from '../src/compare-engines.ts';
import { compareActions, type PlannedAction, actionsOfGraph } from '../src/planned-actions.ts';
import { planOf, questionsFor } from '../src/questions.ts';
import { findingJson } from '../src/finding.ts';

const now = 1_800_000_000_000;
const digest = 'f2317cad3d54cec5d7d7aa7d0bf35cf8'; // digest of an empty parameter list

const record = (rsc: string, type: string, operation: string, code: number, status: number): string =>
  `<lrm_resource id="${rsc}" class="ocf" provider="heartbeat" type="${type}"><lrm_rsc_op id="${rsc}_last_0" operation_key="${rsc}_${operation}_0" operation="${operation}" interval="0" call-id="5" rc-code="${code}" op-status="${status}" op-digest="${digest}" transition-key="1:1:0:a" transition-magic="${status}:${code};1:1:0:a"/></lrm_resource>`;

const state = (id: string, name: string, history = '', attributes = ''): string =>
  `<node_state id="${id}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member">
    <transient_attributes id="${id}"><instance_attributes id="s-${id}">${attributes}</instance_attributes></transient_attributes>
    <lrm id="${id}"><lrm_resources>${history}</lrm_resources></lrm></node_state>`;

function cibOf(resources: string, states: string, more = ''): Cib {
  const result = importCib(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>${resources}</resources>${more}</configuration>
    <status>${states}</status></cib>`);
  if (!result.ok) throw new Error(result.error.message);
  return result.value.cib;
}

const web = '<primitive id="web" class="ocf" provider="heartbeat" type="apache"/>';
const atRest = cibOf(web, state('1', 'n1', record('web', 'apache', 'start', 0, 0)) + state('2', 'n2'));

const action = (operation: string, subject: string, node: string): PlannedAction => ({ operation, subject, node });

describe('the takeover check of a CIB', () => {
  test('finds nothing in an idle cluster', () => {
    expect(checkCib(atRest, now)).toEqual([]);
  });

  test('reports what would be lost, with advice', () => {
    const remote = '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>';
    const pending = state('1', 'n1', record('web', 'apache', 'start', 193, -1));
    const found = checkCib(cibOf(web + remote, pending + state('2', 'n2')), now);
    expect(found).toMatchObject([
      { level: 'lost', about: 'far', text: expect.stringContaining('not compatible with Systole') as string },
      { level: 'lost', about: 'web', text: 'start of web on n1 is still in progress, and its result would be lost' },
    ]);
    expect(found.every(({ advice }) => advice !== '')).toBe(true);
  });

  test("reports a bundle whose containers run Pacemaker's executor, until it is stopped", () => {
    const bundle = `<bundle id="site"><podman image="x"/><network control-port="3122"/>${web}</bundle>`;
    const after = (operation: string) =>
      checkCib(
        cibOf(bundle, state('1', 'n1', record('site-podman-0', 'podman', operation, 0, 0)) + state('2', 'n2')),
        now,
      );
    expect(after('start')).toMatchObject([{ level: 'lost', about: 'site' }]);
    expect(after('stop')).toEqual([]);
  });

  test('keeps the released field names in JSON', () => {
    const finding = { level: 'lost', about: 'web', text: 'web is blocked', advice: 'stop it' } as const;
    expect(findingJson(finding)).toEqual({ head: 'lost', about: 'web', text: 'web is blocked', cure: 'stop it' });
  });

  test('blocks while a booth ticket is about to expire', () => {
    const levels = (leftS: number): readonly string[] => {
      const ticket = `<tickets><ticket_state id="T" granted="true" owner="1" expires="${now / 1000 + leftS}"/></tickets>`;
      return checkCib(cibOf(web, ticket), now).map(({ level }) => level);
    };
    expect([levels(60), levels(500)]).toEqual([['lost', 'known'], ['known']]);
  });

  test('reports each difference and note once', () => {
    const attributes =
      '<nvpair id="a" name="pingd" value="100"/><nvpair id="b" name="fail-count-web#monitor_10000" value="2"/>';
    const rule = (id: string): string =>
      `<rsc_location id="${id}" rsc="web"><rule id="${id}-r" score="-INFINITY"><expression id="${id}-e" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>`;
    const more =
      `<constraints>${rule('net')}<rsc_location id="cli-ban-web-on-n2" rsc="web" node="n2" score="-INFINITY"/></constraints>` +
      '<alerts><alert id="pager" path="/usr/local/bin/pager"/></alerts>';
    const disk = '<primitive id="disk" class="stonith" type="external/sbd"/>';
    const found = checkCib(cibOf(web + disk, state('1', 'n1', '', attributes) + state('2', 'n2'), more), now);
    expect(found.map(({ level, about }) => `${level} ${about}`)).toEqual([
      'different disk',
      'different pager',
      'known cli-ban-web-on-n2',
      'known web',
      'known net',
    ]);
    expect(found[1]?.text).toContain('still runs /usr/local/bin/pager');
  });
});

describe('two policy engines', () => {
  const graph = `<transition_graph transition_id="0"><synapse id="0"><action_set>
      <rsc_op id="1" operation="start" operation_key="web_start_0" on_node="n2"><primitive id="web" class="ocf"/></rsc_op></action_set>
      <inputs><trigger><rsc_op id="2" operation="stop" operation_key="web_stop_0" on_node="n1"/></trigger></inputs></synapse>
    <synapse id="1"><action_set><rsc_op id="3" operation="monitor" operation_key="web_monitor_0" on_node="n2"><primitive id="web"/></rsc_op></action_set><inputs/></synapse>
    <synapse id="2"><action_set><crm_event id="4" operation="stonith" on_node="n1"><attributes CRM_meta_stonith_action="reboot"/></crm_event></action_set><inputs/></synapse>
    </transition_graph>`;

  test('are compared by their actions, ignoring monitors and ordering', () => {
    expect(actionsOfGraph(graph)).toEqual({
      ok: true,
      value: [action('fence', 'n1', 'n1'), action('start', 'web', 'n2')],
    });
    expect(actionsOfGraph('<cib/>')).toEqual({ ok: false, error: 'expected <transition_graph>, found <cib>' });
    expect(actionsOfGraph('').ok).toBe(false);
  });

  test('are compared on the current state, the loss of each node, and each node in standby', () => {
    const plans = questionsFor(atRest).map((question) => planOf(atRest, question, now, 'UTC').actions);
    expect(plans).toEqual([
      [],
      [action('start', 'web', 'n2')],
      [],
      [action('start', 'web', 'n2'), action('stop', 'web', 'n1')],
      [],
    ]);
  });

  test("report a difference once, with Systole's reason", () => {
    const answers = questionsFor(atRest).map((question) => ({
      question,
      there: [],
      here: planOf(atRest, question, now, 'UTC'),
    }));
    expect(compareEngines(answers)).toEqual([
      {
        level: 'different',
        about: 'web',
        text: expect.stringMatching(
          /^when n1 is lost, Pacemaker would: nothing; Systole: start web on n2 \(web will run on n2.*\); it also differs in 1 other scenario$/u,
        ) as string,
        advice: expect.any(String) as string,
      },
    ]);
    expect(compareActions([action('stop', 'a', 'n1')], [action('stop', 'a', 'n1')])).toEqual([]);
  });

  test('reveal that the cluster is not idle if both would act immediately', () => {
    const here = { actions: [action('start', 'web', 'n1')], why: () => undefined };
    const question = { type: 'now' } as const;
    expect(restless({ question, there: here.actions, here })).toMatchObject([{ level: 'lost' }]);
    expect(restless({ question, there: [], here })).toEqual([]);
  });
});

test("another shell's lease blocks until it expires, and is not imported", () => {
  const cib = cibOf(web, state('2', 'n2', '', `<nvpair id="l" name="systole-takeover-a" value="${now}"/>`));
  expect(otherLeaseHolder(cib, 'systole-takeover-b', now)).toBe('n2');
  expect(otherLeaseHolder(cib, 'systole-takeover-a', now)).toBeUndefined();
  expect(otherLeaseHolder(cib, 'systole-takeover-b', now + leaseMs)).toBeUndefined();
  expect(adoptionOf(cib).attributes.size).toBe(0);
});

test('the promotion score of a rebooted node is not imported', () => {
  const states = ['1', '2'].map((id) => state(id, `n${id}`, '', `<nvpair id="m${id}" name="master-db" value="9"/>`));
  expect([...adoptionOf(withoutAttributes(cibOf(web, states.join('')), ['n1'])).attributes.keys()]).toEqual(['n2']);
});
