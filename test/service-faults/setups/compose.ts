/** `service add --compose` with Debian's Docker, and a project whose services have `restart: always` and are running everywhere. */
import { join } from 'node:path';
import { packImage } from '../../lab/podman.ts';
import { serviceAddress, type Setup } from '../setup.ts';

/** The machines' files are on an overlay, and their kernel's firewall and bridge modules are the host's. */
const dockerSettings = {
  'storage-driver': 'vfs',
  bridge: 'none',
  iptables: false,
  'default-ulimits': { nofile: { Name: 'nofile', Soft: 4096, Hard: 4096 } },
};

const project = `
services:
  web:
    image: shop
    command: httpd -f -p 8080 -h /www
    init: true
    network_mode: host
    restart: always
    volumes: [./www:/www]
  migration:
    image: shop
    command: 'true'
    network_mode: host
`;

const file = '/srv/shop/docker-compose.yml';

export const compose: Setup = {
  name: 'compose',
  needs: ['/usr/sbin/dockerd', '/usr/bin/docker-compose', '/bin/busybox', 'curl'],
  install: async (cluster) => {
    const image = join(cluster.machines.shared, 'image');
    await packImage(image, {});
    await cluster.onAll(`rm -rf /usr/local/bin/docker /etc/init.d/docker /var/lib/docker
mkdir -p /etc/docker /srv/shop/www; echo '${JSON.stringify(dockerSettings)}' >/etc/docker/daemon.json
echo shop >/srv/shop/www/index.html; cat >${file} <<'END'${project}END
systemctl daemon-reload; systemctl enable --now docker; docker import ${image}.tar shop
cd /srv/shop; docker-compose up --detach`);
  },
  configure: `systole service add stack --compose /srv/shop --ip ${serviceAddress} --check http://localhost:8080/ --no-data`,
  resource: 'stack',
  check: { intervalMs: 5000 },
  request: `curl -fsm 2 http://${serviceAddress}:8080/`,
  mainProcess: /^httpd -f/u,
  errors: { begin: 'mv /srv/shop/www/index.html /srv/shop/', end: 'mv /srv/shop/index.html /srv/shop/www/' },
  brokenConfiguration: { begin: `echo typo >>${file}`, end: `sed -i '$d' ${file}` },
  restart: 'cd /srv/shop && docker-compose up --detach --force-recreate',
};
