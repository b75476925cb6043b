/** A resource in maintenance is left alone, and its dependents are not affected. */
import { expect, test } from 'vitest';
import { schedule } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';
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
