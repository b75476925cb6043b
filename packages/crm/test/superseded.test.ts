import { clusterOption } from '@systole/cib';
import { expect, test } from 'vitest';
import { lastSuperseded } from '../src/index.ts';
import { Bus } from './bus.ts';

const both = ['alpha', 'beta'];

/** Each of two nodes has run alone for a while. Beta did so last, so its configuration wins. */
function parted(change: (bus: Bus) => void): Bus {
  const bus = new Bus();
  for (const name of both) bus.add(name);
  bus.view(both);
  bus.setOption('alpha', 'before', 'cluster-name', 'common');
  bus.run();
  bus.view(['alpha']);
  change(bus);
  bus.run();
  bus.view(['beta']);
  bus.setOption('beta', 'theirs', 'batch-limit', '7');
  bus.run();
  bus.view(both);
  return bus;
}

test('changes superseded by another partition are kept in the history', () => {
  const bus = parted((there) => there.setOption('alpha', 'ours', 'stop-all-resources', 'true'));

  expect(bus.digests(both).size).toBe(1);
  const { replica } = bus.node('beta').controller;
  expect(clusterOption(replica.cib.configuration, 'stop-all-resources')).toBe(false);
  expect(clusterOption(replica.cib.configuration, 'batch-limit')).toBe(7);

  const lost = lastSuperseded(replica.state);
  expect(lost?.what).toContain('a change made in another partition and superseded when the partitions merged');
  const kept = replica.configurationAt(lost?.epoch ?? 0);
  expect(kept.ok && clusterOption(kept.value, 'stop-all-resources')).toBe(true);
});

test('a superseded configuration is reported until the next configuration change', () => {
  const bus = parted((there) => there.setOption('alpha', 'ours', 'stop-all-resources', 'true'));
  bus.setOption('beta', 'next', 'node-action-limit', '8');
  bus.run();
  expect(lastSuperseded(bus.node('alpha').controller.replica.state)).toBeUndefined();
});

test('nothing is superseded if one partition made no changes', () => {
  const bus = parted(() => undefined);
  expect(bus.node('beta').controller.replica.state.records.map(({ command }) => command ?? '')).not.toContainEqual(
    expect.stringContaining('superseded'),
  );
});

test('a second merge does not record it twice', () => {
  const bus = parted((there) => there.setOption('alpha', 'ours', 'stop-all-resources', 'true'));
  const { length } = bus.node('beta').controller.replica.state.records;
  bus.view(['beta']);
  bus.view(both);
  expect(bus.node('beta').controller.replica.state.records).toHaveLength(length);
});
