import { expect, test } from 'vitest';
import { subnetContains } from '../../src/definition/subnet.ts';

test.for([
  ['10.0.0.1/24', '10.0.0.200', true],
  ['10.0.0.1/24', '10.0.1.1', false],
  ['fd00::1/64', 'FD00:0::9', true],
  ['::/0', '10.0.0.1', false],
  ['10.0.0.1/33', '10.0.0.1', false],
  ['db.example.com', '10.0.0.1', false],
] as const)('%s contains %s: %s', ([subnet, address, expected]) => {
  expect(subnetContains(subnet, address)).toBe(expected);
});
