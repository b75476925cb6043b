import { expect, test } from 'vitest';
import { failureOutputOf } from '../src/index.ts';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

function outputOf(operation: string, code: number, stderr: string): string | undefined {
  const host = new VirtualHost();
  host.give(execute(operation, { parameters: { passwd: 'two words' } }));
  host.finish('web', code, { stderr });
  const ended = endedOf(host.effects).at(-1);
  if (ended === undefined) throw new Error('the operation has no result');
  return failureOutputOf(ended).output;
}

test('only a failed operation reports its output, without the exit reason', () => {
  const stderr = 'syntax error in line 3\n\nocf-exit-reason:cannot start\n';
  expect(outputOf('start', 1, stderr)).toBe('syntax error in line 3');
  expect(outputOf('stop', 0, stderr)).toBeUndefined();
  expect(outputOf('monitor', 1, stderr)).toBeUndefined(); // a probe
});

test('long output is cut to its last lines', () => {
  const lines = outputOf(
    'start',
    1,
    Array.from({ length: 40 }, (_, index) => `${index} ${'x'.repeat(400)}`).join('\n'),
  )?.split('\n');
  expect(lines).toHaveLength(12);
  expect(lines?.at(-1)).toMatch(/^39 x{297}…$/);
});

test.for([
  ['login with two words failed', 'login with ****** failed'],
  ['cannot connect to postgres://app:hunter2@db/shop', 'cannot connect to postgres://app:******@db/shop'],
  ['starting with API_KEY=hunter2 --fast', 'starting with API_KEY=****** --fast'],
  ['bad line: password: "hunter 2"', 'bad line: password: ******'],
  ['sent Authorization: Bearer hunter2', 'sent Authorization: Bearer ******'],
  ['/etc/passwd: permission denied', '/etc/passwd: permission denied'],
] as const)('secrets are removed from: %s', ([line, expected]) => {
  expect(outputOf('start', 1, line)).toBe(expected);
});
