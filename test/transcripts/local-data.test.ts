/** Commands warn of the local data that a service would leave behind, and the status reports it afterwards. */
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

test('the status names the node on which a service has left its data', async () => {
  const cluster = new OperatedCluster();
  const script = 'property fencing-enabled=false\nprimitive wiki systemd:wiki\nlocation home wiki 100: n1';
  expect(await cluster.shell('--wait configure load update -', script)).toBeUndefined();
  expect(await cluster.tool(['attrd_updater', '-n', '#local-data-wiki', '-U', '1000'])).toBeUndefined();
  await cluster.shell('status');
  expect(cluster.output.out).not.toContain('local data');
  expect(await cluster.shell('--wait resource move wiki n2')).toBeUndefined();
  await cluster.shell('status');
  expect(cluster.output.out).toContain('wiki is running on n2 without the local data that it has left on n1');
});

test('resource start warns if the node with the data is in standby', async () => {
  const cluster = new OperatedCluster();
  const script = 'property fencing-enabled=false\nprimitive wiki systemd:wiki meta target-role=Stopped';
  expect(await cluster.shell('--wait configure load update -', script)).toBeUndefined();
  expect(await cluster.tool(['attrd_updater', '-n', '#local-data-wiki', '-U', '1000'])).toBeUndefined();
  expect(await cluster.shell('--dry-run resource start wiki')).toBeUndefined();
  expect(cluster.output.out + cluster.output.error).not.toContain('warning');
  expect(await cluster.shell('--wait node standby n1')).toBeUndefined();
  expect(await cluster.shell('resource start wiki')).toBeUndefined();
  expect(cluster.output.out + cluster.output.error).toMatch(
    /warning: after this, wiki would start on n\d without the local data that it has left on n1/u,
  );
});
