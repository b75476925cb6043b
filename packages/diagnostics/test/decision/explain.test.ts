/** The output of `explain` on small clusters with one problem each. */
import { importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { explainResource, renderExplanation } from '../../src/decision/explain.ts';
import { schedule } from '../../../../test/support/engine.ts';

const now = Date.UTC(2026, 6, 1, 12);

interface Parts {
  readonly resources: string;
  readonly constraints?: string;
  readonly options?: string;
  readonly cib?: string;
  readonly history?: string;
}

const dummy = (id: string, inner = ''): string =>
  `<primitive id="${id}" class="ocf" provider="pacemaker" type="Dummy">${inner}</primitive>`;

function explained(name: string, parts: Parts, node?: string): string {
  const { resources, constraints = '', options = '', cib = 'have-quorum="1"', history = '' } = parts;
  const state = (id: number, lrm: string): string =>
    `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources>${lrm}</lrm_resources></lrm></node_state>`;
  const imported = importCib(`<cib validate-with="pacemaker-3.9" ${cib}><configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-f" name="fencing-enabled" value="false"/>${options}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>${resources}</resources><constraints>${constraints}</constraints>
    </configuration><status>${state(1, history)}${state(2, '')}</status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return renderExplanation(explainResource(schedule(imported.value.cib, { now }), name), node);
}

const started = (id: string): string =>
  `<lrm_resource id="${id}" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="${id}_last_0" operation_key="${id}_start_0" operation="start" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" call-id="5" rc-code="0" op-status="0" interval="0"/></lrm_resource>`;

describe('an explanation of a promotable clone', () => {
  const clone = (meta = ''): string =>
    `<clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>${meta}</meta_attributes>${dummy('db')}</clone>`;
  const role = (node: string, score: string): string =>
    `<rsc_location id="on-${node}" rsc="dbs" role="Promoted" node="${node}" score="${score}"/>`;

  test('reports that the agent has set no promotion score', () => {
    const text = explained('dbs', { resources: clone(), history: started('db') });
    expect(text).toContain('is Unpromoted on n1');
    expect(text).toContain('it is not promoted: its agent has not set a promotion score on n1');
  });

  test('names the instance that ranked higher', () => {
    const text = explained('dbs', { resources: clone(), constraints: role('n1', '51') + role('n2', '11') });
    expect(text).toMatch(/will run on n1.*it is chosen for promotion with score 50/);
    expect(text).toMatch(/will run on n2.*it is not promoted: its promotion score is 10, and n1 with 50 ranked higher/);
  });

  test('names the constraint or target role that forbids promotion', () => {
    expect(explained('dbs', { resources: clone(), constraints: role('n1', '-INFINITY') })).toContain(
      'it is not promoted: location constraint on-n1 scores -INFINITY on that node',
    );
    const text = explained('dbs', { resources: clone('<nvpair id="t" name="target-role" value="Unpromoted"/>') });
    expect(text).toContain('it is not promoted: target-role does not allow promotion');
    expect(text).toContain('it is kept unpromoted by target-role; to allow promotion: systole resource promote dbs');
  });
});

describe('an explanation', () => {
  test('names the option that requires a location constraint', () => {
    const options = '<nvpair id="o-s" name="symmetric-cluster" value="false"/>';
    expect(explained('web', { resources: dummy('web'), options })).toContain(
      'web will not run: with symmetric-cluster=false it needs a location constraint',
    );
  });

  test('names the ban on each available node', () => {
    const ban = '<rsc_location id="no" rsc="web" node="n1" score="-INFINITY"/>';
    const constraints = `${ban}<rsc_location id="nor" rsc="web" node="n2" score="-INFINITY"/>`;
    expect(explained('web', { resources: dummy('web'), constraints })).toContain(
      'web will not run: it is not allowed on any available node: n1 (location no), n2 (location nor)',
    );
  });

  test('names the ticket that keeps a resource stopped', () => {
    const constraints = '<rsc_ticket id="t" rsc="web" ticket="site-a" loss-policy="stop"/>';
    expect(explained('web', { resources: dummy('web'), constraints })).toContain('ticket site-a is not granted');
  });

  test('groups nodes that have the same reason', () => {
    const text = explained('web', {
      resources: dummy('web'),
      options: '<nvpair id="s" name="stop-all-resources" value="true"/>',
    });
    expect(text).toContain('n1, n2: banned (-INFINITY)');
    expect(text).toContain('probe: its state on n1, n2 is unknown');
  });

  test('reports blocked actions', () => {
    const text = explained('web', { resources: dummy('web'), cib: 'have-quorum="0"' });
    expect(text).toContain('! it needs to start but is blocked: this partition has no quorum');
  });

  test('does not mention quorum if it is not required', () => {
    const options = '<nvpair id="q" name="no-quorum-policy" value="ignore"/>';
    expect(explained('web', { resources: dummy('web'), cib: 'have-quorum="0"', options })).not.toContain('quorum');
  });

  test('shows a node without capacity as ineligible', () => {
    const needs = dummy('web', '<utilization id="u"><nvpair id="u-c" name="cpu" value="1"/></utilization>');
    const options = '<nvpair id="p" name="placement-strategy" value="utilization"/>';
    expect(explained('web', { resources: needs, options })).toMatch(
      /n1, n2: banned \(-INFINITY\)\n\s+-INFINITY {2}not enough free capacity there \(cpu: 1 needed, 0 free\)/,
    );
  });

  test('gives the target of a move, and can be limited to one node', () => {
    const constraints = '<rsc_location id="to" rsc="web" node="n2" score="7"/>';
    const text = explained('web', { resources: dummy('web'), constraints, history: started('web') }, 'n2');
    expect(text).toContain('stopped on n1: it moves to n2');
    expect(text).toContain('7  location to');
    expect(text).not.toContain('  n1: ');
  });
});
