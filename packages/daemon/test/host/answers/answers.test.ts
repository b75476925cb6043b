import { emptyCib } from '@systole/cib';
import { standardPlaces } from '@systole/ra';
import { expect, onTestFinished, test } from 'vitest';
import { Answers } from '../../../src/host/answers/answers.ts';

test('queries run sequentially in a separate process, with a bounded queue and a timeout', async () => {
  const answers = new Answers(standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }));
  onTestFinished(() => answers.close());
  const present = { now: 0, timeZone: 'UTC' };
  const ask = () => answers.ask({ type: 'why', about: 'web' }, emptyCib, present, 'systole explain web');
  const all = await Promise.all(Array.from({ length: 12 }, ask));
  const codes = all.map((answer) => (answer.ok ? 'ok' : answer.code));
  // Nine are accepted: one runs and eight wait. On a busy machine the process may not even start before the timeout.
  expect(codes.slice(9)).toEqual(['tooMany', 'tooMany', 'tooMany']);
  expect(codes.slice(0, 9).every((code) => code === 'notFound' || code === 'timedOut')).toBe(true);
  expect(codes).toContain('notFound');
}, 120_000);
