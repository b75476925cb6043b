/** Runs `examples/lvs-pair` with the real `fence_ipmilan` and one simulated BMC per node. Only the BMCs' addresses are replaced. */
import { beforeAll, describe, expect, test } from 'vitest';
import { directorTrial, openConnections } from '../lab/director-trial.ts';
import { buildPrograms } from '../support/build.ts';
import { notHere } from './cluster.ts';

describe.skipIf(notHere !== undefined || process.env['LAB_EXAMPLES'] !== '1')('examples/lvs-pair', () => {
  let programs: string;
  beforeAll(async () => {
    programs = process.env['LAB_PROGRAMS'] ?? (await buildPrograms());
  });

  test.for([
    { file: 'dr.crm', method: 'dr', fencing: 'ipmi' },
    { file: 'unfenced.crm', method: 'dr', fencing: 'none' },
    { file: 'nat.crm', method: 'nat', fencing: 'ipmi' },
  ] as const)(
    '$file keeps its connections in a planned move and a power cut, and removes a dead server',
    { timeout: 400_000 },
    async ({ method, fencing }) => {
      // The guest kernels are slow and share the host's processors.
      const timing = { profile: 'wan' };
      const result = await directorTrial({ method, fencing, manager: 'systole', programs, timing });
      // On a virtual host, `cluster init` would have set fencing-grace. The lab writes the nodes' files itself.
      expect(result.verified).toMatch(/^(?:no problems found|warning: this node is a virtual machine.*\n +→.*)\n$/u);
      expect(result.takeovers).toMatchObject([
        { fault: 'standby', from: 'lb1', to: 'lb2', connectionsAlive: openConnections },
        { fault: 'power', from: 'lb2', to: 'lb1', connectionsAlive: openConnections },
      ]);
      if (method === 'dr') expect(result.takeovers[0]?.requestsLost).toBe(0);
      expect(result.deadServer?.refusedOnceOut).toBe(0);
    },
  );
});
