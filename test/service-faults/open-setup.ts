/** Builds the cluster on which a set-up runs. */
import { debianRoot } from '../lab/debian-roots.ts';
import { labPackages } from '../lab/installed-kernel-machines.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { commonPackages } from '../netns/example-cluster.ts';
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
  const cluster = stack.use(await openMachines(setup, debianPackage));
  await setup.install(cluster, cleanUp);
  await (setup.form ?? formWithFencing)(cluster, profile);
  await cluster.configure('rsc_defaults resource-stickiness=100');
  await (typeof setup.configure === 'string' ? cluster.sh('n1', setup.configure) : setup.configure(cluster));
  // A guest kernel would flush the set-up to disk within half a minute. A power cut must not come earlier.
  if (cluster.hasOwnKernels) await cluster.onAll('sync');
  return cluster;
}

async function openMachines({ nodes, machines, kernels }: Setup, debianPackage: string): Promise<SystemdCluster> {
  if (kernels === undefined) return SystemdCluster.open(debianPackage, nodes, await machines?.());
  const base = await debianRoot(commonPackages(), labPackages, kernels.packages);
  return SystemdCluster.openWithKernels(debianPackage, base, kernels, nodes);
}
