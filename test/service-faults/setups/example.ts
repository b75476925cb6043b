/** Sets up a service as the README of its example says. */
import { root } from '../../support/repository.ts';
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';
import { sectionOf, stepsOf } from '../../netns/manual-steps.ts';

/**
 * Runs the steps of a section that are meant for the nodes. The machines have the host's packages and no udev, and the
 * cluster already has its fence devices.
 */
export async function followExample(cluster: SystemdCluster, name: string, section: string): Promise<void> {
  const enter = `[ -d /root/${name} ] || cp -r ${root}/examples/${name} /root/
cd /root/${name}; sed -i '/^primitive power-/,/op monitor/d' *.crm`;
  for (const { places, script } of stepsOf(sectionOf(`examples/${name}/README.md`, section))) {
    const text = `${enter}\n${script.replaceAll(/^(?:apt install|udevadm) .*$/gmu, '')}`;
    const nodes = cluster.nodes.filter((node) => places.includes(node) || places.includes('every node'));
    await Promise.all(nodes.map((node) => cluster.sh(node, text)));
  }
}
