/** A resource in maintenance is left alone, and its dependents are not affected. */
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { dummy, meta, noon } from '../support/cluster.ts';
import { decidedAfter } from '../support/decided.ts';
import { cibWith } from '../support/history.ts';

// Pacemaker restarts the second resource in every transition, to order it after a start that never happens.
test.for(['maintenance=true', 'is-managed=false'])(
  'the failure of a resource with %s does not restart resources ordered after it (differs from Pacemaker)',
  (setting) => {
    const [name = '', value = ''] = setting.split('=');
    const resources = `<group id="shop">${dummy('db', meta('db', { [name]: value }))}${dummy('web')}</group>`;
    const ran = [
      { resource: 'db', operation: 'start', exit: 1 },
      { resource: 'web', operation: 'start' },
    ];
    const { actions } = schedule(cibWith({ resources, ran }), { now: noon }).transition;
    const touched = actions.filter(({ kind, operation }) => kind === 'rsc' && operation !== 'monitor');
    expect(touched.map(({ key }) => key)).toEqual(['power_start_0']);
  },
);

describe('a former primary that rejoins on a node in maintenance', () => {
  const [promoted, failedPromoted] = [8, 9];
  const inMaintenance =
    '<node id="1" uname="a"><instance_attributes id="a"><nvpair id="m" name="maintenance" value="true"/></instance_attributes></node>';
  const liveFacts =
    '<cluster_property_set id="systole-facts"><nvpair id="f" name="systole-connections" value="none"/></cluster_property_set>';
  const primaryOnB = ['db@b:promoted', 'address@b', 'db@c'];

  /** The actions other than monitors, after the probe on `a` has returned `exitCode`. */
  function changes(exitCode: number, running: readonly string[], { scoreOfC = 1000 } = {}): string[] {
    const probe = `operation_key="db_monitor_0" operation="monitor" transition-key="1:1:7:x" transition-magic="0:${exitCode};1:1:7:x" call-id="5" rc-code="${exitCode}"`;
    const edit = (xml: string): string =>
      xml.replace(/operation_key=.*?rc-code="0"/u, probe).replace('<crm_config>', `$&${liveFacts}`);
    const { actions } = decidedAfter(edit, {
      nodes: [inMaintenance, 'b', 'c'],
      resources: `<clone id="pool">${meta('pool', { promotable: 'true' })}${dummy('db')}</clone>${dummy('address')}`,
      constraints: '<rsc_colocation id="k" rsc="address" with-rsc="pool" with-rsc-role="Promoted" score="INFINITY"/>',
      running: ['db@a', ...running],
      attributes: ['a master-db=1001', 'b master-db=1001', `c master-db=${scoreOfC}`],
    });
    return actions.filter((action) => !action.startsWith('monitor'));
  }

  test('does not take down the healthy primary if it has crashed (differs from Pacemaker)', () => {
    expect(changes(failedPromoted, primaryOnB)).toEqual([]);
  });

  test('prevents new promotions, because it may still be active', () => {
    expect(changes(failedPromoted, ['db@b', 'db@c'])).toEqual([]);
    expect(changes(failedPromoted, primaryOnB, { scoreOfC: 5000 })).toEqual([]);
  });

  test('causes the demotion of the other primary if it is really running as a primary', () => {
    expect(changes(promoted, primaryOnB)).toEqual(['demote db:1 b', 'stop address b']);
  });
});
