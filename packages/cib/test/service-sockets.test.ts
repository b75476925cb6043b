import { expect, test } from 'vitest';
import { bindingOf, checkedPort } from '../src/index.ts';

test.each([
  [['*'], 'fd00::100', 'wildcard'],
  [['0.0.0.0'], '10.0.0.100', 'wildcard'],
  [['0.0.0.0', '[::1]'], 'fd00::100', 'elsewhere'],
  [['[::]', '127.0.0.1'], '10.0.0.100', 'elsewhere'],
  [['[fd00::100]'], 'FD00:0:0::100', 'address'],
  [['[::ffff:10.0.0.100]'], '10.0.0.100', 'address'],
  [['127.0.0.1', '10.0.0.1'], '10.0.0.100', 'elsewhere'],
  [['127.0.0.1', '[::1]', '[::ffff:127.0.0.1]'], '10.0.0.100', 'loopback'],
  [[], '10.0.0.100', undefined],
])('sockets on %j have for %s the binding %s', (bound, address, binding) => {
  const sockets = bound.map((one) => ({ protocol: 'tcp', address: one, port: 80 }) as const);
  expect(bindingOf(sockets, address)).toBe(binding);
});

test.each([
  ['https://localhost/health', 443],
  ['tcp://10.0.0.100:6379', 6379],
  ['http://db.example.org/', undefined],
  ['pg_isready', undefined],
])('the check %s has the port %s', (check, port) => {
  expect(checkedPort(check, ['10.0.0.100'])).toBe(port);
});
