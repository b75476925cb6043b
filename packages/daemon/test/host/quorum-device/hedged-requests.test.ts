import type { HttpAnswer } from '@systole/node';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { withHedging } from '../../../src/host/quorum-device/hedged-requests.ts';

const written = { type: 'written', etag: 'b' } as const;
const changed = { type: 'changed' } as const;
const failed = { type: 'failed', problem: 'timeout' } as const;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns a function that writes to a server with the given responses. */
function writer(...responses: (readonly [afterMs: number, answer: HttpAnswer])[]): () => Promise<HttpAnswer> {
  const send = withHedging(
    () => {
      const [afterMs, answer] = responses.shift() ?? [0, changed];
      return new Promise((resolve) => {
        setTimeout(() => resolve(answer), afterMs);
      });
    },
    () => Date.now(),
  );
  return async () => {
    const answer = send({ type: 'put', ifEtag: 'a', body: '' });
    // Not all timers: test files share a process, so a recurring timer of an earlier file can land on the fake clock.
    await vi.advanceTimersByTimeAsync(10_000);
    return await answer;
  };
}

test('a failed copy does not hide the response to a slow request', async () => {
  expect(await writer([1500, written], [10, failed])()).toBe(written);
});

test('a request fails if both copies do', async () => {
  expect(await writer([5000, failed], [5000, failed])()).toBe(failed);
});

test('only the first write to a slow server conflicts with its copy', async () => {
  const write = writer([1500, written], [10, changed], [1500, written]);
  expect([await write(), await write()]).toEqual([changed, written]);
});
