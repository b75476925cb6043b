/** The I/O of the client probes, on the loopback interface. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseSockets } from '@systole/machine/survey/socket-finder';
import type { ProbeInput, ProbeTarget } from '@systole/node';
import { expect, onTestFinished, test } from 'vitest';
import { ClientProber } from '../../../src/host/readiness/client-prober.ts';

async function serverWith(status: number) {
  const server = createServer((_request, response) => void response.writeHead(status).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const connections: unknown[] = [];
  server.on('connection', (one) => connections.push(one));
  return { server, connections, port: (server.address() as AddressInfo).port };
}

function probe(...targets: readonly ProbeTarget[]): Promise<ProbeInput> {
  return new Promise((give, failed) => {
    const sockets = { socketsOf: () => Promise.resolve(undefined), socketsBeside: () => Promise.resolve([]) };
    const addressOf = (node: string) => (node === 'n1' ? '127.0.0.1' : undefined);
    new ClientProber({ sockets, addressOf, give, failed }).do({ type: 'probeService', service: 'web', id: 1, targets });
  });
}

test.for([
  [200, 'passed'],
  [403, 'denied'],
  [503, 'rejected'],
] as const)('a check with the status %i is %s, and takes one connection', async ([status, outcome]) => {
  const { server, port, connections } = await serverWith(status);
  const request = once(server, 'request');
  expect(await probe({ node: 'n1', port, check: 'http://localhost/' })).toMatchObject({ outcomes: [outcome] });
  expect(await request).toMatchObject([{ headers: { 'user-agent': 'systole-probe' } }, {}]);
  expect(connections).toHaveLength(1);
});

test('a port without a health check is tested without the server noticing', async () => {
  const { server, port, connections } = await serverWith(200);
  const attempts = 5;
  for (let count = 0; count < attempts; count += 1)
    expect(await probe({ node: 'n1', port })).toMatchObject({ outcomes: ['open'] });
  // The server accepts connections in order, so it has seen all earlier ones once it has answered this request.
  await fetch(`http://127.0.0.1:${port}/`);
  server.closeAllConnections();
  // The kernel completes the handshake if this process is stalled, which is unlikely to happen every time.
  expect(connections.length - 1).toBeLessThan(attempts);
});

test.for(['tcp://localhost:1', 'http://localhost/', 'https://localhost/'])(
  'a closed port refuses %s',
  async (check) => {
    const { server, port } = await serverWith(200);
    await once(server.close(), 'close');
    expect(await probe({ node: 'n1', port, check })).toMatchObject({ outcomes: ['refused'] });
  },
);

test('nothing is sent to a node without an address, or to a floating address that this machine has', async () => {
  const { port, connections } = await serverWith(200);
  const check = 'http://localhost/';
  expect(await probe({ node: 'n2', port, check }, { node: 'n1', address: '127.0.0.1', port, check })).toMatchObject({
    outcomes: ['error', 'error'],
  });
  expect(connections).toEqual([]);
});

test("the output of ss has each socket's processes, and no UDP port that the kernel has chosen", () => {
  const output = [
    'udp UNCONN 0      0      127.0.0.53%lo:53    0.0.0.0:* users:(("named",pid=7,fd=3))',
    'udp UNCONN 0      0            0.0.0.0:41234 0.0.0.0:* users:(("named",pid=7,fd=4))',
    'tcp LISTEN 0      511             [::]:80       [::]:* users:(("nginx",pid=9,fd=6),("nginx",pid=8,fd=6))',
    'tcp LISTEN 0      64                 *:2049        *:* ',
  ].join('\n');
  expect(parseSockets(output)).toEqual([
    { protocol: 'udp', address: '127.0.0.53', port: 53, pids: [7] },
    { protocol: 'tcp', address: '[::]', port: 80, pids: [9, 8] },
    { protocol: 'tcp', address: '*', port: 2049, pids: [] },
  ]);
});
