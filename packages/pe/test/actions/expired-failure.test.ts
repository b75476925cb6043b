/**
 * Handling of a failed start or stop that is older than `failure-timeout`. The resource's state is then unknown, and a
 * second copy must not be started.
 */
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { applyTransition } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';
import { cibWith, type Parts } from '../support/history.ts';

const member = 'in_ccm="true" crmd="online" join="member" expected="member"';
const away = 'in_ccm="false" crmd="offline" join="down" expected="down"';

/** The actions on `web` and on the nodes after an operation failed on alpha two hours ago. */
function answerTo(operation: string, parts: Parts) {
  const resources = dummy('web', meta('web', { 'failure-timeout': '10min' }));
  const failed = { operation, exit: 1, ago: 7200 };
  const ran = [{ ...failed, id: 'web_last_failure_0' }, { ...failed, id: 'web_last_0' }, ...(parts.ran ?? [])];
  const { actions, orderings } = schedule(cibWith({ resources, ...parts, ran }), { now: noon }).transition;
  const words = actions.map(({ kind, resource = 'web', operation: what, node }) =>
    kind !== 'pseudo' && resource === 'web' ? `${what} ${node}` : '',
  );
  const isBefore = (first: string, then: string): boolean => {
    const seen = new Set([words.indexOf(first)]);
    for (const at of seen) for (const [a, b] of orderings) if (a === at) seen.add(b);
    return seen.has(words.indexOf(then));
  };
  return { done: words.filter((one) => one !== '').toSorted(), isBefore };
}

describe.for(['start', 'stop'])('an expired failure to %s', (operation) => {
  test('probes the resource, and starts it only if the probe finds it stopped', () => {
    const { done, isBefore } = answerTo(operation, { states: { beta: away } });
    expect(done).toEqual(['monitor alpha', 'start alpha']);
    expect(isBefore('monitor alpha', 'start alpha')).toBe(true);
  });

  test('does not disturb a healthy copy of the resource', () => {
    const ran = [{ node: 'beta', operation: 'start' }];
    expect(answerTo(operation, { ran }).done).toEqual(['monitor alpha']);
  });

  test('stops the resource first on a node that is shutting down', () => {
    const attributes = { alpha: { shutdown: '1782907100' } };
    const { done, isBefore } = answerTo(operation, { attributes });
    expect(done).toEqual(['do_shutdown alpha', 'monitor beta', 'start beta', 'stop alpha']);
    expect(isBefore('stop alpha', 'start beta')).toBe(true);
    expect(isBefore('stop alpha', 'do_shutdown alpha')).toBe(true);
  });

  test('fences a node that has left in the meantime', () => {
    const { done, isBefore } = answerTo(operation, { states: { alpha: away, beta: member } });
    expect(done).toContain('reboot alpha');
    expect(isBefore('reboot alpha', 'start beta')).toBe(true);
  });

  test('stops the resource first on a node where it is not probed', () => {
    const options = { 'enable-startup-probes': 'false' };
    const { done, isBefore } = answerTo(operation, { options, states: { beta: away } });
    expect(done).toEqual(['start alpha', 'stop alpha']);
    expect(isBefore('stop alpha', 'start alpha')).toBe(true);
  });
});

// Pacemaker trusts an earlier success, and so never notices that the resource is still down.
test.for([
  ['with no other result', []],
  ['although it succeeded earlier (differs from Pacemaker)', [{ operation: 'monitor', interval: 10_000, ago: 8000 }]],
] as const)('a monitor whose failure has expired is rescheduled once, %s', ([, before]) => {
  const monitor = '<operations><op id="web-m" name="monitor" interval="10s"/></operations>';
  const stays = meta('web', { 'failure-timeout': '10min', 'resource-stickiness': 1 });
  const failed = { operation: 'monitor', interval: 10_000, exit: 7, ago: 7200, id: 'web_last_failure_0' };
  const ran = [{ operation: 'start', ago: 9000 }, ...before, failed];
  let cib = cibWith({ resources: dummy('web', stays + monitor), ran });
  const monitors = (): number => {
    const { transition } = schedule(cib, { now: noon });
    cib = applyTransition(cib, transition, { at: noon / 1000 }).cib;
    return transition.actions.filter(({ key }) => key === 'web_monitor_10000').length;
  };
  expect([monitors(), monitors(), monitors()]).toEqual([1, 0, 0]);
});

test('a failure that was dated a day ahead expires once its last-failure attribute is corrected', () => {
  const resources = dummy('web', meta('web', { 'failure-timeout': '10s' }));
  const failed = { operation: 'start', exit: 1, ago: -86_400, id: 'web_last_failure_0' };
  const isCleared = (ago: number): boolean => {
    const alpha = { 'fail-count-web#start_0': 'INFINITY', 'last-failure-web#start_0': String(noon / 1000 - ago) };
    const cib = cibWith({ resources, ran: [failed, { operation: 'stop', ago: -86_401 }], attributes: { alpha } });
    return schedule(cib, { now: noon }).transition.actions.some(({ operation }) => operation === 'clear_failcount');
  };
  expect([-86_400, 5, 20].map(isCleared)).toEqual([false, false, true]);
});
