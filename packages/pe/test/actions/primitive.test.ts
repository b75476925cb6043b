import { describe, expect, test } from 'vitest';
import { executorMeta } from '@systole/pe';
import { dummy, meta } from '../support/cluster.ts';
import { decided, decidedWithState } from '../support/decided.ts';

const monitored = (id: string, inner = ''): string =>
  dummy(id, `${inner}<operations><op id="${id}-m" name="monitor" interval="10s" timeout="5s"/></operations>`);

describe('a primitive', () => {
  test('is probed on every node before it starts, and monitored afterwards', () => {
    const { actions, isBefore } = decided({ nodes: ['a', 'b'], resources: monitored('web') });
    expect(actions).toEqual(['monitor web a', 'monitor web b', 'monitor/10000 web a', 'start web a']);
    expect(isBefore('monitor web a', 'start web a')).toBe(true);
    expect(isBefore('monitor web b', 'start web a')).toBe(true);
    expect(isBefore('start web a', 'monitor/10000 web a')).toBe(true);
  });

  test('is expected to be stopped on nodes where its state is unknown', () => {
    expect(decided({ nodes: ['a'], resources: dummy('web') }).find('monitor web a').expectedExitCode).toBe(7);
  });

  test('stops on its old node before it starts on the new one', () => {
    const { isBefore } = decided({ nodes: ['a?', 'b'], resources: dummy('web'), running: ['web@a'] });
    expect(isBefore('stop web a', 'start web b')).toBe(true);
  });

  test('that is already in its desired state needs no actions', () => {
    expect(decided({ nodes: ['a'], resources: dummy('web'), running: ['web@a'] }).actions).toEqual([]);
  });

  test('that is unmanaged is neither stopped nor started, but is still probed', () => {
    const resources = dummy('web', meta('web', { 'is-managed': 'false' }));
    expect(decided({ nodes: ['a?', 'b'], resources, running: ['web@a'] }).actions).toEqual(['monitor web b']);
  });

  test('migrates instead of stopping and starting if migration is allowed', () => {
    const resources = dummy('vm', meta('vm', { 'allow-migrate': 'true' }));
    const { actions, isBefore, find } = decided({ nodes: ['a?', 'b'], resources, running: ['vm@a'] });
    expect(actions).toEqual(['migrate_from vm b', 'migrate_to vm a', 'monitor vm b', 'stop vm a']);
    expect(isBefore('migrate_to vm a', 'migrate_from vm b')).toBe(true);
    expect(isBefore('migrate_from vm b', 'stop vm a')).toBe(true);
    expect(find('migrate_to vm a')).toMatchObject({ source: 'a', target: 'b' });
    // Agents read both attributes, and the history records both.
    expect(executorMeta(find('migrate_to vm a'))).toMatchObject({ migrate_source: 'a', migrate_target: 'b' });
  });

  test('active on two nodes is stopped on both before it starts again', () => {
    const { isBefore } = decided({ nodes: ['a', 'b'], resources: dummy('web'), running: ['web@a', 'web@b'] });
    expect(isBefore('stop web a', 'start web a')).toBe(true);
    expect(isBefore('stop web b', 'start web a')).toBe(true);
  });

  test('with stop_unexpected keeps running on its assigned node and stops elsewhere', () => {
    const resources = dummy('web', meta('web', { 'multiple-active': 'stop_unexpected' }));
    const { actions } = decided({ nodes: ['a', 'b'], resources, running: ['web@a', 'web@b'] });
    expect(actions).toEqual(['stop web b']);
  });

  test('takes the timeout of its probe from its most frequent monitor', () => {
    expect(decided({ nodes: ['a'], resources: monitored('web') }).find('monitor web a').timeoutMs).toBe(5000);
  });

  test("passes its parameters and the operation's meta attributes to the agent", () => {
    const parameters =
      '<instance_attributes id="p"><nvpair id="p1" name="ip" value="192.0.2.1"/></instance_attributes>';
    const { find } = decided({ nodes: ['a'], resources: monitored('web', parameters) });
    expect(find('monitor/10000 web a')).toMatchObject({
      parameters: { ip: '192.0.2.1' },
      meta: { name: 'monitor' },
      agent: 'ocf:pacemaker:Dummy',
      intervalMs: 10_000,
    });
  });
});

describe('a node', () => {
  const device = '<primitive id="pdu" class="stonith" type="fence_pdu"/>';

  test('is shut down after all its resources have stopped', () => {
    const { isBefore } = decided({
      nodes: ['a', 'b'],
      resources: dummy('web'),
      running: ['web@a'],
      attributes: ['a shutdown=1700000000'],
    });
    expect(isBefore('stop web a', 'shutdown a')).toBe(true);
  });

  test('that is lost is fenced before its resources start elsewhere, and the fencing implies their stops', () => {
    const state = '<node_state id="1" uname="a" in_ccm="false" crmd="offline" join="member" expected="member">';
    const { actions, isBefore } = decidedWithState(state, {
      nodes: ['a', 'b'],
      options: { 'fencing-enabled': 'true' },
      resources: device + dummy('web'),
      running: ['web@a'],
    });
    expect(actions).toContain('reboot a');
    expect(actions).not.toContain('stop web a');
    expect(isBefore('reboot a', 'start web b')).toBe(true);
  });
});
