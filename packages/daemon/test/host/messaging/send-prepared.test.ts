import type { Instant } from '@systole/kernel';
import { expect, test } from 'vitest';
import { sendPrepared } from '../../../src/host/messaging/send-prepared.ts';

interface Scenario {
  /** By the number of the wait: how late it ends, or that an event interrupts it. */
  readonly waits?: readonly (number | 'event')[];
  readonly until?: number;
  readonly deadline?: number;
  readonly blockedLink?: number;
}

/** Three heartbeats on two links, of which the first is due at 50 ms. */
function run({ waits = [], until = 1000, deadline = 1000, blockedLink }: Scenario) {
  const remaining = [1, 2, 3].map((number) =>
    [0, 1].map((link) => ({ type: 'transmit', link, to: 'multicast', bytes: Uint8Array.of(number) }) as const),
  );
  const left = [...waits];
  const sent: string[] = [];
  let now = 0;
  const result = sendPrepared({ remaining, intervalMs: 50, until }, 50, deadline, {
    now: () => now as Instant,
    staysIdle: (ms) => {
      const late = left.shift() ?? 0;
      if (late !== 'event') now += ms + late;
      return late !== 'event';
    },
    send: ({ link, bytes }) => {
      sent.push(`${bytes[0]}/${link}`);
      return link !== blockedLink;
    },
  });
  return { ...result, sent: sent.join(' '), now };
}

test('sends each heartbeat one interval after the last, and returns when the next is due', () => {
  expect(run({ waits: [0, 2] })).toEqual({
    sentAt: [50, 102, 152],
    sent: '1/0 1/1 2/0 2/1 3/0 3/1',
    now: 202,
    isInterrupted: false,
  });
});

test('returns as soon as an event arrives', () => {
  expect(run({ waits: [0, 'event'] })).toEqual({ sentAt: [50], sent: '1/0 1/1', now: 50, isInterrupted: true });
});

test.for([-1, 3, 5000])('sends nothing more after a wake-up that is off by %i ms', (lateMs) => {
  expect(run({ waits: [0, lateMs] })).toMatchObject({ sentAt: [50], sent: '1/0 1/1', isInterrupted: false });
});

test.for([{ until: 120 }, { deadline: 120 }])('returns at an earlier deadline: %j', (limit) => {
  expect(run(limit)).toMatchObject({ sentAt: [50, 100], now: 120, isInterrupted: false });
});

test('leaves a heartbeat that is due together with a deadline to the engine', () => {
  expect(run({ until: 100 })).toMatchObject({ sentAt: [50], now: 100, isInterrupted: false });
});

test('uses the other links if one is blocked, and returns so that the event loop can finish sending', () => {
  expect(run({ blockedLink: 0 })).toEqual({ sentAt: [50], sent: '1/0 1/1', now: 50, isInterrupted: true });
});
