import { routes } from '@systole/api';
import { expect, test } from 'vitest';
import { eventStream, type Send } from '../../../src/http/request/event-stream.ts';
import { OneNode } from '../one-node.ts';

const firstText = async (response: Response): Promise<string> => {
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const { value } = await reader.read();
  await reader.cancel();
  return new TextDecoder().decode(value);
};

test('a client that does not read is disconnected, and nothing more is written for it', async () => {
  const sends: Send[] = [];
  let ends = 0;
  const response = eventStream((send) => {
    sends.push(send);
    return () => {
      ends += 1;
    };
  });
  const data = 'x'.repeat(1000);
  for (let number = 0; number < 1000; number += 1) sends[0]?.({ event: 'x', data });
  expect(ends).toBe(1);
  // The data sent earlier is still delivered, and then the stream ends.
  const text = await response.text();
  expect(text.length).toBeGreaterThan(256 * 1024);
  expect(text.length).toBeLessThan(260 * 1024);
});

test('the stream resumes after the last event that a client received', async () => {
  const one = new OneNode();
  const numbers = one.events.from(0).map(({ number }) => number);
  const last = numbers.at(-2) ?? 0;
  const response = await one.app.request(routes.streamEvents.path, { headers: { 'last-event-id': String(last) } });
  expect(response.headers.get('content-type')).toBe('text/event-stream');
  expect(await firstText(response)).toContain(`id: ${last + 1}\n`);
});
