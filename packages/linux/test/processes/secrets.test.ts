import type { StartProcess } from '@systole/kernel';
import { expect, test } from 'vitest';
import { type ReadSecrets, withSecrets } from '../../src/processes/secrets.ts';

const fencing: StartProcess = {
  type: 'startProcess',
  id: 'stonith/1',
  argv: ['/usr/sbin/fence_ipmilan'],
  environment: { PATH: '/bin' },
  stdin: 'action=off\nip=10.0.0.1\npassword=lrm://\n',
  timeoutMs: 1000,
  killAfterMs: 100,
  outputLimitBytes: 1000,
  secretsOf: 'power1',
};
const read: ReadSecrets = (resource, names) => ({
  type: 'read',
  values: Object.fromEntries(names.map((name) => [name, `${resource}'s ${name}`])),
});

test('a fence agent receives the secret in place of its placeholder', () => {
  expect(withSecrets(fencing, read)).toMatchObject({
    stdin: "action=off\nip=10.0.0.1\npassword=power1's password\n",
  });
  const external = { ...fencing, stdin: '', environment: { passwd: 'lrm://', hostname: 'n1' } };
  expect(withSecrets(external, read)).toMatchObject({ environment: { passwd: "power1's passwd", hostname: 'n1' } });
});

test('if the secret is missing, the agent is not run and the error names the device', () => {
  expect(withSecrets(fencing, () => ({ type: 'failed', message: 'no such file' }))).toMatchObject({
    type: 'processEnded',
    id: 'stonith/1',
    outcome: { type: 'notStarted', message: 'cannot read the secrets of power1 on this node: no such file' },
  });
});

test('a command without secrets is run unchanged', () => {
  const { secretsOf: _none, ...plain } = fencing;
  expect(withSecrets(plain, read)).toBe(plain);
  const open = { ...fencing, stdin: 'password=open\n' };
  expect(withSecrets(open, read)).toBe(open);
});
