import { expect, test } from 'vitest';
import { bootConflicts } from '../../../src/commands/cluster/boot-conflicts.ts';

const conflicts = (agent: string, state: string): Promise<readonly string[]> =>
  bootConflicts([{ id: 'ip', agent, managed: true }], () => Promise.resolve(`${state}\n`));

test('an enabled keepalived conflicts only with a floating IP address', async () => {
  expect(await conflicts('ocf:systole:vip', 'enabled')).toEqual([
    expect.stringContaining('the same floating IP address as ip'),
  ]);
  expect(await conflicts('ocf:systole:vip', 'disabled')).toEqual([]);
  expect(await conflicts('systemd:nginx', 'enabled')).toEqual([]);
});
