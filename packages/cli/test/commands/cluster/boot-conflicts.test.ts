import { expect, test } from 'vitest';
import { bootConflicts } from '../../../src/commands/cluster/boot-conflicts.ts';

const conflicts = (agents: Record<string, string>, enabled: readonly string[], managed = true): readonly string[] =>
  bootConflicts(
    Object.entries(agents).map(([id, agent]) => ({ id, agent, managed })),
    (units) => units.filter((unit) => enabled.includes(unit)),
  );

test.each(['systemd:nginx', 'systemd:nginx.service', 'service:nginx', 'lsb:nginx', 'ocf:heartbeat:nginx'])(
  '%s conflicts with an enabled nginx.service',
  (agent) => {
    expect(conflicts({ www: agent }, ['nginx.service'])).toEqual([
      expect.stringMatching(/^nginx.service is enabled at boot.* as www.*systemctl disable nginx.service$/),
    ]);
    expect(conflicts({ www: agent }, ['redis.service'])).toEqual([]);
    expect(conflicts({ www: agent }, ['nginx.service'], false)).toEqual([]);
  },
);

test('keepalived conflicts only with a floating IP address', () => {
  expect(conflicts({ ip: 'ocf:systole:vip' }, ['keepalived.service'])).toEqual([
    expect.stringContaining('the same floating IP address as ip'),
  ]);
  expect(conflicts({ www: 'systemd:nginx' }, ['keepalived.service'])).toEqual([]);
});
