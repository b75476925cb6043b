/** Which actions carry a resource's health check, and what a change of the check causes. */
import { healthCheckMeta } from '@systole/cib';
import { applyTransition } from '@systole/pe';
import { expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { cibOf, dummy, meta, noon } from '../support/cluster.ts';

const group = (check: string): string =>
  `<group id="web">${meta('web', { 'health-check': check })}${dummy('ip')}${dummy('www')}</group>`;

/** Applies the configurations one after another, and returns the last one's operations, each with its check. */
function operations(...configurations: readonly string[]): readonly string[] {
  let { status } = cibOf({ resources: '' });
  let planned: readonly string[] = [];
  for (const resources of configurations) {
    const cib = { ...cibOf({ resources }), status };
    const { transition } = schedule(cib, { now: noon });
    ({ status } = applyTransition(cib, transition, { at: noon / 1000 }).cib);
    planned = transition.actions
      .filter(({ kind, key }) => kind === 'rsc' && /^(?:ip|www)_(?!monitor_0)/.test(key))
      .map((one) => `${one.operation} ${one.resource} ${one.meta?.[healthCheckMeta.target] ?? '-'}`);
  }
  return planned.toSorted();
}

test("a group's check belongs to its last member, and implies a monitor", () => {
  expect(operations(group('a'))).toEqual(['monitor www a', 'start ip -', 'start www a']);
});

test('adding, changing or removing a check affects only the monitor, once', () => {
  expect(operations(group(''), group('a'))).toEqual(['monitor www a']);
  expect(operations(group('a'), group('b'))).toEqual(['monitor www b']);
  expect(operations(group('a'), group('b'), group('b'))).toEqual([]);
  expect(operations(group('a'), group(''))).toEqual(['cancel www -']);
});

test("an operation's attributes cannot supply a check", () => {
  const attributes = meta('op', { [healthCheckMeta.target]: 'id', 'health-check': 'id' }).replace('meta-health:', 'x');
  const own = `<operations><op id="op" name="start" interval="0">${attributes}</op></operations>`;
  expect(operations(dummy('www', own))).toEqual(['start www -']);
});
