/** Actions for a resource whose parameters have changed since it was started. */
import { expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { applyTransition } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';
import { cibWith } from '../support/history.ts';

test('a promoted instance whose start once failed with other parameters is restarted once, not in every transition', () => {
  const parameters =
    '<instance_attributes id="db-p"><nvpair id="db-p-s" name="state" value="/run/db"/></instance_attributes>';
  const clone = `<clone id="dbs">${meta('dbs', { promotable: 'true' })}${dummy('db', parameters)}</clone>`;
  const failed = { resource: 'db', operation: 'start', exit: 1, ago: 100 };
  let cib = cibWith({
    resources: clone,
    options: { 'start-failure-is-fatal': 'false' },
    attributes: { alpha: { 'master-db': '10' } },
    ran: [
      { ...failed, id: 'db_last_failure_0' },
      { ...failed, id: 'db_last_0' },
    ],
  });
  const next = (): readonly string[] => {
    const { transition } = schedule(cib, { now: noon });
    cib = applyTransition(cib, transition, { at: noon / 1000 }).cib;
    const done = transition.actions.filter(({ kind, node }) => kind === 'rsc' && node === 'alpha');
    return done.map(({ key }) => key).filter((key) => /^db.*(?:start|stop|promote|demote)_0$/.test(key));
  };
  expect(next().toSorted()).toEqual(['db_promote_0', 'db_start_0', 'db_stop_0']);
  expect(next()).toEqual([]);
});
