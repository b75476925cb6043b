/** What the URL form of the `health-check` attribute sends, and when it has its result. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { statOf } from '../../linux/src/processes/process-stat.ts';
import { parseHealthCheck } from '../checks/attribute.ts';
import { perform } from '../checks/perform.ts';
import { killGraceMs, runProgram } from '../checks/program.ts';

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

async function outcome(value: string, timeoutMs = 20_000): Promise<string> {
  const parsed = parseHealthCheck(value);
  if (parsed.kind !== 'network') throw new Error(`parsed as ${parsed.kind}`);
  return (await perform({ ...parsed.check, timeoutMs }, parsed.address)).reason;
}

test('the request has the host and port of the URL, an Accept header, and the decoded login', async () => {
  const requests: IncomingHttpHeaders[] = [];
  const port = await serve((request, response) => {
    requests.push(request.headers);
    response.end();
  });
  await outcome(`http://me:100%%40@localhost:${port}/`);
  await outcome(`http://127.0.0.1:${port}/`);
  await outcome(`http://127.0.0.1:${port}/ host=example.org`);
  expect(requests).toMatchObject([
    { host: `localhost:${port}`, accept: '*/*', authorization: `Basic ${btoa('me:100%@')}` },
    { host: `127.0.0.1:${port}` },
    { host: 'example.org' },
  ]);
});

test.each([
  ['{"status":"UP"}', 'answers'],
  ['{"status":"DOWN"}', 'no match for {"status":"DOWN"}'],
  [String.raw`\"status\"`, 'answers'],
  [String.raw`a\-b`, 'answers'],
  ['{"mood":"😀"}', 'answers'],
  ['C++', 'answers'],
  ['[OK', String.raw`no match for \[OK`],
])('contains=%s results in "%s"', async (pattern, expected) => {
  const port = await serve((_request, response) => response.end('{"status":"UP"} a-b C++ {"mood":"😀"}'));
  expect(await outcome(`http://127.0.0.1:${port}/ contains=${pattern}`)).toBe(expected);
});

test('an endless body is awaited only if the result depends on it', async () => {
  const port = await serve((request, response) => response.writeHead(Number(request.url?.slice(1))).write('event'));
  expect(await outcome(`http://127.0.0.1:${port}/200`)).toBe('answers');
  expect(await outcome(`http://127.0.0.1:${port}/503`)).toBe('status 503');
  expect(await outcome(`http://127.0.0.1:${port}/503 contains=done`)).toBe('status 503');
  expect(await outcome(`http://127.0.0.1:${port}/200 contains=done`, 300)).toBe('no answer in 300 ms');
});

test('a killed command that is only slow to exit is not blamed on storage', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const exit = runProgram(['sleep', '1000'], 1000);
  // Both timers expire before the exit is noticed, as on an overloaded machine.
  vi.advanceTimersByTime(1000 + killGraceMs);
  expect(await exit).toEqual({ code: undefined, lastLine: '', why: 'no answer in 1000 ms', hasTimedOut: true });
});

test('a process that a check command leaves in the background is killed', async () => {
  const { code, lastLine } = await runProgram(['sh', '-c', 'sleep 30 & echo $!'], 20_000);
  expect(code).toBe(0);
  await expect.poll(() => statOf(Number(lastLine))?.state ?? 'Z', { timeout: 10_000 }).toBe('Z');
});
