/** Sets up a service as the README of its example says. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { read, root } from '../../support/repository.ts';
import { debianRoot } from '../../lab/debian-roots.ts';
import type { InstallOptions } from '../../lab/installed-machines.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { commonPackages, packagesIn } from '../../netns/example-cluster.ts';
import { sectionOf, stepsOf } from '../../netns/manual-steps.ts';

/** Machines with a minimal Debian 12 and the packages that the example's README installs. */
export const withPackagesOf = async (name: string): Promise<InstallOptions> => ({
  base: await debianRoot(commonPackages(), packagesIn(read(`examples/${name}/README.md`))),
  usesApt: true,
  startsEnabledUnits: true,
});

/**
 * Runs the steps of a section that are meant for the nodes. The machines already have their packages, only those with their own
 * kernel have udev, and the cluster already has its fence devices. `edit` is a sed script that puts the lab's addresses into the files.
 */
export async function followExample(cluster: SystemdCluster, name: string, section: string, edit = ''): Promise<void> {
  const copy = join(cluster.machines.shared, 'examples', name);
  await cp(join(root, 'examples', name), copy, { recursive: true });
  const skipped = cluster.hasOwnKernels ? /^apt install .*$/gmu : /^(?:apt install|udevadm) .*$/gmu;
  const enter = `[ -d /root/${name} ] || cp -r ${copy} /root/
cd /root/${name}; sed -i '/^primitive power-/,/op monitor/d' *.crm; find . -type f -exec sed -i '${edit}' {} +`;
  for (const { places, script } of stepsOf(sectionOf(`examples/${name}/README.md`, section))) {
    const text = `${enter}\n${script.replaceAll(skipped, '')}`;
    const nodes = cluster.nodes.filter((node) => places.includes(node) || places.includes('every node'));
    await Promise.all(nodes.map((node) => cluster.sh(node, text)));
  }
}
