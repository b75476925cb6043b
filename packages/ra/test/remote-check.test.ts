import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { tryConnection } from '../checks/connections.ts';
import { checkRemotely } from '../checks/remote.ts';

const timeoutMs = 20_000;

async function serverWith(status: number | undefined) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    if (status !== undefined) response.writeHead(status).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { server, requests, target: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } };
}

test.each([
  [200, 'passed'],
  [429, 'passed'],
  [503, 'failed'],
])('a remote check with status %i has %s, and keeps its host and path', async (status, outcome) => {
  const { requests, target } = await serverWith(status);
  expect(await checkRemotely('http://localhost:8080/health contains=ok', target, timeoutMs)).toMatchObject({ outcome });
  expect(requests.map(({ url, headers }) => [headers.host, url])).toEqual([['localhost:8080', '/health']]);
});

test('a server that accepts a connection and never responds is a timeout', async () => {
  const { target } = await serverWith(undefined);
  expect(await checkRemotely('http://localhost/', target, 20)).toMatchObject({ outcome: 'timeout' });
});

test.each([
  'http://admin:secret@localhost/',
  'http://localhost/?token=secret',
  'http://localhost/ method=POST',
  'tcp://localhost:80',
  'pg_isready',
])('the check %s does not run remotely', async (check) => {
  const { requests, target } = await serverWith(200);
  expect(await checkRemotely(check, target, timeoutMs)).toBeUndefined();
  expect(requests).toEqual([]);
});

test('a connection is open while a server listens, and refused afterwards', async () => {
  const { server, target } = await serverWith(200);
  expect(await tryConnection(target, timeoutMs)).toBe('open');
  await once(server.close(), 'close');
  expect(await tryConnection(target, timeoutMs)).toBe('refused');
});
