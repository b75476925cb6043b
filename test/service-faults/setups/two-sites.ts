/** The `two-sites` example. The faults hit the site that has the ticket, and the other site must not start a second copy. */
import { shareSshKey } from '../../lab/server-setup.ts';
import { serviceAddress, type Setup } from '../setup.ts';
import { followExample, withPackagesOf } from './example.ts';
import { webServer } from './web-server.ts';

const north = ['n1', 'n2'];
const south = ['s1', 's2'];
/** The lab has one network. */
const labAddresses = String.raw`s/192\.0\.2\.\|198\.51\.100\.\|203\.0\.113\./10.77.0./g`;

export const twoSites: Setup = {
  ...webServer,
  name: 'two-sites',
  nodes: [...north, ...south, 'a1'],
  machines: () => withPackagesOf('two-sites'),
  needs: ['debootstrap', 'curl'],
  install: async (cluster) => {
    await shareSshKey(cluster.machines);
    // The arbiter has the same packages as the nodes, and receives the same faults.
    await cluster.sh('a1', 'systemctl mask --now nginx; touch /var/www/html/index.html');
  },
  form: async (cluster, profile) => {
    await cluster.form(profile, { name: 'north', members: north });
    await cluster.form(profile, { name: 'south', members: south, options: '--multicast 239.255.77.2' });
    await cluster.enableFencing(north);
    await cluster.enableFencing(south);
  },
  configure: (cluster) => followExample(cluster, 'two-sites', 'Set up', labAddresses),
  request: `curl -fsm 2 http://${serviceAddress}/ || curl -fsm 1 http://10.77.0.101/`,
};
