import { emptyCib } from '@systole/cib';
import { standardPlaces } from '@systole/ra';
import { expect, onTestFinished, test } from 'vitest';
import { Answers } from '../../../src/host/answers/answers.ts';

test('questions are answered by a process of their own, one after the other, and not without an end', async () => {
  const answers = new Answers(standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }));
  onTestFinished(() => answers.close());
  const present = { now: 0, timeZone: 'UTC' };
  const ask = () => answers.ask({ type: 'why', about: 'web' }, emptyCib, present, 'systole explain web');
  const all = await Promise.all(Array.from({ length: 12 }, ask));
  const codes = all.map((answer) => (answer.ok ? 'ok' : answer.code));
  // Nine are taken: one runs, eight wait. On a machine that is busy the process may not even begin in its time.
  expect(codes.slice(9)).toEqual(['tooMany', 'tooMany', 'tooMany']);
  expect(codes.slice(0, 9).every((code) => code === 'notFound' || code === 'timedOut')).toBe(true);
  expect(codes).toContain('notFound');
}, 120_000);
