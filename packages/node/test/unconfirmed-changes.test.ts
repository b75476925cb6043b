import { expect, test } from 'vitest';
import { UnconfirmedChanges } from '../src/routing/unconfirmed-changes.ts';

function held(): {
  changes: UnconfirmedChanges;
  answers: string[];
  hold: (sequence: number) => void;
  expire: () => void;
} {
  const answers: string[] = [];
  const timers = new Map<string, () => void>();
  const changes = new UnconfirmedChanges({
    emit: (effect) => {
      if (effect.type === 'answer') answers.push(`${effect.requestId} ${effect.answer.ok ? 'ok' : effect.answer.code}`);
    },
    startTimer: (id, _delayMs, expired) => void timers.set(id, expired),
    stopTimer: (id) => void timers.delete(id),
  });
  return {
    changes,
    answers,
    hold: (sequence) =>
      changes.hold(
        { type: 'answer', requestId: `r${sequence}`, answer: { ok: true, value: {} } },
        { view: 7, sequence },
      ),
    expire: () => timers.forEach((expired) => expired()),
  };
}

test('a change is acknowledged only when it is durable; after the end of its view the outcome is unknown', () => {
  const { changes, answers, hold, expire } = held();
  hold(3);
  hold(5);
  expect(answers).toEqual([]);
  changes.durable({ view: 7, sequence: 4 });
  changes.viewEnded(7);
  changes.durable({ view: 8, sequence: 9 });
  expire();
  expect(answers).toEqual(['r3 ok', 'r5 timedOut']);
});

test("an answer that arrives after its view's outcome is settled immediately", () => {
  const { changes, answers, hold } = held();
  changes.durable({ view: 7, sequence: 4 });
  changes.viewEnded(7);
  hold(3);
  hold(5);
  expect(answers).toEqual(['r3 ok', 'r5 timedOut']);
});

test('a client does not wait for a hung disk forever', () => {
  const { answers, hold, expire } = held();
  hold(3);
  expire();
  expect(answers).toEqual(['r3 timedOut']);
});
