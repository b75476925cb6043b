/** Every command that takes a node out of service warns of the data that its services would leave behind. */
import { expect, test } from 'vitest';
import { formatReadiness, readinessAttribute } from '../../packages/status/src/resilience/readiness.ts';
import { OperatedCluster } from './operated-cluster.ts';

test.for(['node standby n1', 'node reboot'])('%s warns of local data', async (command) => {
  const cluster = new OperatedCluster();
  const script = 'property fencing-enabled=false\nprimitive wiki systemd:wiki\nlocation home wiki 100: n1';
  expect(await cluster.shell('--wait configure load update -', script)).toBeUndefined();
  const readiness = formatReadiness({
    data: [{ resource: 'wiki', directories: [{ path: '/var/lib/wiki', storage: 'local', isInUse: true }] }],
  });
  expect(await cluster.tool(['attrd_updater', '-n', readinessAttribute, '-U', readiness ?? ''])).toBeUndefined();
  cluster.nodes.run(1000);
  expect(await cluster.shell(`--dry-run ${command}`)).toBeUndefined();
  expect(cluster.output.out + cluster.output.error).toMatch(
    /warning: after this, wiki would run on n\d without the data in \/var\/lib\/wiki on n1/u,
  );
});
