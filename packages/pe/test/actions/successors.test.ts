/** An active resource that was renamed or redefined must stop before its successor starts. */
import { digestOf } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { type ClusterParts, dummy, meta } from '../support/cluster.ts';
import { decided, type Decided, decidedAfter } from '../support/decided.ts';

const withIp = (ip: string): string =>
  `<instance_attributes id="p"><nvpair id="p-ip" name="ip" value="${ip}"/></instance_attributes>`;

/** Schedules a cluster whose resources were all started by Systole's executor with this IP address. */
const decide = (parts: ClusterParts, ip?: string): Decided =>
  decidedAfter(
    (xml) =>
      xml
        .replaceAll('<lrm_rsc_op ', '<lrm_rsc_op crm_feature_set="3.20.0" ')
        .replaceAll(/op-digest="[^"]*"/g, `op-digest="${digestOf(ip === undefined ? {} : { ip })}"`),
    parts,
  );

const clone = (isUnique: boolean, more = {}): string =>
  `<clone id="zs">${meta('zs', { 'globally-unique': String(isUnique), 'clone-max': 2, 'clone-node-max': isUnique ? 2 : 1, ...more })}${dummy('z')}</clone>`;

describe('a clone that changes between unique and anonymous', () => {
  test('stops all unique instances before it starts anonymous ones', () => {
    const running = ['z:0@a', 'z:1@b', 'z:3@a'];
    const { actions, find, isBefore } = decide({ nodes: ['a', 'b'], resources: clone(false), running });
    const stops = actions.filter((action) => action.startsWith('stop'));
    expect(stops.map((stop) => `${find(stop).resource} ${find(stop).node}`)).toEqual(['z:0 a', 'z:1 b', 'z:3 a']);
    const starts = actions.filter((action) => action.startsWith('start'));
    expect(starts.map((start) => find(start).resource)).toEqual(['z', 'z']);
    for (const stop of stops) for (const start of starts) expect(isBefore(stop, start), `${stop}, ${start}`).toBe(true);
    expect(isBefore('stop z:3 a', 'monitor z:0 a')).toBe(true);
  });

  test('stops all anonymous instances before it starts unique ones', () => {
    const { actions, isBefore } = decide({ nodes: ['a', 'b'], resources: clone(true), running: ['z@a', 'z@b'] });
    expect(actions.filter((action) => action.startsWith('stop'))).toEqual(['stop z a', 'stop z b']);
    expect(isBefore('stop z a', 'start z:1 b')).toBe(true);
  });

  test('and is unmanaged leaves its active instances alone and starts no new ones', () => {
    const resources = clone(false, { 'is-managed': 'false' });
    expect(decide({ nodes: ['a', 'b'], resources, running: ['z:0@a', 'z:1@b'] }).actions).toEqual([]);
  });

  test('deletes the history of inactive instances', () => {
    const isStopped = (xml: string): string =>
      xml.replaceAll('operation="start"', 'crm_feature_set="3.20.0" operation="stop"');
    const parts = { nodes: ['a'], resources: clone(false), running: ['z:0@a', 'z:5@a'] };
    const { actions, find } = decidedAfter(isStopped, parts);
    const deleted = actions.filter((action) => action.startsWith('delete'));
    expect(deleted.map((action) => find(action).resource)).toEqual(['z:0', 'z:5']);
    expect(actions.filter((action) => action.startsWith('stop'))).toEqual([]);
  });
});

