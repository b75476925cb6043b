import { createSocket } from 'node:dgram';
import { expect, test } from 'vitest';
import { networkPreflight } from '../../../src/commands/cluster/preflight.ts';

const plan = { node: 'localhost', nodes: [], address: '127.0.0.1', multicast: undefined, isJoining: false };

test('reports a port that is in use, and how to find its owner', async () => {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  const { port } = socket.address();
  try {
    expect(await networkPreflight({ ...plan, port })).toEqual(
      expect.arrayContaining([
        expect.stringMatching(new RegExp(`UDP port ${port} on 127.0.0.1 is already in use.*ss -ulpn`)),
      ]),
    );
  } finally {
    socket.close();
  }
  expect((await networkPreflight({ ...plan, port })).join()).not.toContain('in use');
});

test('reports a name that resolves to loopback or does not resolve', async () => {
  const found = await networkPreflight({ ...plan, nodes: ['no-such-host.invalid'], port: 0 });
  expect(found.join('\n')).toMatch(/localhost resolves to the loopback address (?:127\.0\.0\.1|::1)/);
  expect(found.join('\n')).toMatch(/cannot resolve host name no-such-host\.invalid/);
});

test('reports an address that is not local', async () => {
  expect((await networkPreflight({ ...plan, address: '192.0.2.1', port: 5999 })).join()).toMatch(
    /cannot use UDP port 5999 on 192\.0\.2\.1/,
  );
});
