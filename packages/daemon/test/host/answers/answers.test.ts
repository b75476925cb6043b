import { emptyCib } from '@systole/cib';
import { standardPlaces } from '@systole/ra';
import { expect, onTestFinished, test, vi } from 'vitest';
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
  const given = [{ name: 'run', spelling: '-R', value: undefined }];
  const tool = await answers.askTool({ type: 'simulate', input: { cib: emptyCib, isLive: true }, given, ...present });
  expect(tool).toMatchObject({ value: { output: { code: 0, out: expect.arrayContaining(['Transition Summary:']) } } });
}, 120_000);

test("the process exits soon after the daemon's own query, but stays for an operator", async () => {
  const answers = new Answers(standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }));
  const close = vi.spyOn(answers, 'close');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => {
    answers.close();
    vi.useRealTimers();
  });
  const closesAfter = async (shell: string): Promise<boolean> => {
    close.mockClear();
    await answers.ask({ type: 'print' }, emptyCib, { now: 0, timeZone: 'UTC' }, shell);
    vi.advanceTimersByTime(10_000);
    return close.mock.calls.length > 0;
  };
  expect(await closesAfter('')).toBe(true);
  expect(await closesAfter('systole configure show')).toBe(false);
  expect(await closesAfter('')).toBe(false);
}, 120_000);
