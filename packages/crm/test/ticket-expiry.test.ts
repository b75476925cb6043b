/** When changes to leased tickets make the DC run the policy engine. */
import { diff, type TicketState } from '@systole/cib';
import { expect, test } from 'vitest';
import { action, Bus, transition } from './bus.ts';

const start = 1_700_000_000;

function cluster(): Bus {
  const bus = new Bus();
  bus.add('alpha');
  bus.add('beta');
  bus.view(['alpha', 'beta']);
  return bus;
}

const leased = (until: number, more: Partial<TicketState> = {}): TicketState => ({
  id: 'T',
  isGranted: true,
  other: { owner: '1', expires: String(start + until) },
  ...more,
});

/** Writes tickets as boothd does, through any member. */
function write(bus: Bus, ...tickets: readonly TicketState[]): void {
  const before = bus.cib('beta');
  const change = diff(before, { ...before, status: { ...before.status, tickets } });
  bus.give('beta', { type: 'request', requestId: 'r', request: { type: 'change', change, user: 'agent' } });
  bus.run();
}

const questions = (bus: Bus): number => bus.effects('alpha', 'schedule').length;
const timers = (bus: Bus) => bus.effects('alpha', 'startTimer').filter(({ id }) => id === 'crm.tickets');

test('a renewal does not run the policy engine, and the cluster stays idle', () => {
  const bus = cluster();
  write(bus, leased(20));
  const asked = questions(bus);
  bus.now = 10_000;
  write(bus, leased(30));
  expect(questions(bus)).toBe(asked);
  expect(bus.node('alpha').controller.state.isSettled).toBe(true);
  expect(timers(bus).map(({ delayMs }) => delayMs)).toEqual([20_000, 20_000]);
});

test.each([
  ['granted', leased(20, { isGranted: false }), leased(20)],
  ['revoked', leased(20), leased(20, { isGranted: false })],
  ['in standby', leased(20), leased(20, { isStandby: true })],
  ['renewed after it expired', leased(-5), leased(20)],
  ['shortened', leased(20), leased(-5)],
  ['no longer guarded', leased(-5), leased(-5, { other: { owner: '1', expires: '1', 'systole-guard': 'off' } })],
])('the policy engine runs when a ticket is %s', (_what, before, after) => {
  const bus = cluster();
  write(bus, before);
  const asked = questions(bus);
  write(bus, after);
  expect(questions(bus)).toBeGreaterThan(asked);
});

test('an expired ticket aborts the current transition', () => {
  const bus = cluster();
  write(bus, leased(20));
  bus.plan = () => transition([action('beta', 'start')]);
  bus.setOption('alpha', 'r1', 'cluster-name', 'x');
  bus.run();
  expect(bus.wasAborted('alpha')).toBe(false);
  bus.now = 20_000;
  bus.give('alpha', { type: 'timerExpired', id: 'crm.tickets' });
  bus.run();
  expect(bus.wasAborted('alpha')).toBe(true);
});

test('the timer is restarted if it fires early or the clock was set back', () => {
  const bus = cluster();
  write(bus, leased(20));
  const asked = questions(bus);
  bus.now = 15_000;
  bus.give('alpha', { type: 'timerExpired', id: 'crm.tickets' });
  bus.run();
  expect(questions(bus)).toBe(asked);
  expect(timers(bus).at(-1)).toMatchObject({ delayMs: 5000 });
});
