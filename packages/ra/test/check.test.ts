import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { Condition } from '../agents/check/condition.ts';
import { readSettings, type Settings } from '../agents/check/settings.ts';
import { checkSubject } from '../agents/check/subjects.ts';
import { bad, good } from '../checks/result.ts';

const settings = (parameters: Readonly<Record<string, string>>): Settings =>
  readSettings(Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])));

/** The attribute's value after each result (+ or -), at one result a second. */
function values(parameters: Readonly<Record<string, string>>, results: string, previous = ''): string {
  const condition = new Condition(settings({ run: 'true', ...parameters }), previous);
  return Array.from(results, (sign, index) => condition.report(sign === '+' ? good : bad('no'), index * 1000)[0]).join(
    '',
  );
}

test.for([
  ['the first result decides', { down: '3', up: '2' }, '-++', '', '001'],
  ['only consecutive results count', { down: '2', up: '2' }, '+-+--+-++', '', '111100001'],
  ['down-at-first requires the successes', { up: '3', down_at_first: 'yes' }, '+++', '', '001'],
  ['a failure restarts the up-delay', { up_delay: '2s' }, '++-+++-', '', '0000010'],
  ['a reload keeps a passing check at 1', { down: '2', up_delay: '1min' }, '+--', '1', '110'],
] as const)('%s', ([, parameters, results, previous, expected]) => {
  expect(values(parameters, results, previous)).toBe(expected);
});

test('a reason that keeps changing is published at most every 30 s', () => {
  const condition = new Condition(settings({ run: 'true' }), '');
  expect([0, 29_000, 30_000].map((now) => condition.report(bad(`at\n${now}`), now))).toEqual([
    '0 failed at 0',
    '0 failed at 0',
    '0 failed at 30000',
  ]);
});

test.for([
  [{}, 'one of the parameters run, process, link, tcp, http and up-delay is required'],
  [{ run: 'true', link: 'eth0' }, 'parameters run and link cannot be combined'],
  [{ tcp: 'localhost' }, 'parameter tcp: "localhost" must have the form HOST:PORT'],
  [{ http: 'localhost/health' }, 'parameter http: the URL must begin with'],
  [{ run: 'true', every: 'soon' }, 'parameter every: "soon"'],
  [{ run: 'true', down: '0' }, 'parameter down: '],
  [{ run: 'true', down_at_first: 'maybe' }, 'must be true or false'],
] as const)('%j is refused', ([parameters, message]) => {
  expect(() => settings(parameters)).toThrow(message);
});

test.for([
  [{ run: 'test "a b" = \'a b\'' }, undefined],
  [{ run: 'echo one; echo two; exit 7' }, 'exit code 7'],
  [{ run: 'echo progress; echo error >&2; exit 2' }, 'exit code 2'],
  [{ run: 'sleep 30', timeout: '0.05' }, 'no answer in 50 ms'],
  [{ process: 'no-such-process' }, 'no process named no-such-process is running'],
  [{ link: 'nosuchlink0' }, 'interface nosuchlink0 does not exist'],
] as const)('the check %j gives %s', async ([parameters, reason]) => {
  expect(await checkSubject(settings(parameters))).toEqual(reason === undefined ? good : bad(reason));
});

test('tcp and http check the given address', async () => {
  const server = createServer(({ url }, response) => response.writeHead(url === '/health?a=1' ? 200 : 503).end());
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await checkSubject(settings({ tcp: address }))).toEqual(good);
  expect(await checkSubject(settings({ http: `http://${address}/health?a=1` }))).toEqual(good);
  expect(await checkSubject(settings({ http: `http://${address}/` }))).toEqual({ ...bad('status 503'), status: 503 });
  await new Promise((resolve) => server.close(resolve));
  expect((await checkSubject(settings({ tcp: address }))).reason).toContain('ECONNREFUSED');
});
