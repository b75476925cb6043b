import { describe, expect, test } from 'vitest';
import { pendingEntries } from '@systole/messaging';
import { ordinaryWindow, readEnvelope, type Submit, Submissions, waitingMax } from '../../src/routing/submissions.ts';

const submission = (message: unknown, to: 'crm' | 'stonith' = 'crm') =>
  ({ envelope: { to, message }, service: 'agreed' }) as const;
const bytes = (text: string) => new TextEncoder().encode(text);
const messages = (submits: readonly Submit[]) => submits.map(({ input }) => readEnvelope(input.body)?.message);
const numbers = (count: number) => Array.from({ length: count }, (_, number) => number);

function filled(count: number): Submissions {
  const submissions = new Submissions();
  for (const number of numbers(count)) submissions.add(submission(number));
  return submissions;
}

describe('submissions', () => {
  test('a submission is resolved once, and unknown handles resolve to nothing', () => {
    const submissions = filled(1);
    const handle = submissions.takeReady()[0]?.input.handle;

    expect(submissions.resolve(handle)?.submission).toEqual(submission(0));
    expect(submissions.resolve(handle)).toBeUndefined();
    expect(submissions.resolve(undefined)).toBeUndefined();
  });

  test("messages beyond messaging's limit are all sent, in order, as earlier ones are delivered", () => {
    const submissions = filled(5000);
    const sent = [...submissions.takeReady()];
    expect(sent.length).toBeLessThan(pendingEntries);

    for (const { input } of sent) {
      submissions.resolve(input.handle);
      sent.push(...submissions.takeReady());
    }

    expect(messages(sent)).toEqual(numbers(5000));
  });

  test('a fencer message overtakes the backlog', () => {
    const submissions = filled(5000);
    submissions.takeReady();
    submissions.add(submission('fence', 'stonith'));

    expect(messages(submissions.takeReady())).toEqual(['fence']);
  });

  test('a message larger than the window is sent alone and keeps its position', () => {
    const submissions = filled(1);
    submissions.add(submission('x'.repeat(ordinaryWindow.bytes)));
    submissions.add(submission(2));

    const sizes = numbers(3).map(() => {
      const ready = submissions.takeReady();
      for (const { input } of ready) submissions.resolve(input.handle);
      return ready.map(({ input }) => input.body.length > ordinaryWindow.bytes);
    });

    expect(sizes).toEqual([[false], [true], [false]]);
  });

  test('messages rejected by a full queue are resent in order once it has drained', () => {
    const submissions = filled(2);
    for (const submit of submissions.takeReady()) {
      submissions.resolve(submit.input.handle);
      submissions.retryLater(submit, 'room');
    }
    submissions.add(submission(2));
    expect(submissions.takeReady()).toEqual([]);

    submissions.resume();

    expect(messages(submissions.takeReady())).toEqual([0, 1, 2]);
  });

  test('only fencer messages wait for the next view; beyond the bound the oldest are dropped', () => {
    const submissions = filled(3);
    for (const number of numbers(waitingMax + 1)) submissions.add(submission(number, 'stonith'));

    submissions.viewEnded();

    expect(messages(submissions.takeReady())).toEqual(numbers(waitingMax + 1).slice(1));
  });

  test.for(['', '{', 'null', '7', '{"to":"crm"}', '{"to":"nobody","message":1}'])(
    '%j is not a valid envelope',
    (text) => {
      expect(readEnvelope(bytes(text))).toBeUndefined();
    },
  );
});
