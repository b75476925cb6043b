/** Injections, simulated transitions, summaries and explanations. */
import { explain, inject, parseResultSpec, summarize } from '@systole/pe';
import { describe, expect, test } from 'vitest';
import { schedule, simulate } from '../support/checked.ts';
import { dummy, meta, noon } from '../support/cluster.ts';
import { cibWith, type Parts, type Ran } from '../support/history.ts';
import { running as runningCluster } from '../support/running.ts';

const now = noon;
const probed: readonly Ran[] = ['alpha', 'beta'].flatMap((node): Ran[] => [
  { node, operation: 'monitor', ago: 7200 },
  { node, resource: 'power', operation: 'monitor', ago: 7200 },
]);
const lost = 'in_ccm="false" crmd="offline" join="member" expected="member"';
const running: Parts = {
  ran: [...probed, { operation: 'start' }, { resource: 'power', node: 'beta', operation: 'start' }],
};

describe('an injection', () => {
  const changed = (injections: Parameters<typeof inject>[1]) => {
    const injected = inject(cibWith(running), injections, now);
    if (!injected.ok) throw new Error(injected.error.join());
    return simulate(injected.value, { now });
  };

  test('of a node failure fences the node, then starts its resources elsewhere', () => {
    const { decision, after } = changed({ nodesFailed: ['alpha'] });
    expect(summarize(decision)).toMatchObject([
      { change: 'fence', node: 'alpha', fence: 'reboot' },
      { change: 'move', rsc: 'web', from: 'alpha', to: 'beta' },
    ]);
    expect(after.resources.find((one) => one.rsc === 'web')?.nodes).toEqual(['beta']);
  });

  test('of a clean node shutdown fences nothing', () => {
    const { decision } = changed({ nodesDown: ['alpha'] });
    expect(summarize(decision).map((one) => one.change)).toEqual(['start']);
  });

  test.each(['monitor_10000', 'start_0'])(
    'of a failed %s keeps its fail count, and so moves the resource',
    (operation) => {
      const cluster = runningCluster(
        'primitive web ocf:test:web params port=80 op monitor interval=10s timeout=5s meta migration-threshold=1',
      ).inject({ results: [`web_${operation}@n1=1`] });
      expect(cluster.nextActions().map(({ operation: name, node }) => `${name} ${node}`)).toEqual([
        'stop n1',
        'start n2',
        'monitor n2',
      ]);
    },
  );

  test('of a monitor failure recovers the resource', () => {
    const { decision } = changed({ results: ['web_monitor_10000@alpha=1'] });
    expect(summarize(decision)).toMatchObject([{ change: 'recover', rsc: 'web', from: 'alpha' }]);
  });

  test('of quorum loss stops the resources that require quorum', () => {
    const { decision } = changed({ hasQuorum: false });
    expect(summarize(decision)).toContainEqual(expect.objectContaining({ change: 'stop', rsc: 'web' }));
  });

  test('that removes the only fence device stops it, and keeps other resources managed until it is gone', () => {
    const cib = cibWith({ ...running, states: { alpha: lost } });
    const resources = cib.configuration.resources.filter((one) => one.id !== 'power');
    const { decision } = simulate({ ...cib, configuration: { ...cib.configuration, resources } }, { now });
    expect(summarize(decision)).toMatchObject([
      { change: 'fence', node: 'alpha' },
      { change: 'move', rsc: 'web' },
      { change: 'stop', rsc: 'power' },
    ]);
  });

  test("that changes a resource's agent deletes its history, unless a probe will rewrite it", () => {
    const resources = dummy('web').replace('Dummy', 'Other');
    const deleted = (ran: readonly Ran[]): boolean =>
      simulate(cibWith({ ran, resources }), { now }).decision.transition.actions.some(
        (action) => action.key === 'web_delete_0' && action.node === 'alpha',
      );
    expect(deleted(probed)).toBe(true);
    expect(deleted([...probed.slice(1), { operation: 'stop', status: 1 }])).toBe(false);
  });

  test('reports all unknown nodes and resources', () => {
    const injected = inject(cibWith(running), { nodesDown: ['gamma'], results: ['nix_start_0@alpha=0', 'what?'] }, now);
    expect(injected.ok ? [] : injected.error).toHaveLength(3);
  });

  test.each([
    [
      'web_monitor_10000@alpha=7',
      { resource: 'web', operation: 'monitor', intervalMs: 10_000, node: 'alpha', exitCode: 7 },
    ],
    [
      'my_db_migrate_to_0@b.example=1',
      { resource: 'my_db', operation: 'migrate_to', intervalMs: 0, node: 'b.example', exitCode: 1 },
    ],
  ])('%s is parsed', (text, expected) => {
    expect(parseResultSpec(text)).toEqual({ ok: true, value: expected });
  });
});

