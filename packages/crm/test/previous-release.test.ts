import { diff, recordInConfiguration } from '@systole/cib';
import { expect, test } from 'vitest';
import { previousRelease } from '../src/contract/feature-set.ts';
import { Bus } from './bus.ts';

test('the previous release joins, and becomes the DC', () => {
  const bus = new Bus();
  bus.add('alpha');
  bus.add('beta');
  bus.view(['alpha', 'beta']);
  bus.view(['alpha'], { cause: 'left' });
  bus.add('beta');
  bus.features.set('beta', previousRelease.featureSet);
  bus.view(['alpha', 'beta']);
  expect(bus.node('alpha').controller.state).toMatchObject({ isAgreed: true, dc: 'beta', isLeaving: false });
});

test('a node that has been downgraded gets the records of current copies in the configuration', () => {
  const bus = new Bus();
  bus.add('alpha');
  bus.add('beta');
  bus.view(['alpha', 'beta']);
  const record = { copies: { alpha: 'primary' }, requests: {}, details: { term: '3' } } as const;
  const cib = bus.cib('alpha');
  const change = diff(cib, { ...cib, status: { ...cib.status, copies: { db: record } } });
  bus.give('alpha', { type: 'request', requestId: 'r', request: { type: 'change', change, user: 'root' } });
  bus.run();
  bus.view(['alpha'], { cause: 'left' });
  bus.add('beta');
  bus.features.set('beta', previousRelease.featureSet);
  bus.view(['alpha', 'beta']);
  const { configuration, status } = bus.cib('beta');
  expect([status.copies, recordInConfiguration(configuration, 'db')]).toEqual([undefined, record]);
  expect(bus.digests(['alpha', 'beta']).size).toBe(1);
});
