import { expect, test } from 'vitest';
import { firstViewTimer } from '../src/member/graceful-leave.ts';
import { Bus } from './bus.ts';

test('a node that runs nothing and never gets a view leaves after a time limit', () => {
  const bus = new Bus();
  bus.add('alpha');
  bus.give('alpha', { type: 'shutDown', reason: 'SIGTERM' });
  expect(bus.effects('alpha', 'leave')).toEqual([]);
  expect(bus.effects('alpha', 'startTimer').map(({ id }) => id)).toContain(firstViewTimer);
  bus.give('alpha', { type: 'timerExpired', id: firstViewTimer });
  expect(bus.effects('alpha', 'leave')).toMatchObject([{ isClean: true }]);
});

test('a new node that has never had quorum leaves immediately', () => {
  const bus = new Bus();
  bus.add('alpha');
  bus.view(['alpha'], { quorum: 'lost' });
  bus.run();
  expect(bus.cib('alpha').configuration.nodes).toEqual([]);
  bus.give('alpha', { type: 'shutDown', reason: 'SIGTERM' });
  expect(bus.effects('alpha', 'leave')).toMatchObject([{ isClean: true }]);
});
