/** The `nfs` example with the kernel's server. */
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';

const url = (name: string): string => `"nfs://${serviceAddress}/orders/${name}?version=4&uid=0&gid=0"`;
const typo = '/etc/nfs.conf.d/typo.conf';

export const kernelNfs: Setup = {
  name: 'nfs-kernel',
  variantOf: 'nfs',
  kernels: { disk: 'shared', packages: ['nfs-kernel-server', 'psmisc'] },
  needs: ['nfs-cp'],
  install: () => Promise.resolve(),
  configure: async (cluster) => {
    await followExample(cluster, 'nfs', 'Prepare the disk');
    await followExample(cluster, 'nfs', "Set up the kernel's server");
    await cluster.onAll('[ ! -d /srv/export/data ] || mkdir /srv/export/data/orders');
  },
  resource: 'nfs',
  check: { intervalMs: 20_000, confirmationMs: 10_000 },
  request: `echo $n >/run/order && timeout 5 nfs-cp /run/order ${url('$n')}`,
  readBack: `timeout 60 nfs-ls ${url('')} >/run/orders && awk '$5 > 0 { print $NF }' /run/orders`,
  mainProcess: /^\[nfsd\]$/u,
  inKernel: {
    crash: 'echo 0 >/proc/fs/nfsd/threads',
    // With an empty export cache, the kernel's threads wait for rpc.mountd.
    hang: { begin: 'pkill -STOP -x rpc.mountd; exportfs -f', end: 'pkill -CONT -x rpc.mountd || :' },
  },
  // A configuration management tool keeps resetting the exports to /etc/exports, which lacks the cluster's.
  errors: {
    begin: `systemd-run --collect --unit=reset sh -c 'while :; do [ ! -s /var/lib/nfs/etab ] || exportfs -ra; sleep 2; done'`,
    end: 'systemctl stop reset',
  },
  brokenConfiguration: { begin: `printf '[nfsd]\\nport=typo\\n' >${typo}`, end: `rm ${typo}` },
  restart: 'systemctl restart nfs-server',
  dataDirectory: '/srv/export',
};
