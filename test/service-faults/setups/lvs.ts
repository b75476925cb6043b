/** The `lvs` recipe with direct routing, and the `lvs-pair` example with NAT. One more machine acts as both real servers. */
import { join } from 'node:path';
import process from 'node:process';
import { Machine } from '../../lab/namespaces.ts';
import type { Network } from '../../lab/network.ts';
import { root } from '../../support/repository.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { kernelState, publishKernelState } from './kernel-state.ts';

interface Farm {
  readonly servers: readonly string[];
  readonly port: number;
  /** What the forwarding method requires of the real servers. */
  readonly prepare: string;
}

async function startFarm(
  { servers, port, prepare }: Farm,
  network: Network | undefined,
  cleanUp: AsyncDisposableStack,
): Promise<void> {
  if (network === undefined) throw new Error('the directors have no network for the real servers');
  const machine = new Machine('farm');
  await machine.boot();
  cleanUp.defer(() => machine.powerOff());
  await network.connect(machine, ...servers.map((address) => `${address}/24`));
  await machine.run('sh', '-ec', prepare);
  machine.start([process.execPath, join(root, 'test/lab/real-server.ts'), String(port)], () => undefined);
}

/** The service is the kernel's table, and its process is the health checker. */
function director({ servers }: Farm) {
  const cutOff = (addresses: readonly string[]): string =>
    addresses.map((address) => `ip route add unreachable ${address}`).join('; ');
  const reconnect = 'ip route flush type unreachable';
  return {
    needs: ['curl', 'nc'],
    request: `curl -fsm 3 http://${serviceAddress}/`,
    mainProcess: /^systole-checker \S+ (?!--)/u,
    inKernel: {
      crash: 'pkill -KILL systole-checker; ipvsadm --clear',
      // Clients notice a frozen checker only when a real server fails, and keeps getting its share of the requests.
      hang: {
        begin: `pkill -STOP systole-checker; ${cutOff(servers.slice(0, 1))}`,
        end: `pkill -CONT systole-checker || :; ${reconnect}`,
      },
    },
    errors: { begin: cutOff(servers), end: reconnect },
    restart: 'systemctl restart ipvsadm',
  } satisfies Partial<Setup>;
}

const routed: Farm = {
  servers: ['10.77.0.21', '10.77.0.22'],
  port: 80,
  prepare: `sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2; ip address add ${serviceAddress}/32 dev lo`,
};

const rulesFile = '/etc/systole/web.rules';
const rules = [
  `-A -t ${serviceAddress}:80 -s rr`,
  'check http path=/ every=2s down=2',
  ...routed.servers.map((address) => `-a -t ${serviceAddress}:80 -r ${address}:80 -g -w 1`),
].join('\n');
const writeRules = `mkdir -p /etc/systole; echo '${rules}' >${rulesFile}`;

export const lvs: Setup = {
  ...director(routed),
  name: 'lvs',
  kernels: { packages: ['ipvsadm'] },
  install: async (cluster, cleanUp) => {
    await startFarm(routed, cluster.lab.network, cleanUp);
    await cluster.onAll(writeRules);
  },
  configure: `systole --wait --force script run lvs rules=${rulesFile} sync_interface=eth0 ip=${serviceAddress}`,
  resource: 'balancer',
  brokenConfiguration: { begin: `echo typo >${rulesFile}`, end: writeRules },
};

const masqueraded: Farm = {
  servers: ['10.8.0.21', '10.8.0.22'],
  port: 8080,
  prepare: 'ip route replace default via 10.8.0.254',
};

/** The other variants let both directors have the address during a planned move, which the first rule does not allow. */
export const lvsPair: Setup = {
  ...director(masqueraded),
  name: 'lvs-pair',
  nodes: ['lb1', 'lb2'],
  kernels: { hasSecondNetwork: true, packages: ['ipvsadm'] },
  install: async (cluster, cleanUp) => {
    await startFarm(masqueraded, cluster.machines.secondNetwork, cleanUp);
    await publishKernelState(cluster, '/proc/net/ip_vs');
  },
  // The directors have a fencing delay instead of the README's arbiter.
  configure: (cluster) => followExample(cluster, 'lvs-pair', 'NAT'),
  resource: 'director',
  brokenConfiguration: { begin: 'sysctl -w net.ipv4.ip_forward=0', end: 'sysctl -p /etc/sysctl.d/director.conf' },
  standby: { isReady: `${kernelState} | grep Masq` },
};
