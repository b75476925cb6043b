import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { get as getPlain } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { request } from 'node:https';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { Hono } from 'hono';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';
import { ensureCertificate } from '../../daemon/src/host/console/certificate.ts';
import { authorityKey } from '../../daemon/src/host/console/derived-secrets.ts';
import { Port } from '../src/port.ts';

const { unmet } = needs('openssl');
const host = '127.0.0.1';

describe('a port', skipIf(unmet), () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-port-'));
  const key = authorityKey({ id: 0, key: new Uint8Array(32).fill(7), primary: true });
  const made = (node: string) =>
    ensureCertificate(join(directory, node), { cluster: 'shop', node, names: [host, node] }, () =>
      Promise.resolve(key),
    );
  let pair: Awaited<ReturnType<typeof made>>;
  let logged: string[] = [];
  let port: Port;
  let number = 0;

  beforeAll(async () => {
    pair = await made('n1');
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
  afterEach(() => {
    port.close();
    logged = [];
  });

  async function open(at: number, minVersion: 'TLSv1.2' | 'TLSv1.3' = 'TLSv1.2'): Promise<void> {
    const app = new Hono().get('/', (context) => context.text('here'));
    port = new Port({ name: 'trial', app, minVersion, log: (text) => logged.push(text) }, pair);
    number = at;
    port.listen({ host, port: at });
    await expect.poll(() => logged.length).toBe(1);
  }

  const ask = () =>
    new Promise<{ readonly text: string; readonly print: string }>((resolve, reject) => {
      const asked = request({ host, port: number, ca: pair.authority, agent: false }, (response) => {
        const print = (response.socket as TLSSocket).getPeerCertificate().fingerprint256;
        let text = '';
        response.setEncoding('utf8').on('data', (part: string) => (text += part));
        response.on('end', () => resolve({ text, print }));
      });
      asked.on('error', reject);
      asked.end();
    });

  test('keeps its minimum TLS version when the certificate is replaced', async () => {
    await open(await freePort(), 'TLSv1.3');
    port.useCertificate(pair);
    const outcome = await new Promise((resolve) => {
      const options = { host, port: number, ca: pair.authority, agent: false, maxVersion: 'TLSv1.2' } as const;
      request(options, () => resolve('accepted'))
        .on('error', () => resolve('refused'))
        .end();
    });
    expect([outcome, (await ask()).text]).toEqual(['refused', 'here']);
  });

  test('serves HTTP/1.1 and HTTP/2 over TLS, and redirects plain HTTP', async () => {
    await open(await freePort());
    expect((await ask()).text).toBe('here');

    const session = connectHttp2(`https://${host}:${number}`, { ca: pair.authority });
    const status = await new Promise((resolve, reject) => {
      session.on('error', reject);
      session.request({ ':path': '/' }).on('response', (headers) => resolve(headers[':status']));
    });
    session.destroy();
    expect(status).toBe(200);

    const moved = await new Promise((resolve, reject) => {
      getPlain({ host, port: number, path: '/?a=1' }, (response) => {
        response.resume();
        resolve([response.statusCode, response.headers.location]);
      }).on('error', reject);
    });
    expect(moved).toEqual([301, `https://${host}:${number}/?a=1`]);
  });

  test('uses a new certificate from the next connection on', async () => {
    await open(await freePort());
    const next = await made('n2');
    port.useCertificate(next);
    expect((await ask()).print).toBe(new X509Certificate(next.certificate).fingerprint256);
  });

  test('limits one address to 32 connections', async () => {
    await open(await freePort());
    const sockets = await Promise.all(Array.from({ length: 40 }, () => connected(number)));
    await expect.poll(() => sockets.filter(({ destroyed }) => !destroyed).length).toBe(32);
    for (const socket of sockets) socket.destroy();
    await expect.poll(() => ask().then(({ text }) => text, String)).toBe('here');
  });

  test('that is in use is reported, with the command that finds its owner', async () => {
    const other = await listening();
    const { port: taken } = other.address() as AddressInfo;
    await open(taken);
    expect(logged[0]).toContain(`ss -ltnp 'sport = :${taken}'`);
    other.close();
  });
});

function connected(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, host, () => resolve(socket));
    socket.on('error', reject).resume();
  });
}

function listening(): Promise<Server> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, host, () => resolve(server));
  });
}

async function freePort(): Promise<number> {
  const server = await listening();
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
