import { clusterStopAttribute } from '@systole/cib';
import { expect, test } from 'vitest';
import { nodeState, transientAttributes } from '../src/index.ts';
import { Bus } from './bus.ts';

const names = ['alpha', 'beta', 'gamma'];

/** Requests the stop on beta. */
function stopped(): Bus {
  const bus = new Bus();
  for (const name of names) bus.add(name);
  bus.view(names);
  bus.run();
  const request = { type: 'setAttributes', node: 'beta', values: { [clusterStopAttribute]: 'true' } } as const;
  bus.give('beta', { type: 'request', requestId: 'stop', request });
  return bus;
}

const leaving = (bus: Bus): readonly string[] => names.filter((name) => bus.node(name).controller.state.isLeaving);

test('one message marks all members as shutting down, and the request is not stored', () => {
  const bus = stopped();
  bus.deliverOne();
  expect(bus.answer('beta', 'stop')).toMatchObject({ ok: true });
  expect(leaving(bus)).toEqual(names);
  for (const name of names)
    expect([...transientAttributes(nodeState(bus.cib('alpha'), name)).keys()]).toEqual(['shutdown']);
});
