/** The `virtual-machine` and `guest-node` examples. The service is a libvirt guest with nginx, and its process is QEMU. */
import { debianRoot } from '../../lab/debian-roots.ts';
import { guestAddress, guestBootMs, guestPackages, startGuest } from '../../lab/libvirt-guest.ts';
import { commonPackages } from '../../netns/example-cluster.ts';
import type { Setup } from '../setup.ts';
import { followExample, withPackagesOf } from './example.ts';

const inGuest = (command: string): string => `ssh -o ConnectTimeout=10 ${guestAddress} '${command}'`;

const definition = '/etc/libvirt/vm1.xml';

export const virtualMachine: Setup = {
  name: 'virtual-machine',
  machines: () => withPackagesOf('virtual-machine'),
  needs: ['debootstrap', 'curl', 'losetup'],
  install: async (cluster, cleanUp) => {
    cleanUp.use(await startGuest(cluster.machines, await debianRoot(commonPackages(), guestPackages)));
    await cluster.sh('n1', inGuest('echo shop >/var/www/html/index.html && sync'));
  },
  configure: (cluster) => followExample(cluster, 'virtual-machine', 'Set up'),
  address: guestAddress,
  resource: 'vm1',
  // The monitor of a frozen guest times out twice.
  check: { confirmationMs: 60_000 },
  request: `curl -fsm 3 http://${guestAddress}/`,
  mainProcess: /^\S*qemu-system-x86_64 -name guest=vm1\b/u,
  // The target of a live migration is paused until the source is.
  runsIf: { file: '/run/libvirt/qemu/vm1.xml', matches: /^<domstatus state='running'/mu },
  startMs: guestBootMs,
  brokenConfiguration: {
    begin: `sed -i 's/<vcpu/<typo/' ${definition}`,
    end: `sed -i 's/<typo/<vcpu/' ${definition}`,
  },
  restart: 'systemctl restart libvirtd',
  logFiles: '/var/log/libvirt/qemu/vm1*.log',
};

export const guestNode: Setup = {
  ...virtualMachine,
  name: 'guest-node',
  configure: async (cluster) => {
    await followExample(cluster, 'virtual-machine', 'Set up');
    await followExample(cluster, 'guest-node', 'Set up', 's/^cluster: web/cluster: lab/');
    await cluster.sh('n1', inGuest('sync'));
  },
};
