/** Validation and the checker agree: a health check that the configuration accepts also runs. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { perform } from '../../ra/checks/perform.ts';
import { healthCheck } from '../src/options/health-check-type.ts';

const server = createServer((_request, response) => response.end('{"status":"UP"}')).listen(0, '127.0.0.1');
await once(server, 'listening');
afterAll(() => void server.close());
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

const textOf = (pieces: string): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...pieces.split(' ')), minLength: 1, maxLength: 6 });
const pattern = textOf(String.raw`UP " { } ( ) [ ] * + ? \ \- \" \s \p{L} \u{ ^ $ | : = é 😀`);
const option = fc.oneof(
  pattern.map((text) => `contains=${text}`),
  textOf('a . - :80 1').map((text) => `host=${text}`),
  fc.constantFrom('status=200', 'status=100-299,401'),
);
const login = fc.option(textOf('a : % %2 %41 %ff %C3%A9 @ ! é'), { nil: undefined });
const httpCheck = fc
  .tuple(login, textOf('/ a % %20 ? = # é { "'), fc.array(option, { maxLength: 3 }))
  .map(([user, path, options]) =>
    [`http://${user === undefined ? '' : `${user}@`}${address}/${path}`, ...options].join(' '),
  );
const tcpCheck = fc.constantFrom(`tcp://${address}`, `tcp://${address.replace(':', ':0')}`, `tcp://${address} b:1`);

const isAccepted = (value: string): boolean => healthCheck.parse(value).problem?.level !== 'error';

test('a well-formed URL with documented options is accepted, and its check evaluates the response', async () => {
  await fc.assert(
    fc.asyncProperty(fc.oneof({ arbitrary: httpCheck, weight: 20 }, tcpCheck), async (value) => {
      expect(isAccepted(value)).toBe(true);
      const parsed = parseHealthCheck(value);
      if (parsed.kind !== 'network') return expect.unreachable(`parsed as ${parsed.kind}`);
      const { reason } = await perform({ ...parsed.check, timeoutMs: 60_000 }, parsed.address);
      expect(reason).toMatch(/^(?:answers$|no match for )/u);
    }),
    { numRuns: 300 },
  );
});

test('no accepted value is invalid for the checker', async () => {
  const scheme = fc.constantFrom('', 'http://', 'https://', 'tcp://', 'TCP://', 'ftp://', ' http://');
  const rest = fc.array(fc.oneof(textOf('a : 80 0 99999 [::1] / @ % ? = status= port='), option), { maxLength: 3 });
  await fc.assert(
    fc.property(scheme, rest, (start, words) => {
      const value = start + words.join(' ');
      return !isAccepted(value) || parseHealthCheck(value).kind !== 'invalid';
    }),
    { numRuns: 5000 },
  );
});
