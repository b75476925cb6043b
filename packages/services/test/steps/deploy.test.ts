import type { Cib, Procedure } from '@systole/cib';
import { servicesOfConfiguration, withProcedure } from '@systole/cib';
import { supervise } from '@systole/procedures/supervise';
import { expect, test } from 'vitest';
import { decided } from '../../../procedures/test/predictions.ts';
import { cluster, fence, present } from '../../../status/test/resilience-support.ts';
import { serviceNamed } from '../../src/parts.ts';

const cib = cluster([
  fence,
  'primitive web-server ocf:heartbeat:Dummy',
  'clone web web-server meta hot-standby=true',
  'primitive web-ip ocf:systole:vip params ip=10.0.0.100',
  'colocation web-ip-with-web 1000: web-ip web',
  'primitive report ocf:heartbeat:Dummy',
  'colocation report-with-web inf: report web',
]);

test('a service includes the address that follows it, but no other dependent', () => {
  expect(
    servicesOfConfiguration(cib.configuration)
      .map(({ name }) => name)
      .toSorted(),
  ).toEqual(['report', 'web']);
  expect(serviceNamed(cib.configuration, 'web')).toMatchObject({
    ids: ['web', 'web-server', 'web-ip'],
    servers: ['web-server'],
    followers: expect.arrayContaining(['web-ip', 'report']),
  });
  expect(() => serviceNamed(cib.configuration, 'web-ip')).toThrow('part of the service web');
});

test("an abandoned deploy's turn is released by its holder, or by any member if that is gone", () => {
  const startedAt = present.now / 1000;
  const isReleased = (holder: string, self: string, afterS: number): boolean => {
    const common = { runId: 'a', user: 'root', command: 'service deploy web', step: '', startedAt };
    const procedure: Procedure = { ...common, kind: 'deploy', node: holder, holder, deadline: startedAt + 60 };
    const snapshot = {
      cib: withProcedure(cib, procedure),
      present: { ...present, now: present.now + afterS * 1000 },
      isIdle: true,
    };
    const next: Cib | undefined = decided(supervise(snapshot, procedure, { node: self, startedAt: 0 }));
    return next !== undefined && next.status.procedure === undefined;
  };
  expect([isReleased('n1', 'n1', 20), isReleased('n1', 'n1', 40)]).toEqual([false, true]);
  expect([isReleased('n1', 'n2', 40), isReleased('gone', 'n2', 40)]).toEqual([false, true]);
});
