import type { StartProcess } from '@systole/kernel';
import { expect, test } from 'vitest';
import { unprivileged } from '../../src/processes/unprivileged.ts';

const program: StartProcess = {
  type: 'startProcess',
  id: 'a',
  argv: ['/bin/alert', 'x'],
  environment: {},
  stdin: '',
  timeoutMs: 1,
  killAfterMs: 1,
  outputLimitBytes: 1,
};

test('unprivileged programs run as the cluster user, or as nobody', () => {
  const wanted = { ...program, isUnprivileged: true } as const;
  expect(unprivileged(program, true, () => undefined)).toBe(program);
  expect(unprivileged(wanted, false, () => undefined)).toBe(wanted);
  const known = unprivileged(wanted, true, () => ({ id: 103, gid: 106 }));
  expect(known.argv.slice(4)).toEqual(['--reuid=103', '--regid=106', '--init-groups', '--', '/bin/alert', 'x']);
  expect(unprivileged(wanted, true, () => undefined).argv).toContain('--reuid=65534');
});
