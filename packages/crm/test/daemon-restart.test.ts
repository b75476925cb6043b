/** A daemon that has restarted after a crash is not fenced while it probes its resources. */
import { defaultGraceMs, emptyCib, probingMaxMs } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { Bus } from './bus.ts';

const all = ['n1', 'n2', 'n3'];
const cib = { ...emptyCib, configuration: configured('node n1\nnode n2\nnode n3\nprimitive web ocf:systole:dummy') };

function restarted(quorum: 'held' | 'lost' = 'held'): Bus {
  const bus = new Bus();
  for (const name of all) bus.add(name, { state: { cib, records: [] }, lineage: 0 });
  bus.view(all);
  bus.view(quorum === 'held' ? ['n1', 'n2'] : ['n1'], { quorum });
  bus.addProbing('n3');
  bus.view(quorum === 'held' ? all : ['n1', 'n3'], { quorum });
  return bus;
}

/** Advances the clock, and reports whether the DC has ended the grace period of n3. */
function hasGraceEndedAt(bus: Bus, now: number): boolean {
  bus.now = now;
  bus.give('n1', { type: 'timerExpired', id: 'crm.grace' });
  bus.run();
  return bus.reports('n1', 'grace.ended').some(({ fields }) => fields['node'] === 'n3');
}

test('it rejoins although its probes outlast the grace period', () => {
  const bus = restarted();
  expect(hasGraceEndedAt(bus, probingMaxMs - 1)).toBe(false);
  bus.give('n3', { type: 'lrmReady', history: [] });
  bus.run();
  expect(bus.reports('n1', 'grace.returned')).toHaveLength(1);
});

test('the wait for its probes is limited', () => {
  expect(hasGraceEndedAt(restarted(), probingMaxMs)).toBe(true);
});

test('the wait ends if it is lost again', () => {
  const bus = restarted();
  expect(hasGraceEndedAt(bus, defaultGraceMs)).toBe(false);
  bus.view(['n1', 'n2']);
  expect(hasGraceEndedAt(bus, defaultGraceMs)).toBe(true);
});

test('it does not postpone no-quorum-policy', () => {
  const bus = restarted('lost');
  const plans = bus.effects('n1', 'schedule').length;
  hasGraceEndedAt(bus, defaultGraceMs);
  for (const { id } of bus.effects('n1', 'startTimer').filter(({ delayMs }) => delayMs <= defaultGraceMs))
    bus.give('n1', { type: 'timerExpired', id });
  expect(bus.effects('n1', 'schedule').length).toBeGreaterThan(plans);
});

test('as the DC, it does not plan its own fencing', () => {
  const bus = new Bus();
  const alone = { ...emptyCib, configuration: configured('node n1\nprimitive web ocf:systole:dummy') };
  bus.addProbing('n1', { state: { cib: alone, records: [] }, lineage: 0 });
  bus.view(['n1']);
  expect(bus.effects('n1', 'schedule')).toEqual([]);
  expect(bus.effects('n1', 'startTimer').map(({ delayMs }) => delayMs)).toContain(probingMaxMs);
  bus.give('n1', { type: 'lrmReady', history: [] });
  bus.run();
  expect(bus.effects('n1', 'schedule')).not.toEqual([]);
});
