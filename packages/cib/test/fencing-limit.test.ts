import { expect, test } from 'vitest';
import {
  emptyCib,
  type FencingFailure,
  fencingFailures,
  fencingFailuresAttribute,
  formatFencingFailures,
  whyNotFenced,
} from '../src/index.ts';

const failure = (node: string, fields: Partial<FencingFailure> = {}): FencingFailure => ({
  resource: 'db',
  operation: 'stop',
  node,
  incarnation: 1,
  at: 1000,
  ...fields,
});
const misconfigured = { cause: 'exit-code' } as const;
const week = 1000 + 7 * 86_400;

test.each<[string, boolean, FencingFailure, FencingFailure]>([
  ['the exit code points to the configuration', true, failure('n1'), failure('n2', misconfigured)],
  ['the first failure followed a change', true, failure('n1', { cause: 'changed' }), failure('n2')],
  ['nothing points to the configuration', false, failure('n1'), failure('n2')],
  ['an ordinary failure comes a week later', false, failure('n1', misconfigured), failure('n2', { at: week })],
  [
    'the same error comes a week later',
    true,
    failure('n1', misconfigured),
    failure('n2', { ...misconfigured, at: week }),
  ],
  ['the fenced node fails again', true, failure('n1', misconfigured), failure('n1', { incarnation: 2 })],
  [
    'another instance of a clone failed',
    true,
    failure('n1', { ...misconfigured, resource: 'db:0' }),
    failure('n2', { resource: 'db:1' }),
  ],
  [
    'one change broke two resources',
    true,
    failure('n1', { cause: 'deleted', resource: 'web' }),
    failure('n2', { cause: 'deleted' }),
  ],
  [
    'another resource fails for its own reason',
    false,
    failure('n1', { ...misconfigured, resource: 'web' }),
    failure('n2'),
  ],
  [
    'two resources fail on one node',
    false,
    failure('n1', { ...misconfigured, resource: 'web' }),
    failure('n1', misconfigured),
  ],
])('when %s, withholding the fencing is %s', (_, isWithheld, first, second) => {
  expect(whyNotFenced([first, second], second.resource, second.node) !== undefined).toBe(isWithheld);
});

test('the first failure is fenced, unless the resource was never started there', () => {
  expect(whyNotFenced([failure('n1', misconfigured)], 'db', 'n1')).toBeUndefined();
  expect(whyNotFenced([failure('n1', { cause: 'rejected' })], 'db', 'n1')).toContain('never started');
});

test('the attribute round-trips any names, and malformed entries are skipped', () => {
  const failures = [failure('n 1,%', { resource: 'db:0', ...misconfigured }), failure('n2')];
  const pairs = [{ name: fencingFailuresAttribute, value: `${formatFencingFailures(failures)} nonsense` }];
  const nodes = [{ id: '1', transientAttributes: [{ pairs }], history: [] }];
  expect(fencingFailures({ ...emptyCib, status: { nodes, tickets: [] } })).toEqual(failures);
});
