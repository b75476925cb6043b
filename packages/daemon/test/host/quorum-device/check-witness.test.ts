import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { witnessProblem } from '../../../src/host/quorum-device/check-witness.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-witness-'));
const file = join(directory, 'token');
writeFileSync(file, 'secret\n');
afterAll(() => rmSync(directory, { recursive: true }));

test('a witness disk must exist', async () => {
  expect(await witnessProblem({ disk: file })).toBeUndefined();
  expect(await witnessProblem({ disk: join(directory, 'missing') })).toMatch(/cannot use the witness .*ENOENT/u);
});

test('an HTTP witness must be reachable and accept the token, but need not have the object yet', async () => {
  const server = createServer(({ headers }, response) => {
    response.writeHead(headers.authorization === 'Bearer secret' ? 404 : 401, { connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const http = `http://127.0.0.1:${(server.address() as AddressInfo).port}/witness`;
  try {
    expect(await witnessProblem({ http, http_token: file })).toBeUndefined();
    expect(await witnessProblem({ http })).toContain('status 401');
  } finally {
    await once(server.close(), 'close');
  }
  expect(await witnessProblem({ http })).toContain('ECONNREFUSED');
});
