/** The `bgp` example with one holder. The client is also the router. With anycast, every node is meant to have the address. */
import { root } from '../../support/repository.ts';
import type { Setup } from '../setup.ts';
import { hotStandby } from './application.ts';
import { followExample } from './example.ts';

const address = '192.0.2.100';

export const bgp: Setup = {
  ...hotStandby,
  name: 'bgp',
  needs: [...hotStandby.needs, '/usr/sbin/bird'],
  install: async (cluster, cleanUp) => {
    await hotStandby.install(cluster, cleanUp);
    await cluster.onAll('rm -f /etc/init.d/bird; systemctl enable bird');
    await cluster.sh(
      'client',
      `mkdir -p /run/bird; bird -c ${root}/examples/bgp/router.conf </dev/null >/dev/null 2>&1`,
    );
  },
  form: (cluster, profile) => cluster.form(profile),
  leavesNodeOff: true,
  configure: async (cluster) => {
    await followExample(cluster, 'bgp', 'Set up');
    await followExample(cluster, 'bgp', 'One holder');
  },
  address,
  resource: 'address',
  request: `curl -fsm 2 http://${address}:8080/`,
};
