/** The `bundle` example. The client uses both replicas, and the faults hit the one that has the first address. */
import { join } from 'node:path';
import { mirrorImage, packDebianImage } from '../../lab/server-setup.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample, withPackagesOf } from './example.ts';

const rename = (from: string, to: string): string => `podman tag ${from} ${to}; podman untag ${to} ${from}`;

export const bundle: Setup = {
  name: 'bundle',
  nodes: ['n1', 'n2', 'n3'],
  machines: () => withPackagesOf('bundle'),
  needs: ['debootstrap', 'curl'],
  install: async ({ machines }) => {
    const archive = join(machines.lab.folder, 'debian.tar');
    await packDebianImage(archive);
    await mirrorImage(machines, 'library/debian:12-slim', archive);
  },
  leavesNodeOff: true,
  configure: (cluster) => followExample(cluster, 'bundle', 'Set up'),
  hasReplicas: true,
  resource: 'web',
  request: `curl -fsm 2 http://${serviceAddress}/ && curl -fsm 2 http://10.77.0.101/`,
  mainProcess: /^nginx: master process/u,
  worker: /^nginx: worker process/u,
  errors: { begin: 'chmod 0 /srv/www/index.html', end: 'chmod 644 /srv/www/index.html' },
  brokenConfiguration: {
    begin: rename('localhost/web', 'localhost/typo'),
    end: rename('localhost/typo', 'localhost/web'),
  },
  restart: 'podman ps --quiet | xargs -r podman restart',
  logFiles: '/var/log/web/*/error.log',
};
