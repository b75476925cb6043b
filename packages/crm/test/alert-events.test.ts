import { expect, test } from 'vitest';
import type { AlertEvent } from '../src/index.ts';
import { Bus } from './bus.ts';

const members = ['alpha', 'beta', 'gamma'];

const eventsAt = (bus: Bus, name: string): readonly AlertEvent[] =>
  bus.node(name).effects.flatMap((effect) => (effect.type === 'alert' ? [effect.event] : []));

test('all members see the same events, with the same ids', () => {
  const bus = new Bus();
  for (const name of members) bus.add(name);
  bus.view(members);
  bus.run();
  bus.say('beta', { type: 'attributes', node: 'beta', values: { pingd: '100', colour: 'blue' } });
  bus.say('beta', { type: 'attributes', node: 'beta', values: { pingd: '100' } });
  bus.say('alpha', { type: 'attributes', node: 'beta', values: { note: '1' }, isPrivate: true });
  bus.say('beta', { type: 'attributes', node: 'beta', values: { colour: null } });
  bus.run();
  const events = eventsAt(bus, 'alpha');
  expect(events.filter(({ kind }) => kind === 'node')).toHaveLength(3);
  expect(events.filter(({ kind }) => kind === 'attribute')).toMatchObject([
    { node: 'beta', name: 'colour', value: 'blue' },
    { node: 'beta', name: 'pingd', value: '100' },
    { node: 'beta', name: 'colour', value: null },
  ]);
  expect(new Set(events.map(({ id }) => id)).size).toBe(events.length);
  for (const name of members) expect(eventsAt(bus, name)).toEqual(events);
});

test('departed members are reported as left or lost', () => {
  const bus = new Bus();
  for (const name of members) bus.add(name);
  bus.view(members);
  bus.run();
  bus.view(['alpha'], { cause: 'lost' });
  expect(eventsAt(bus, 'alpha').slice(-2)).toMatchObject([
    { kind: 'node', node: 'beta', state: 'lost' },
    { kind: 'node', node: 'gamma', state: 'lost' },
  ]);
});
