/** Runs an arbiter for a lab's cluster on a machine of its own. */
import { join } from 'node:path';
import { root } from '../support/repository.ts';
import type { Lab } from './cluster.ts';
import { run } from './command.ts';
import type { Machine } from './namespaces.ts';

const program = join(root, 'node_modules', '.bin', 'systole-arbiter');

/** The caller must power off the machine. */
export async function startArbiter(lab: Lab, machine: Machine, address: string): Promise<void> {
  await machine.boot();
  await lab.network.connect(machine, `${address}/24`);
  const key = await lab.file(
    'arbiter.key',
    await run([program, 'derive', '--cluster', 'lab', '--key', join(lab.folder, 'key')]),
  );
  await run(['chmod', '600', key]);
  const settings = { state: join(lab.folder, 'arbiter'), address, clusters: [{ name: 'lab', key }] };
  machine.start([program, '--config', await lab.file('arbiter.yaml', JSON.stringify(settings))], () => undefined);
}
