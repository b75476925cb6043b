/** The `container` example on Debian 13. Its image has the host's Redis. */
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { debian13Root } from '../../lab/debian-13.ts';
import { packImage } from '../../lab/podman.ts';
import { attachSharedDisk, mirrorImage } from '../../lab/server-setup.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample } from './example.ts';

const redis = `REDISCLI_AUTH=secret timeout 3 redis-cli -e -h ${serviceAddress}`;
const edit = (script: string): string =>
  `sed -i '/^Exec=/${script}' /etc/containers/systemd/store.container; systemctl daemon-reload`;
const requireReplicas = (count: number): string =>
  `timeout 10 podman exec store redis-cli CONFIG SET min-replicas-to-write ${count} || :`;

export const container: Setup = {
  name: 'container',
  machines: async () => ({ base: await debian13Root(), usesApt: true }),
  needs: ['debootstrap', '/usr/bin/redis-server', '/usr/bin/redis-cli', '/bin/busybox', 'losetup'],
  install: async ({ machines }, cleanUp) => {
    const [image, disk] = [join(machines.lab.folder, 'redis'), join(machines.shared, 'disk')];
    await packImage(image, { programs: ['/usr/bin/redis-server', '/usr/bin/redis-cli'] });
    await mirrorImage(machines, 'library/redis:7', `${image}.tar`);
    await run(['truncate', '-s', '250M', disk]);
    cleanUp.use(await attachSharedDisk(machines, disk, '/dev/disk/by-id/shared'));
  },
  configure: (cluster) => followExample(cluster, 'container', 'Set up'),
  resource: 'store',
  request: `${redis} SADD orders $n`,
  readBack: `${redis} SMEMBERS orders`,
  mainProcess: /^\S*redis-server /u,
  // Redis refuses writes while it has too few replicas.
  errors: {
    begin: `${edit('s/$/ --min-replicas-to-write 1/')}; ${requireReplicas(1)}`,
    end: `${edit('s/ --min-replicas-to-write 1//')}; ${requireReplicas(0)}`,
  },
  brokenConfiguration: { begin: edit('s/$/ --typo/'), end: edit('s/ --typo//') },
  restart: 'systemctl restart store',
  dataDirectory: '/srv/store',
};
