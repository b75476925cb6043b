/** Open IPVS connections survive a takeover from keepalived and the rollback. The director has its own kernel. */
import { readFile } from 'node:fs/promises';
import { describe, expect, test } from 'vitest';
import { Lab } from '../lab/cluster.ts';
import { Farm, Traffic, virtualAddress, Wiring } from '../lab/director-pair.ts';
import { Machine } from '../lab/namespaces.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const missing = needs('/usr/bin/linux.uml', '/usr/sbin/ipvsadm', '/usr/sbin/keepalived').unmet;

const configuration = `
global_defs {
  vrrp_version 3
}
vrrp_instance web {
  interface eth0
  virtual_router_id 51
  virtual_ipaddress {
    ${virtualAddress}/24
  }
}
virtual_server ${virtualAddress} 80 {
  lb_algo roundrobin
  lb_kind DR
  protocol TCP
  real_server 10.77.0.21 8080 {
    TCP_CHECK {
      connect_port 80
    }
  }
}
`;

describe('takeover of a keepalived director', skipIf(notHere, missing), () => {
  test('keeps open connections in both directions', { timeout: 480_000 }, async () => {
    const wiring = new Wiring('dr');
    const lab = await Lab.open({
      nodes: ['lb1', 'shell'],
      timing: { profile: 'wan' },
      build: (node, of) => wiring.build(node, of),
      wire: (machine) => wiring.wire(machine),
    });
    const server = new Machine('web1');
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => lab.close());
    cleanup.defer(() => server.powerOff());
    await server.boot();
    await lab.network.connect(server, '10.77.0.21/24');
    await server.run('sysctl', '-qw', 'net.ipv4.conf.all.arp_ignore=1', 'net.ipv4.conf.all.arp_announce=2');
    await server.run('ip', 'address', 'add', `${virtualAddress}/32`, 'dev', 'lo');
    await new Farm('dr', () => server).start('web1');

    const director = lab.machine('lb1');
    // With this setting, deleting a service even briefly resets its connections.
    await director.run('sysctl', '-qw', 'net.ipv4.vs.expire_nodest_conn=1');
    const file = await lab.file('keepalived.conf', configuration);
    await director.run('env', 'TMPDIR=/run', 'keepalived', `--use-file=${file}`);
    // Node.js takes seconds to start on the director's kernel, so the shell runs on another node.
    await Promise.all(['lb1', 'shell'].map((node) => lab.startDaemon(node)));
    await lab.settled(['shell', 'lb1'], 120_000);
    await lab.systole('shell', 'node', 'standby', 'shell');
    const imported = await lab.file('pair.crm', await lab.systole('shell', 'import', 'keepalived', `lb1=${file}`));
    const traffic = new Traffic(lab.client, { connections: 4 });
    const allAlive = async (): Promise<void> => {
      const since = Date.now();
      await lab.until('all connections echo', () => traffic.alive(since) === traffic.connections);
    };
    await allAlive();
    const table = await director.run('ipvsadm', '-S', '-n');
    const hasChecker = async (): Promise<boolean> => (await director.run('ps', '-eo', 'args')).includes('checker/main');

    const wrong = await lab.file('wrong.crm', (await readFile(imported, 'utf8')).replace('-s wlc', '-s roundrobin'));
    expect((await lab.trySystole('shell', ['takeover', 'keepalived', wrong])).stderr).toContain(
      `lb1: keepalived has added the IPVS service -t ${virtualAddress}:80, but ipvsadm refused`,
    );
    expect(await director.run('ipvsadm', '-S', '-n')).toBe(table);

    await lab.systole('shell', 'takeover', 'keepalived', imported);
    await lab.until('the table is adopted', hasChecker, 60_000, 500);
    await allAlive();

    await lab.systole('shell', '--force', 'takeover', 'back');
    await allAlive();
    expect(await hasChecker()).toBe(false);
    expect(await director.run('ipvsadm', '-S', '-n')).toBe(table);
  });
});
