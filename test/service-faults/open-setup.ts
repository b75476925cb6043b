/** Builds the cluster on which a set-up runs. */
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import type { Setup } from './setup.ts';

async function formWithFencing(cluster: SystemdCluster, profile: string | undefined): Promise<void> {
  await cluster.form(profile);
  await cluster.enableFencing();
}

/** The machines are added to `stack`. `profile` is the cluster's timing profile. */
export async function openSetup(
  setup: Setup,
  debianPackage: string,
  stack: AsyncDisposableStack,
  profile?: string,
): Promise<SystemdCluster> {
  const cleanUp = stack.use(new AsyncDisposableStack());
  const cluster = stack.use(await SystemdCluster.open(debianPackage, setup.nodes, await setup.machines?.()));
  await setup.install(cluster, cleanUp);
  await (setup.form ?? formWithFencing)(cluster, profile);
  await cluster.configure('rsc_defaults resource-stickiness=100');
  await (typeof setup.configure === 'string' ? cluster.sh('n1', setup.configure) : setup.configure(cluster));
  return cluster;
}
