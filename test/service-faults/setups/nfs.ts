/** The `nfs` example with nfs-ganesha. */
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { attachSharedDisk } from './shared-disk.ts';

const url = (name: string): string => `"nfs://${serviceAddress}/data/${name}?version=4&uid=0&gid=0"`;
const config = '/etc/ganesha/ganesha.conf';
const reload = 'pkill -HUP -x ganesha.nfsd || :';

export const nfs: Setup = {
  name: 'nfs',
  needs: ['/usr/bin/ganesha.nfsd', 'nfs-cp', '/usr/lib/ocf/resource.d/heartbeat/Filesystem', 'losetup'],
  install: async (cluster, cleanUp) => {
    await attachSharedDisk(cluster, cleanUp, 'export');
    await cluster.onAll('rm -f /etc/init.d/nfs-ganesha');
  },
  configure: async (cluster) => {
    await followExample(cluster, 'nfs', 'Prepare the disk');
    await followExample(cluster, 'nfs', 'Set up nfs-ganesha');
  },
  resource: 'nfs',
  check: { intervalMs: 5000, confirmationMs: 10_000 },
  request: `echo $n >/run/order && timeout 5 nfs-cp /run/order ${url('$n')}`,
  readBack: `timeout 20 nfs-ls ${url('')} >/run/orders && awk '$5 > 0 { print $NF }' /run/orders`,
  mainProcess: /^(?:\/usr\/bin\/)?ganesha\.nfsd /u,
  errors: {
    begin: `sed -i 's/Access_Type = RW/Access_Type = None/' ${config}; ${reload}`,
    end: `sed -i 's/Access_Type = None/Access_Type = RW/' ${config}; ${reload}`,
  },
  brokenConfiguration: { begin: `echo 'typo {' >>${config}`, end: `sed -i '$d' ${config}` },
  restart: 'systemctl try-restart nfs-ganesha || :',
  dataDirectory: '/srv/export',
};
