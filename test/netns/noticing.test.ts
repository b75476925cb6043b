import { describe, expect, test } from 'vitest';
import { needs, skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

/** The monitor intervals are too long for this test, so any detection comes from kernel events. */
const resources = `
primitive www lsb:nginx op monitor interval=1h timeout=20s
primitive address ocf:heartbeat:IPaddr2 params ip=10.77.0.100 cidr_netmask=24 op monitor interval=1h timeout=20s
primitive disk ocf:heartbeat:Filesystem params device=/var/tmp directory=/run/disk/ fstype=none options=bind \\
  op monitor interval=1h timeout=20s
property fencing-enabled=false
`;

const reason = notHere ?? needs('/etc/init.d/nginx', '/usr/lib/ocf/resource.d/heartbeat/IPaddr2').unmet;

describe("the loss of a resource's process or address", skipIf(reason), () => {
  test('is detected long before the next monitor, also by a daemon that adopted the resource', async () => {
    await using cluster = await openCluster(resources, { nodes: ['n1'], prepare: 'mkdir /run/disk &&' });
    const { lab } = cluster;
    const machine = lab.machine('n1');
    for (const resource of ['www', 'address', 'disk']) await cluster.runsOn(resource);

    /** Causes a failure, waits until the resource runs again, and returns the cluster's report of the failure. */
    const noticed = async (resource: string, ...loss: readonly string[]): Promise<string> => {
      const before = lab.log.length;
      await machine.run(...loss);
      const failure = await lab.until(`${resource} is missed`, () =>
        lab.log.slice(before).find(({ event, resource: whose }) => event === 'resource.failed' && whose === resource),
      );
      await lab.until(`${resource} is started again`, () =>
        lab.log.slice(before).find(({ msg }) => msg === `start of ${resource} on n1 done`),
      );
      await cluster.runsOn(resource);
      return failure.msg;
    };
    const killed = ['pkill', '-9', '-f', '^nginx: '] as const;
    const aProcess = /not running \(process nginx \(\d+\) ended(?: \d+ s earlier)?\)$/;

    expect(await noticed('www', ...killed)).toMatch(aProcess);
    expect(await lab.systole('n1', 'explain', 'www')).toMatch(/monitor failed on n1: .*process nginx \(\d+\) ended/);
    expect(await noticed('address', 'ip', 'address', 'del', '10.77.0.100/24', 'dev', 'eth0')).toContain(
      'address 10.77.0.100 is gone from eth0',
    );
    expect(await noticed('disk', 'umount', '/run/disk')).toContain('nothing is mounted on /run/disk any more');

    await lab.signalDaemon('n1', 'KILL');
    await lab.daemon('n1').ended;
    lab.restartDaemon('n1');
    await lab.settled(['n1']);
    expect(await noticed('www', ...killed)).toMatch(aProcess);
  });
});
