/** Sets up a service as the README of its example says. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../support/repository.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { sectionOf, stepsOf } from '../../netns/manual-steps.ts';

/**
 * Runs the steps of a section that are meant for the nodes. The machines already have their packages, only those with their own
 * kernel have udev, and the cluster already has its fence devices.
 */
export async function followExample(cluster: SystemdCluster, name: string, section: string): Promise<void> {
  const copy = join(cluster.machines.shared, 'examples', name);
  await cp(join(root, 'examples', name), copy, { recursive: true });
  const skipped = cluster.hasOwnKernels ? /^apt install .*$/gmu : /^(?:apt install|udevadm) .*$/gmu;
  const enter = `[ -d /root/${name} ] || cp -r ${copy} /root/
cd /root/${name}; sed -i '/^primitive power-/,/op monitor/d' *.crm`;
  for (const { places, script } of stepsOf(sectionOf(`examples/${name}/README.md`, section))) {
    const text = `${enter}\n${script.replaceAll(skipped, '')}`;
    const nodes = cluster.nodes.filter((node) => places.includes(node) || places.includes('every node'));
    await Promise.all(nodes.map((node) => cluster.sh(node, text)));
  }
}
