import { type Cib, importCib, policyInput } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { type Transition } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';
import { cibWith, type Parts, type Ran } from '../support/history.ts';

const pending = (resource: string, operation: string, more: Partial<Ran> = {}): Ran => ({
  resource,
  operation,
  status: -1,
  id: `${resource}_pending_0`,
  ...more,
});
const started = (resource: string, node = 'alpha'): Ran => ({ resource, node, operation: 'start' });
const absent = (...resources: readonly string[]): readonly Ran[] =>
  resources.flatMap((resource) => ['alpha', 'beta'].map((node) => ({ resource, node, operation: 'monitor' })));
const on = (resource: string, node: string): string =>
  `<rsc_location id="${resource}-on" rsc="${resource}" node="${node}" score="1000"/>`;

function constraintsOf(xml: string): Cib['configuration']['constraints'] {
  const imported = importCib(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/><resources/>
    <constraints>${xml}</constraints></configuration><status/></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib.configuration.constraints;
}

function planned(parts: Parts, constraints = ''): Transition {
  const cib = cibWith(parts);
  const configuration = { ...cib.configuration, constraints: constraintsOf(constraints) };
  return schedule(policyInput({ ...cib, configuration }, true), { now: noon }).transition;
}

/** The starts and migrations that depend on the pending operation, directly or through the orderings. */
function waiting({ actions, orderings, pending: dependencies }: Transition): readonly string[] {
  const reached = new Set(dependencies?.flatMap((one) => one.actions));
  for (const index of reached) for (const [first, then] of orderings) if (first === index) reached.add(then);
  return actions
    .filter(({ kind, operation }, index) => reached.has(index) && kind === 'rsc' && operation === 'start')
    .map(({ resource, node }) => `${resource} ${node}`)
    .toSorted();
}

describe('an operation in flight', () => {
  test.each(['start', 'stop'])('delays only the actions ordered after its group: %s', (operation) => {
    const resources = `<group id="g">${dummy('fs')}${dummy('db')}</group>${dummy('app')}${dummy('other')}`;
    const ran = [...absent('fs', 'db', 'app', 'other'), started('fs'), started('db'), pending('db', operation)];
    const constraints = `${on('g', 'alpha')}${on('app', 'beta')}<rsc_order id="o" first="g" then="app"/>`;
    expect(waiting(planned({ resources, ran }, constraints))).toEqual(['app beta']);
  });

  test('does not delay a resource that only shares a prerequisite with it', () => {
    const resources = dummy('storage') + dummy('vm1') + dummy('vm2');
    const ran = [...absent('storage', 'vm1', 'vm2'), started('storage'), started('vm1'), pending('vm1', 'stop')];
    const orders = ['vm1', 'vm2'].map((vm) => `<rsc_order id="o-${vm}" first="storage" then="${vm}"/>`).join('');
    const transition = planned({ resources, ran }, on('storage', 'alpha') + on('vm1', 'alpha') + orders);
    expect(transition.actions.map(({ key }) => key)).toContain('vm2_start_0');
    expect(waiting(transition)).toEqual([]);
  });

  describe('of a promotable clone with notifications', () => {
    const settings = meta('ms', { promotable: 'true', notify: 'true' });
    const resources = `<clone id="ms">${settings}${dummy('db')}</clone>${dummy('vip')}`;
    const order = `${on('vip', 'alpha')}<rsc_order id="o" first="ms" first-action="promote" then="vip" then-action="start"/>`;
    const attributes = { alpha: { 'master-db': '100' } };
    const promoted: Ran = { resource: 'db', operation: 'promote' };

    test.each([
      ['a promotion', [pending('db', 'promote'), started('db', 'beta')], ['vip alpha']],
      ['a demotion', [promoted, pending('db', 'demote'), started('db', 'beta')], ['vip alpha']],
      ['a notification', [promoted, pending('db', 'notify'), started('db', 'beta')], ['vip alpha']],
      ['the start of a replica', [promoted, pending('db', 'start', { node: 'beta' })], []],
    ])('delays dependents of the promoted instance only if it affects that instance: %s', (_, more, expected) => {
      const transition = planned({ resources, attributes, ran: [...absent('vip'), started('db'), ...more] }, order);
      expect(transition.actions.map(({ key }) => key)).toContain('vip_start_0');
      expect(waiting(transition)).toEqual(expected);
    });
  });

  test('that is a migration keeps anti-colocated resources off its target, even if the resource is now placed elsewhere', () => {
    const resources = dummy('vm', meta('vm', { 'allow-migrate': 'true' })) + dummy('rival') + dummy('other');
    const ran = [
      ...absent('vm', 'rival', 'other'),
      started('vm'),
      pending('vm', 'migrate_to', { from: 'alpha', to: 'beta' }),
    ];
    const apart = '<rsc_colocation id="c" rsc="rival" with-rsc="vm" score="-INFINITY"/>';
    expect(waiting(planned({ resources, ran }, on('vm', 'alpha') + on('other', 'beta') + apart))).toEqual([
      'rival beta',
    ]);
  });

  test('of a removed resource delays the stops of other removed resources on its node', () => {
    const ran = [...absent('web'), started('fs'), started('other', 'beta'), pending('db', 'start')];
    const { actions, pending: dependencies } = planned({ ran });
    const held = dependencies?.flatMap((one) => one.actions.map((index) => actions[index]?.key));
    expect(held).toContain('fs_stop_0');
    expect(held).not.toContain('other_stop_0');
    expect(held).not.toContain('web_start_0');
  });

  test('has its configured timeout', () => {
    const resources = dummy('web', '<operations><op id="s" name="stop" interval="0" timeout="1h"/></operations>');
    const { pending: dependencies } = planned({ resources, ran: [started('web'), pending('web', 'stop')] });
    expect(dependencies).toMatchObject([{ resource: 'web', node: 'alpha', timeoutMs: 3_600_000 }]);
  });
});
