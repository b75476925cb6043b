import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { HttpWitnessClient } from '../../../src/host/quorum-device/http-client.ts';

const respond =
  (body: string, status = 200): RequestListener =>
  (_request, response) =>
    void response.writeHead(status, { etag: '"1"', connection: 'close' }).end(body);

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const read = (url: string, environment: Record<string, string>) =>
  new HttpWitnessClient({ url, environment }).request({ type: 'get' });

test('a witness is reached through the proxy, unless it is exempt or the proxy cannot reach it', async () => {
  const url = `http://${await listen(createServer(respond('direct')))}/`;
  const http_proxy = await listen(createServer(respond('proxy')));
  expect(await read(url, { http_proxy })).toMatchObject({ body: 'proxy' });
  expect(await read(url, { http_proxy, no_proxy: '127.0.0.0/8' })).toMatchObject({ body: 'direct' });
  expect(await read(url, { http_proxy: await listen(createServer(respond('', 502))) })).toMatchObject({
    body: 'direct',
  });
});

const openssl = needs('openssl');

describe('a witness with a private certificate authority', skipIf(openssl.unmet), () => {
  let directory = '';
  const path = (name: string): string => join(directory, name);
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'systole-trust-'));
    const command =
      'req -x509 -newkey ed25519 -nodes -subj /CN=witness -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert';
    execFileSync('openssl', command.split(' '), { cwd: directory, stdio: 'ignore' });
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  async function serve(): Promise<string> {
    const identity = { key: readFileSync(path('key')), cert: readFileSync(path('cert')) };
    return `https://${await listen(createSecureServer(identity, respond('secure')))}/`;
  }

  test.for([
    ['SSL_CERT_FILE', 'cert'],
    ['NODE_EXTRA_CA_CERTS', 'cert'],
    ['SSL_CERT_DIR', '.'],
  ] as const)('is trusted through %s', async ([name, file]) => {
    expect(await read(await serve(), { [name]: path(file) })).toMatchObject({ body: 'secure' });
  });

  test('is refused until the certificate is installed', async () => {
    const client = new HttpWitnessClient({ url: await serve(), environment: { SSL_CERT_FILE: path('later') } });
    expect(await client.request({ type: 'get' })).toHaveProperty('problem', expect.stringContaining('trust store'));
    copyFileSync(path('cert'), path('later'));
    expect(await client.request({ type: 'get' })).toMatchObject({ body: 'secure' });
  });

  test('is trusted through a proxy tunnel', async () => {
    const url = await serve();
    let tunnels = 0;
    const proxy = createServer().on('connect', (_request, socket) => {
      tunnels += 1;
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(Number(new URL(url).port), '127.0.0.1'), socket, () => socket.destroy());
    });
    const client = new HttpWitnessClient({
      url,
      environment: { https_proxy: await listen(proxy), SSL_CERT_FILE: path('cert') },
    });
    await client.request({ type: 'get' });
    expect(await client.request({ type: 'get' })).toMatchObject({ body: 'secure' });
    expect(tunnels).toBe(2);
  });
});
