/** A busy member needs several queries to read a database's credentials. */
import { zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { postgresqlHandlers } from '../../src/http/routes/postgresql.ts';

type Reply = object | 'silent' | 'offline';

const packed = (part: object): string => zstdCompressSync(JSON.stringify(part)).toString('base64');
const login = { replicationLogin: { password: 'secret' } };

test.for<readonly [readonly Reply[], string]>([
  [[{}, {}, {}, {}, login], 'secret'],
  [['silent', 'silent', {}, 'silent', login], 'secret'],
  [['silent', 'silent', 'silent', login], 'n2 is offline or did not respond'],
  [['offline', login], 'n2 is offline or did not respond'],
  [[{ problem: 'no space' }, login], 'on n2: no space'],
])('after %j, the answer is: %s', async ([replies, expected]) => {
  const left = [...replies];
  const request = () => {
    const reply = left.shift();
    const parts = typeof reply === 'object' ? [{ node: 'n2', body: packed(reply) }] : [];
    return Promise.resolve({ ok: true, value: { parts, missing: reply === 'silent' ? ['n2'] : [] } });
  };
  const call = { body: { resource: 'db', node: 'n2' }, access: { request } };
  const answer = await postgresqlHandlers().fetchReplicationLogin(call as never);
  expect(answer.ok ? answer.value.password : answer.message).toBe(expected);
});