describe('a resource that was renamed while active', () => {
  const nodes = ['a', 'b'];

  test('is stopped under its old name before it is probed and started under the new one', () => {
    const parts = { nodes, resources: dummy('new', withIp('10.0.0.1')), running: ['old@a'] };
    const { isBefore } = decide(parts, '10.0.0.1');
    expect(isBefore('stop old a', 'monitor new a')).toBe(true);
    expect(isBefore('stop old a', 'start new a')).toBe(true);
  });

  test('is also stopped first if its parameters have changed', () => {
    const { isBefore } = decide({ nodes, resources: dummy('new', withIp('10.0.0.2')), running: ['old@b'] }, '10.0.0.1');
    expect(isBefore('stop old b', 'start new a')).toBe(true);
  });

  test('does not delay another new resource once it has been recognized', () => {
    const resources = dummy('new', withIp('10.0.0.1')) + dummy('other');
    const { actions, isBefore } = decide({ nodes, resources, running: ['old@b'] }, '10.0.0.1');
    const startOf = (id: string): string => actions.find((action) => action.startsWith(`start ${id} `)) ?? '';
    expect(isBefore('stop old b', startOf('new'))).toBe(true);
    expect(isBefore('stop old b', startOf('other'))).toBe(false);
  });

  test('does not delay a resource that has run before', () => {
    const isStopped = (xml: string): string =>
      xml.replace(/(<lrm_resource id="other".*?)operation="start"/s, '$1operation="stop"');
    const { isBefore } = decidedAfter(isStopped, { nodes, resources: dummy('other'), running: ['other@a', 'old@b'] });
    expect(isBefore('stop old b', 'start other a')).toBe(false);
  });

  test('is also stopped first on the target of a failed migration', () => {
    const sent = `<lrm_rsc_op id="old_migrate_to_0" operation_key="old_migrate_to_0" operation="migrate_to" interval="0"
      call-id="9" rc-code="1" op-status="2" transition-key="1:2:0:x" transition-magic="2:1;1:2:0:x" op-digest=""
      migrate_source="a" migrate_target="b"/></lrm_resource>`;
    const withMigration = (xml: string): string =>
      xml
        .replace(/(<lrm_resource id="old".*?)<\/lrm_resource>/s, `$1${sent}`)
        .replaceAll(/op-digest="[^"]*"/g, `op-digest="${digestOf({ ip: '10.0.0.1' })}"`);
    const parts = { nodes, resources: dummy('new', withIp('10.0.0.1')), running: ['old@a'] };
    const { isBefore } = decidedAfter(withMigration, parts);
    expect(isBefore('stop old a', 'start new a')).toBe(true);
    expect(isBefore('stop old b', 'start new a')).toBe(true);
  });

  test('is not started under its new name while its stop has failed', () => {
    const failed = (xml: string): string =>
      xml
        .replaceAll('operation="start"', 'operation="stop"')
        .replaceAll('0:0;1:1:0:x', '0:1;1:1:0:x')
        .replaceAll('rc-code="0"', 'rc-code="1"')
        .replaceAll(/op-digest="[^"]*"/g, `op-digest="${digestOf({ ip: '10.0.0.1' })}"`);
    const parts = { nodes, resources: dummy('new', withIp('10.0.0.1')), running: ['old@a'] };
    expect(decidedAfter(failed, parts).actions).toEqual(['monitor new b']);
  });

  test.for([
    ['only a reloadable parameter differs', ' ip ', { ip: '10.0.0.1' }, true],
    ['a parameter that forces a restart differs', ' ip ', { ip: '10.0.0.2' }, false],
    ['all parameters are reloadable', '', {}, false],
  ] as const)(
    'is recognized or not by the parameters that force a restart: %s',
    ([, forceRestart, fixed, isRecognized]) => {
      const digests = `op-digest="${digestOf({ ...fixed, level: '1' })}" op-force-restart="${forceRestart}" op-restart-digest="${digestOf(fixed)}"`;
      const parts = { nodes, resources: dummy('new', withIp('10.0.0.1')), running: ['old@a'] };
      const { isBefore } = decidedAfter((xml) => xml.replaceAll(/op-digest="[^"]*"/g, digests), parts);
      expect(isBefore('stop old a', 'monitor new a')).toBe(isRecognized);
    },
  );

  test('is not recognized if its parameters differ or it has none', () => {
    const parts = { nodes, resources: dummy('new', withIp('10.0.0.2')), running: ['old@a'] };
    expect(decide(parts, '10.0.0.1').isBefore('stop old a', 'monitor new a')).toBe(false);
    expect(decide({ ...parts, resources: dummy('new') }).isBefore('stop old a', 'monitor new a')).toBe(false);
  });
});

describe('a live migration', () => {
  const parts = (ip: string): ClusterParts => ({
    nodes: ['a?', 'b'],
    resources: dummy('vm', meta('vm', { 'allow-migrate': 'true' }) + withIp(ip)),
    running: ['vm@a'],
  });

  test('is not used for a resource whose definition has changed since it started', () => {
    expect(decide(parts('10.0.0.1'), '10.0.0.1').actions).toContain('migrate_to vm a');
    expect(decide(parts('10.0.0.2'), '10.0.0.1').actions).toEqual(['monitor vm b', 'start vm b', 'stop vm a']);
  });
});

test('a removed resource keeps the stop timeout that it was started with', () => {
  const operations = '<operations><op id="o" name="stop" timeout="2min"/></operations>';
  const started = decided({ nodes: ['a'], resources: dummy('db', operations) }).find('start db a');
  expect(started.stopTimeoutMs).toBe(120_000);
  const withTime = (xml: string): string => xml.replaceAll('<lrm_rsc_op ', '<lrm_rsc_op stop-timeout="120000" ');
  const { find } = decidedAfter(withTime, { nodes: ['a'], resources: '', running: ['db@a'] });
  expect(find('stop db a').timeoutMs).toBe(120_000);
});
