import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { describe, expect, test } from 'vitest';
import { directorTrial, openConnections } from '../lab/director-trial.ts';
import { notHere } from './cluster.ts';

const missing = ['/usr/bin/linux.uml', '/usr/sbin/ipvsadm', '/usr/bin/arping', '/usr/bin/socat'].find(
  (path) => !existsSync(path),
);
const reason = notHere ?? (missing === undefined ? undefined : `${missing} is not installed`);

const minutes = 60_000;

/** As docs/reference/configuration.md has it for machines that are slow, or share their processors with others: these are both. */
const timing = { profile: 'wan' };

/** Tunnels need four kernels of their own, as the host's may not know them; the others need two. */
const canTunnel = availableParallelism() >= 4;

describe.skipIf(reason !== undefined)('a pair of directors, as in examples/lvs-pair', () => {
  test.for(['dr', 'nat', 'tun'] as const)(
    '%s: clients are served through the other director when the active one goes, and their connections go on',
    { timeout: 6 * minutes },
    async (method, { skip }) => {
      if (method === 'tun' && !canTunnel) skip('four kernels at once stand still for too long on so few processors');
      const { activeAtFirst, takeovers, deadServer } = await directorTrial({ method, manager: 'systole', timing });
      const [standby, power] = takeovers;
      const other = activeAtFirst === 'lb1' ? 'lb2' : 'lb1';
      const told = { connectionsAlive: openConnections, isNeighbourTold: true };
      expect(standby).toMatchObject({ fault: 'standby', from: activeAtFirst, to: other, ...told });
      expect(power).toMatchObject({ fault: 'power', from: other, to: activeAtFirst, ...told });
      // Once a dead server is out, nobody is sent to it.
      expect(deadServer?.refusedOnceOut).toBe(0);
      if (method === 'tun') expect(deadServer?.sorry).toMatch(/^lb[12]$/u);
    },
  );
});
