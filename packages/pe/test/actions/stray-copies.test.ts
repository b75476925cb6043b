/** A copy that was started outside the cluster, next to the one that serves. */
import { expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { dummy, meta, noon } from '../support/cluster.ts';
import { planOf } from '../support/decided.ts';
import { cibWith, type Ran } from '../support/history.ts';

const reason = 'started outside the cluster: web.service was started at boot';
const found = (node: string): Ran => ({ node, operation: 'monitor', exit: 0, reason });
const started = (resource: string): readonly Ran[] => [
  { resource, operation: 'monitor' },
  { resource, node: 'beta', operation: 'start' },
];

const changes = (ran: readonly Ran[], resources = dummy('web')): readonly string[] =>
  planOf(schedule(cibWith({ resources, ran }), { now: noon })).changes.filter((one) => !one.includes('power'));

const stray = [found('alpha'), { node: 'beta', operation: 'start' }];

test('is stopped without interrupting the serving copy or its group, even without stickiness', () => {
  expect(changes(stray)).toEqual(['stop web alpha']);
  const group = `<group id="all">${dummy('disk')}${dummy('web')}${dummy('ip')}</group>`;
  expect(changes([...started('disk'), ...stray, ...started('ip')], group)).toEqual(['stop web alpha']);
});

test('does not keep the serving copy running while its prerequisite restarts', () => {
  const group = `<group id="all">${dummy('disk')}${dummy('web')}${dummy('ip')}</group>`;
  const failure = { resource: 'disk', node: 'beta', operation: 'monitor', interval: 10_000, exit: 7 };
  expect(changes([...started('disk'), failure, ...stray, ...started('ip')], group)).toEqual(
    expect.arrayContaining(['stop web alpha', 'stop web beta', 'stop ip beta', 'stop disk beta']),
  );
});

test('does not override a configured multiple-active', () => {
  const resources = dummy('web', meta('web', { 'multiple-active': 'stop_start' }));
  expect(changes(stray, resources)).toEqual(['start web beta', 'stop web alpha', 'stop web beta']);
});

test('cannot be told from the others if the cluster has started none, unless it has adopted one', () => {
  const both = [found('alpha'), found('beta')];
  expect(changes(both)).toEqual(expect.arrayContaining(['stop web alpha', 'stop web beta']));
  expect(changes([...both, { node: 'beta', operation: 'monitor', interval: 10_000 }])).toEqual(['stop web alpha']);
});
