/** The `remote-node` example. The web server prefers the remote node, so it fails back when a move is cleared. */
import { shareSshKey } from '../../lab/server-setup.ts';
import type { Setup } from '../setup.ts';
import { followExample, withPackagesOf } from './example.ts';
import { webServer } from './web-server.ts';

const members = ['n1', 'n2', 'n3'];

export const remoteNode: Setup = {
  ...webServer,
  name: 'remote-node',
  nodes: [...members, 'r1'],
  machines: () => withPackagesOf('remote-node'),
  needs: ['debootstrap', 'curl'],
  install: async ({ machines }) => void (await shareSshKey(machines)),
  form: async (cluster, profile) => {
    await cluster.form(profile, { name: 'web', members });
    await cluster.enableFencing();
  },
  configure: (cluster) => followExample(cluster, 'remote-node', 'Set up'),
};
