import { availableParallelism } from 'node:os';
import { describe, expect, test } from 'vitest';
import { directorTrial, openConnections } from '../lab/director-trial.ts';
import { needs, skipIf } from '../support/needs.ts';
import { tooSlow } from '../support/tier.ts';
import { notHere } from './cluster.ts';

const reason = notHere ?? needs('/usr/bin/linux.uml', '/usr/sbin/ipvsadm', '/usr/bin/arping', '/usr/bin/socat').unmet;

const minutes = 60_000;

/** The profile that the manual recommends for slow or overcommitted machines. These are both. */
const timing = { profile: 'wan' };

/** Tunnels need four guest kernels, because the host's may lack IPIP. The other methods need two. */
const canTunnel = availableParallelism() >= 4;

describe('a pair of directors, as in examples/lvs-pair', skipIf(reason), () => {
  test.for(['dr', 'nat', 'tun'] as const)(
    '%s: the other director serves clients when the active one fails, and their connections survive',
    { timeout: 6 * minutes },
    async (method, { skip }) => {
      if (method !== 'dr' && tooSlow !== undefined) skip(tooSlow);
      if (method === 'tun' && !canTunnel) skip('needs 4 CPUs');
      const { activeAtFirst, takeovers, deadServer } = await directorTrial({ method, manager: 'systole', timing });
      const [standby, power] = takeovers;
      const other = activeAtFirst === 'lb1' ? 'lb2' : 'lb1';
      const told = { connectionsAlive: openConnections, isNeighbourTold: true };
      expect(standby).toMatchObject({ fault: 'standby', from: activeAtFirst, to: other, ...told });
      expect(power).toMatchObject({ fault: 'power', from: other, to: activeAtFirst, ...told });
      // No request goes to a dead server once it has been removed.
      expect(deadServer?.refusedOnceOut).toBe(0);
      if (method === 'tun') expect(deadServer?.sorry).toMatch(/^lb[12]$/u);
    },
  );
});
