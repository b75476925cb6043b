import { expect, test, vi } from 'vitest';
import { SlowReplies } from '../../src/survey/slow-replies.ts';

test('a repeated question gets the result of the work that the first one began, and the next one starts it again', async () => {
  const replies = new SlowReplies<string>({ waitMs: 1 });
  const { promise, resolve } = Promise.withResolvers<string>();
  const work = vi.fn(() => promise);
  expect(await replies.reply('units', work)).toBeUndefined();
  resolve('installed');
  expect(await replies.reply('units', work)).toBe('installed');
  expect(work).toHaveBeenCalledOnce();
  expect(await replies.reply('units', () => Promise.resolve('removed'))).toBe('removed');
});

test('an error is returned only once', async () => {
  const replies = new SlowReplies<string>({ waitMs: 1 });
  await expect(replies.reply('units', () => Promise.reject(new Error('timeout')))).rejects.toThrow('timeout');
  expect(await replies.reply('units', () => Promise.resolve('installed'))).toBe('installed');
});

test('a question with an ID runs its work only once, however often it is repeated', async () => {
  const replies = new SlowReplies<string>({ waitMs: 1, replayMs: 60_000 });
  expect(await replies.reply('id-1', () => Promise.resolve('first'))).toBe('first');
  expect(await replies.reply('id-1', () => Promise.resolve('second'))).toBe('first');
  expect(await replies.reply('id-2', () => Promise.resolve('second'))).toBe('second');
});
