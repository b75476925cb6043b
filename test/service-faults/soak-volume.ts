/** The soak of a replicated volume. A power cut loses the page cache, and one interrupts the set-up. */
import process from 'node:process';
import { sleep, until } from '../lab/command.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import { Choices } from '../soak/random.ts';
import type { Scene } from './faults.ts';
import { serviceAddress } from './setup.ts';
import { kernelState } from './setups/kernel-state.ts';
import { addAsCommand, brokenLink, bulkWrite, dataDisk, failedDisk, volume } from './setups/volume.ts';
import { detachDisk, restoreOldSnapshot, restorePrimaryWhileOff } from './soak-volume-disks.ts';
import { cutBoth, cutPower, fencing, fromTable, type Kind, onStandby, type Soak, splitBrain } from './soak.ts';

/** Long enough for a guest kernel to boot and rejoin, and for the set-up to finish, on a busy host. */
const setupMs = 900_000;

const move = fromTable('move');

/** The command is repeated as an operator would if the machine that runs it lost power. Repeating it must be harmless. */
async function interruptSetup(cluster: SystemdCluster, choices: Choices): Promise<void> {
  const [victim, delayMs] = [choices.pick(cluster.nodes), choices.between(2000, 60_000)];
  await cluster.onAll('sync');
  const command = cluster.trySh('n1', addAsCommand);
  await cluster.sh('n1', `until blkid -p ${dataDisk}; do sleep 2; done`);
  await sleep(delayMs);
  process.stdout.write(`volume | set-up | ${victim} loses power ${delayMs} ms after the first disk was initialized\n`);
  await cluster.lab.power.turn('off', victim);
  await cluster.lab.power.turn('on', victim);
  await command;
  await until(
    'the service is added',
    async () => (await cluster.trySh('n1', addAsCommand)).code === 0,
    setupMs,
    20_000,
  );
}

/** Waits until DRBD's state on a node matches. */
const awaitState = ({ cluster }: Scene, node: string, pattern: string): Promise<string> =>
  cluster.sh(
    'client',
    `host=${cluster.lab.address(node)}; until ${kernelState} | grep -E '${pattern}'; do sleep 0.2; done`,
  );

/** Returns when the primary is writing alone, with a function that repairs the link. */
async function breakLink(scene: Scene): Promise<() => Promise<void>> {
  const repair = await scene.impose([scene.standby], brokenLink);
  await awaitState(scene, scene.standby, 'ro:Secondary/Unknown');
  await scene.serviceWorks();
  return repair;
}

async function interruptResync(scene: Scene, choices: Choices): Promise<void> {
  const victim = choices.pick([scene.active, scene.standby]);
  const repair = await breakLink(scene);
  await scene.cluster.sh('client', `host=${serviceAddress}\n${bulkWrite}`);
  await repair();
  const state = await awaitState(scene, scene.standby, 'cs:(SyncTarget|Connected)');
  scene.note(`the ${victim === scene.active ? 'source' : 'target'} lost power at ${/cs:\w+/u.exec(state)?.[0]}`);
  await cutPower({ ...scene, active: victim });
}

async function failDisk(scene: Scene): Promise<void> {
  const repair = await scene.impose([scene.active], failedDisk);
  await scene.reportsLostRedundancy();
  // The agent takes a secondary without a disk down. A primary must have handed over by then.
  await awaitState(scene, scene.standby, 'ro:Primary/Unknown');
  await scene.serviceWorks();
  await repair();
}

/** An operator forces the secondary, and overwrites the superblock. The move that follows shows that this was discarded. */
async function forceSplitBrain(scene: Scene): Promise<void> {
  const { cluster, standby, note } = scene;
  const repair = await breakLink(scene);
  const overwrite = 'dd if=/dev/urandom of=$(drbdadm sh-dev systole-wiki) bs=1M count=1 oflag=direct';
  await cluster.sh(standby, `until drbdadm primary --force systole-wiki && ${overwrite}; do sleep 1; done`);
  await repair();
  await awaitState(scene, standby, 'cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate');
  note(await cluster.sh(standby, "dmesg | grep -o 'Split-Brain detected.*' | tail -n 1"));
  await cluster.sh(standby, 'until systole resilience | grep ^Survives; do sleep 2; done');
  await move(scene);
}

/** The node reaches neither its peer, nor the arbiter, nor the BMCs. Its next boot reconnects it. */
async function isolate(scene: Scene): Promise<void> {
  await scene.cluster.lab.network.cut(scene.active);
  await fencing(scene);
}

async function moveWhileBusy(scene: Scene): Promise<void> {
  const user = `sh -c 'trap "" TERM; exec sleep 1000 <wiki.db'`;
  await scene.cluster.sh(scene.active, `systemd-run --working-directory=/var/lib/wiki ${user}`);
  await move(scene);
}

const killDaemon = ({ cluster, active }: Scene): Promise<unknown> =>
  cluster.sh(active, 'systemctl kill --kill-whom=main --signal=KILL systoled').then(() => cluster.hasJoined(active));

const kinds: readonly Kind[] = [
  { name: 'process killed', weight: 1, inject: fromTable('process killed') },
  { name: "primary's power cut", weight: 3, inject: cutPower },
  { name: "secondary's power cut", weight: 2, inject: onStandby(cutPower) },
  { name: 'both lose power, the primary first', weight: 1, inject: cutBoth },
  { name: 'both lose power, the secondary first', weight: 1, inject: onStandby(cutBoth) },
  { name: 'move', weight: 2, inject: move },
  { name: 'node standby', weight: 1, inject: fromTable('standby') },
  ...[
    { name: 'move with a busy mount', weight: 1, inject: moveWhileBusy },
    { name: "primary's daemon killed", weight: 1, inject: killDaemon },
    { name: 'replication link broken', weight: 2, inject: breakLink },
    {
      name: 'replication breaks, then a power cut',
      weight: 1,
      inject: fromTable('replication breaks, then a power cut'),
    },
    { name: 'nodes separated', weight: 1, inject: splitBrain },
    { name: 'primary isolated', weight: 1, inject: isolate },
    { name: "primary's disk fails", weight: 2, inject: failDisk },
    { name: "secondary's disk fails", weight: 2, inject: onStandby(failDisk) },
    { name: 'forced split brain', weight: 2, inject: forceSplitBrain },
    { name: 'power cut during a resynchronization', weight: 3, inject: interruptResync },
    { name: 'long absence', weight: 1, inject: fromTable('long absence of the replica') },
    {
      name: "secondary's disk restored from a recent snapshot",
      weight: 2,
      inject: fromTable("the standby's disk is restored from a snapshot, then a move"),
    },
    {
      name: "secondary's disk restored from an old snapshot",
      weight: 1,
      inject: (scene: Scene) => restoreOldSnapshot(scene, breakLink),
    },
    { name: "both lose power, and the primary's disk is restored", weight: 2, inject: restorePrimaryWhileOff },
    { name: 'secondary boots without its disk', weight: 1, inject: detachDisk },
  ].map((kind) => ({ ...kind, needsRedundancy: true as const })),
];

export const volumeSoak: Soak = {
  setup: (seed) => ({ ...volume, configure: (cluster) => interruptSetup(cluster, new Choices(seed)) }),
  kinds,
};

/** The same faults with fast failover. The grace period keeps the BMCs from fencing a node that has power before its lease expires. */
export const fastFailoverSoak: Soak = {
  setup: () => ({
    ...volume,
    name: 'fast-failover',
    configure: `systole configure property fencing-grace=50s\n${addAsCommand} --fast-failover 3s`,
  }),
  kinds,
};
