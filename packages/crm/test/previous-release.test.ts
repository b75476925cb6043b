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
