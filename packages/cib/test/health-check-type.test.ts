import { expect, test } from 'vitest';
import { healthCheck } from '../src/options/health-check-type.ts';

test.each(['http://[::1]:80/x?y=1', 'https://a/ status=200-299,401 host=b', 'tcp://localhost:1', 'curl http://a/', ''])(
  'the health check "%s" is valid',
  (value) => expect(healthCheck.parse(value)).toEqual({ value }),
);

test.each(['8080', 'localhost:8080/health', 'htp://a/', 'http:/a', 'tcp://a', 'tcp://a:99999', 'http://a/ status=ok'])(
  'the health check "%s" is an error, and is not run as a command',
  (value) => expect(healthCheck.parse(value).problem?.level).toBe('error'),
);

test.each([
  ['http://a/ contains=[OK', 'searches for the literal text "[OK"'],
  ['tcp://a:1 b:2', 'checks only its first address'],
])('the health check "%s" is accepted with a warning', (value, reason) => {
  expect(healthCheck.parse(value)).toMatchObject({
    value,
    problem: { level: 'warning', reason: expect.stringContaining(reason) as string },
  });
});