describe('a simulated transition', () => {
  const fresh = cibWith({ ran: probed });

  test('reaches the desired state', () => {
    const { before, after } = simulate(fresh, { now });
    expect(before.resources.find((one) => one.rsc === 'web')?.role).toBe('Stopped');
    expect(after.resources.find((one) => one.rsc === 'web')).toMatchObject({ role: 'Started' });
  });

  test('with a failed start increments the fail count and skips the successors', () => {
    const decision = schedule(fresh, { now });
    const start = decision.transition.actions.find((action) => action.key === 'web_start_0');
    const failures = new Map([[`web_start_0@${start?.node}`, 1]]);
    const { applied, after } = simulate(fresh, { now, failures });
    expect(applied.failed).toHaveLength(1);
    expect(after.resources.find((one) => one.rsc === 'web')?.flags).toContain('failed');
    const next = simulate(applied.cib, { now });
    expect(next.after.resources.find((one) => one.rsc === 'web')?.nodes).not.toEqual([start?.node]);
  });
});

describe('an explanation', () => {
  const decide = (parts: Parts) => schedule(cibWith(parts), { now });

  test('gives the constraint and score for the chosen node, and the reason against each other node', () => {
    const resources = dummy('web', meta('web', { 'resource-stickiness': 100 }));
    const more = '';
    const cib = cibWith({ ...running, resources, more });
    const located = {
      ...cib,
      configuration: {
        ...cib.configuration,
        constraints: [
          { kind: 'location' as const, id: 'prefer-beta', resource: 'web', node: 'beta', score: 50, rules: [] },
        ],
      },
    };
    const explained = explain(schedule(located, { now }), 'web');
    const [instance] = explained?.instances ?? [];
    expect(instance?.sentence).toContain('web will run on alpha: its score there, 100, is the highest (next: 50)');
    const beta = instance?.nodes.find((node) => node.node === 'beta');
    expect(beta).toMatchObject({ isChosen: false, score: 50 });
    expect(beta?.contributions).toContainEqual(expect.objectContaining({ constraint: 'prefer-beta', score: 50 }));
    expect(beta?.sentence).toContain('below the 100 on alpha');
  });

  test('names the tie-break of the placement strategy', () => {
    const cib = cibWith({});
    const filled = {
      ...cib,
      configuration: {
        ...cib.configuration,
        options: [...cib.configuration.options, { id: 's', pairs: [{ name: 'placement-strategy', value: 'minimal' }] }],
      },
    };
    const sentence = explain(schedule(filled, { now }), 'web')?.instances[0]?.sentence;
    expect(sentence).toMatch(/is the same on beta; ties go to the name that sorts first$/);
  });

  test('gives the reason why a resource does not run', () => {
    const stopped = decide({ ...running, resources: dummy('web', meta('web', { 'target-role': 'Stopped' })) });
    expect(explain(stopped, 'web')?.instances[0]?.sentence).toContain('target-role is Stopped');
  });

  test('does not blame a target role that only forbids promotion', () => {
    const roles = meta('webs', { promotable: 'true', 'target-role': 'Unpromoted', 'clone-max': '3' });
    const decision = decide({ resources: `<clone id="webs">${roles}${dummy('web')}</clone>` });
    const unplaced = explain(decision, 'webs')?.instances.filter(({ sentence }) => sentence.includes('will not run'));
    expect(unplaced?.map(({ sentence }) => sentence)).toEqual([
      expect.stringContaining('alpha (the maximum number of instances has been reached)'),
    ]);
  });

  test('lists what blocks the resource', () => {
    const unmanaged = decide({ ...running, resources: dummy('web', meta('web', { 'is-managed': 'false' })) });
    expect(explain(unmanaged, 'web')?.instances[0]?.held).toEqual(['web is not managed (is-managed=false)']);
  });

  test('gives the reason for each action and what it waits for', () => {
    const { instances } = explain(decide({}), 'web') ?? { instances: [] };
    const start = instances[0]?.actions.find((action) => action.operation === 'start');
    expect(start?.sentence).toContain('it should run on');
    expect(start?.waitsFor).toContain('web_monitor_0 on alpha');
  });

  test('of an unknown resource is undefined', () => {
    expect(explain(decide({}), 'nix')).toBeUndefined();
  });
});
