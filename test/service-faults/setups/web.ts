/** The `web` example. */
import type { Setup } from '../setup.ts';
import { followExample } from './example.ts';
import { webServer } from './web-server.ts';

export const web: Setup = {
  ...webServer,
  name: 'web',
  check: { intervalMs: 5000 },
  nodes: ['n1', 'n2', 'n3'],
  install: () => Promise.resolve(),
  configure: (cluster) => followExample(cluster, 'web', 'Set up'),
};
