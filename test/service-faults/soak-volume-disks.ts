/** Faults of the volume soak in which a hypervisor restores or detaches a node's disk. */
import { rename } from 'node:fs/promises';
import { run, until } from '../lab/command.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import type { Choices } from '../soak/random.ts';
import type { Scene } from './faults.ts';
import { pausedDisk } from './setups/volume.ts';
import { cutPower, fromTable } from './soak.ts';

/** Long enough for a guest kernel to boot, and for a full resynchronization, on a busy host. */
const repairMs = 900_000;

/** The file on the host. A running machine keeps the file that it has opened, so a replacement takes effect at the next boot. */
function diskOf({ cluster }: Scene, node: string): string {
  const machine = cluster.lab.machine(node);
  if (!(machine instanceof KernelMachine) || machine.disk === undefined)
    throw new Error(`${node} has no disk of its own`);
  return machine.disk;
}

/** Returns a function that restores the snapshot for the next boot. */
async function takeSnapshot(scene: Scene, node: string): Promise<() => Promise<void>> {
  const disk = diskOf(scene, node);
  const resume = await scene.impose([node], pausedDisk);
  await run(['cp', '--sparse=always', disk, `${disk}.snapshot`]);
  await resume();
  return () => rename(`${disk}.snapshot`, disk);
}

async function awaitWrites({ observer }: Scene, count: number): Promise<void> {
  const enough = observer.acknowledged().length + count;
  await until(`${count} writes are acknowledged`, () => observer.acknowledged().length >= enough, repairMs, 100);
}

const statusOf = async ({ cluster, active }: Scene, command: string): Promise<string> =>
  (await cluster.trySh(active, `systole ${command}`)).stdout;

const awaitRedundancy = (scene: Scene): Promise<unknown> =>
  until('both copies count', async () => /^Survives/mu.test(await statusOf(scene, 'resilience')), repairMs, 3000);

const rebootStandby = (scene: Scene): Promise<void> => cutPower({ ...scene, active: scene.standby });

/** After two reconnections, DRBD no longer knows the snapshot's generation. The move shows whether the copy has been repaired. */
export async function restoreOldSnapshot(
  scene: Scene,
  breakLink: (scene: Scene) => Promise<() => Promise<void>>,
): Promise<void> {
  const restore = await takeSnapshot(scene, scene.standby);
  for (let round = 0; round < 2; round += 1) {
    const repair = await breakLink(scene);
    await repair();
    await awaitRedundancy(scene);
  }
  await restore();
  await Promise.all([rebootStandby(scene), scene.reportsLostRedundancy()]);
  await awaitRedundancy(scene);
  await fromTable('move')(scene);
}

/** Both nodes lose power together, so only the standby has the writes since the snapshot. */
export async function restorePrimaryWhileOff(scene: Scene, choices: Choices): Promise<void> {
  const { power } = scene.cluster.lab;
  const nodes = [scene.active, scene.standby];
  const restore = await takeSnapshot(scene, scene.active);
  const count = choices.between(40, 120);
  await awaitWrites(scene, count);
  scene.note(`the snapshot lacks ${count} writes`);
  await restore();
  await Promise.all(nodes.map((node) => power.turn('off', node)));
  await Promise.all(nodes.map((node) => power.turn('on', node)));
}

/** The standby boots with an empty disk in place of its own, which it must leave alone, and then with its own again. */
export async function detachDisk(scene: Scene): Promise<void> {
  const disk = diskOf(scene, scene.standby);
  await rename(disk, `${disk}.detached`);
  await run(['truncate', '--reference', `${disk}.detached`, disk]);
  await rebootStandby(scene);
  const isReported = async (): Promise<boolean> => (await statusOf(scene, 'status')).includes('no disk has the copy');
  await until('the missing disk is reported', isReported, repairMs, 3000);
  await scene.reportsLostRedundancy();
  await run(['sh', '-c', 'cmp --bytes "$(wc -c <"$0")" "$0" /dev/zero', disk]);
  await rename(`${disk}.detached`, disk);
  await rebootStandby(scene);
}
