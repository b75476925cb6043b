/** The options of `service deploy` reach the procedure. The daemon is a fake that plans, and refuses to start the procedure. */
import { SystoleError } from '@systole/kernel';
import type { ServiceCommand } from '@systole/services/planning/command';
import { expect, test, vi } from 'vitest';
import { plannedAll } from '../../../../services/test/planning/support.ts';
import { cluster, factsOf, fence } from '../../../../status/test/resilience-support.ts';
import { deploy } from '../../../src/commands/service/change.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { quietTerminal } from '../../support.ts';

const cib = cluster([
  fence,
  'primitive web-server ocf:heartbeat:Dummy',
  'clone web web-server meta hot-standby=true',
  'primitive web-ip ocf:systole:vip params ip=10.0.0.100',
  'colocation web-ip-with-web 1000: web-ip web',
]);

test.for([
  ['web', { minUptimeMs: 5000, nodes: { length: 3 } }],
  ['web --min-uptime 2min --node n2', { minUptimeMs: 120_000, nodes: ['n2'] }],
  ['web --min-uptime 0', { minUptimeMs: 0 }],
] as const)('service deploy %s', async ([line, input]) => {
  const client = {
    cib: () => cib,
    status: () => ({ ...factsOf(cib).report, quorate: true, cibVersion: '0.0.0', transition: { state: 'idle' } }),
    getNetwork: () => ({}),
    request: (_route: string, { commands }: { commands: ServiceCommand[] }) =>
      Promise.resolve({ results: plannedAll(cib, commands) }),
    startProcedure: vi.fn<() => Promise<never>>(() => Promise.reject(new SystoleError('permission', 'read-only'))),
  };
  const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
  vi.spyOn(context, 'client', 'get').mockReturnValue(client as unknown as Context['client']);
  await expect(deploy(context, line.split(' '))).rejects.toThrow('read-only');
  expect(client.startProcedure.mock.lastCall).toMatchObject([{ input }]);
});
