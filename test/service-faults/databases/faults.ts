/** The faults and the administration that every kind of database must survive. */
import { sleep } from '../../lab/command.ts';
import type { Choices } from '../../soak/random.ts';
import type { Scene } from '../faults.ts';
import type { Condition } from '../setup.ts';
import { cutBoth, cutPower, fencing, fromTable, type Kind, onStandby, splitBrain } from '../soak.ts';
import { deadlinesOf } from '../truth.ts';
import { holdsWithin } from '../wait.ts';
import type { Database } from './database.ts';
import {
  atNextBoot,
  coldStart,
  drainStandby,
  dropIncoming,
  expectWrites,
  firewall,
  losePrimary,
  predictsSurvival,
  settle,
  stallReplication,
  standbysOf,
  switchOver,
  testPrediction,
  turn,
  whileDead,
  worksWithin,
} from './steps.ts';

/** By then, a primary without quorum has stopped, even on a busy host. */
const demotionMs = 50_000;
/** A pair keeps its quorum, so its primary is not demoted. */
const slowFencingMs = 15_000;
/** By then, all nodes have booted and have had time to elect a primary. */
const coldStartMs = 70_000;

/** The primary keeps its clients. Fencing is slow, so a primary that loses quorum is demoted while commits wait. */
async function isolatePrimary(scene: Scene): Promise<void> {
  const { cluster, observer, setup, active } = scene;
  const { lab } = cluster;
  for (const node of cluster.nodes) await lab.network.block(node, 'boards');
  const peers = `{ ${standbysOf(scene)
    .map((node) => lab.address(node))
    .join()} }`;
  const endRush = await scene.impose(['client'], { begin: 'touch /run/rush', end: 'rm /run/rush' });
  await sleep(1500);
  const [server] = observer.processes(active, setup.mainProcess);
  await cluster.sh(
    active,
    `nft 'add table ip fault; add chain ip fault out { type filter hook output priority 0; }; add rule ip fault out ip daddr ${peers} drop
add chain ip fault in { type filter hook input priority 0; }; add rule ip fault in ip saddr ${peers} drop'`,
  );
  await endRush();
  const hasStopped = (): boolean => observer.processes(active, setup.mainProcess)[0] !== server;
  if (await holdsWithin(cluster.nodes.length > 2 ? demotionMs : slowFencingMs, hasStopped))
    scene.note('it was demoted');
  // A standby must not receive the waiting commits after all.
  await lab.power.turn('off', active);
  await lab.network.unblock();
  await expectWrites(scene, 'after the primary was isolated');
  await lab.power.turn('on', active);
}

async function freezeMachine(scene: Scene): Promise<void> {
  await scene.cluster.sh(scene.active, 'kill -STOP -1');
  await fencing(scene);
}

/** The second cut hits the new primary as soon as it serves, before the first has returned. */
async function cutConsecutively(scene: Scene): Promise<void> {
  await whileDead(scene, [scene.active], async () => {
    await expectWrites(scene, 'after the first power cut');
    const successor = scene.observer.copies()[0]?.node ?? scene.standby;
    for (const state of ['off', 'on'] as const) await turn(scene, state, [successor]);
  });
}

async function coldStartWithoutStandby(scene: Scene): Promise<void> {
  const others = scene.cluster.nodes.filter((node) => node !== scene.standby);
  await turn(scene, 'off', scene.cluster.nodes);
  await whileDead(scene, [scene.standby], async () => {
    await turn(scene, 'on', others);
    await expectWrites(scene, `without the standby ${scene.standby}`);
  });
}

/** The cluster may wait for an operator. If it promotes a standby by itself, that one must have every write. */
async function coldStartWithEmptyPrimary(scene: Scene, database: Database): Promise<void> {
  const { cluster, active, standby } = scene;
  await cluster.sh(active, loseData(database));
  // One standby has received more than the other, but has applied less.
  await cluster.sh(standby, database.delayApplying);
  await sleep(2000);
  const others = standbysOf(scene).filter((node) => node !== standby);
  await stallReplication(scene, replicationPort(database), others);
  await sleep(2000);
  await coldStart(scene);
  if (await worksWithin(scene, coldStartMs)) return;
  scene.note(`the operator has promoted ${standby}`);
  scene.acceptLoss();
  await database.forcePromotion(scene);
}

async function rejoinStandby(
  { cluster, setup, active, standby, falseClaim }: Scene,
  database: Database,
): Promise<void> {
  await cluster.sh(active, `systole --force service rejoin ${setup.resource} ${standby}`);
  // PostgreSQL deletes data that the primary is proven to have.
  if (database.kind === 'postgresql') return;
  const showsOldData = async (): Promise<boolean> => /kept[-/]/u.test(await cluster.sh(active, 'systole status'));
  if (!(await holdsWithin(coldStartMs, showsOldData, 2000))) falseClaim(`${standby} has not kept its old data`);
}

async function cutWhileCatchingUp(scene: Scene, choices: Choices, database: Database): Promise<void> {
  const { cluster, observer, setup, standby } = scene;
  await drainStandby(scene, settle);
  await holdsWithin(coldStartMs, () => observer.processes(standby, setup.mainProcess).length > 0);
  await sleep(choices.between(500, 4000));
  // The server may not accept connections yet.
  await cluster.trySh(standby, database.delayApplying);
  await sleep(choices.between(500, 8000));
  await testPrediction(scene);
}

/** Gives the cluster until its deadline to withdraw its prediction. */
async function testPredictionAfterNotice(scene: Scene): Promise<void> {
  await holdsWithin(deadlinesOf(scene.setup).redundancyMs, async () => !(await predictsSurvival(scene)), 2000);
  await testPrediction(scene);
}

/** The other nodes' names are only in DNS, and the name server does not respond. */
async function withSilentDns(scene: Scene, meanwhile: () => Promise<unknown>): Promise<void> {
  const { cluster, impose } = scene;
  await impose(['client'], {
    begin:
      "nft 'add table ip dns; add chain ip dns in { type filter hook input priority 0; }; add rule ip dns in th dport 53 drop'",
    end: 'nft delete table ip dns',
  });
  await impose(cluster.nodes, {
    begin: `cp /etc/hosts /etc/hosts.all; grep -w -e localhost -e $(uname -n) /etc/hosts.all >/etc/hosts
rm -f /etc/resolv.conf; echo nameserver 10.77.0.250 >/etc/resolv.conf`,
    end: 'cp /etc/hosts.all /etc/hosts; : >/etc/resolv.conf',
  });
  await settle();
  await meanwhile();
}

const empty = (directory: string): string => `find ${directory} -mindepth 1 -delete`;

const loseData = (database: Database): string => atNextBoot(empty(database.serverDirectory ?? database.dataDirectory));

const replicationPort = (database: Database): number => database.replicationPort ?? database.port;

export const stalled = (database: Database): Condition => firewall(`tcp sport ${replicationPort(database)}`);

async function restoreSnapshot(scene: Scene, database: Database): Promise<void> {
  const { dataDirectory } = database;
  const snapshot = `fsfreeze -f ${dataDirectory}; trap 'fsfreeze -u ${dataDirectory}' EXIT; cp -a ${dataDirectory} /older`;
  await scene.cluster.sh(scene.active, snapshot);
  await sleep(5000);
  await scene.cluster.sh(
    scene.active,
    atNextBoot(`${empty(dataDirectory)}; cp -a /older/. ${dataDirectory}; rm -r /older`),
  );
  await cutPower(scene);
}

/** Each of these begins when all standbys are ready. */
const fromRedundancy = (database: Database): readonly Omit<Kind, 'weight'>[] => [
  { name: 'isolated primary', inject: isolatePrimary },
  { name: 'switchover', lostWritesMax: 0, inject: switchOver },
  { name: 'rejoin of a standby', lostWritesMax: 0, inject: (scene) => rejoinStandby(scene, database) },
  { name: 'dead primary', inject: testPrediction },
  {
    name: 'dead standby',
    lostWritesMax: 0,
    startsMax: 0,
    inject: (scene) =>
      whileDead(scene, [scene.standby], () => settle().then(() => expectWrites(scene, 'without a standby'))),
  },
  { name: 'standby killed', lostWritesMax: 0, startsMax: 0, inject: onStandby(fromTable('process killed')) },
  { name: 'standby frozen', lostWritesMax: 0, startsMax: 0, inject: onStandby(fromTable('frozen')) },
  { name: "primary's machine frozen", inject: freezeMachine },
  { name: 'split brain', inject: splitBrain },
  { name: 'consecutive power cuts', inject: cutConsecutively },
  { name: 'cold start', inject: coldStart },
  { name: 'cold start with a dead standby', nodesMin: 3, inject: coldStartWithoutStandby },
  { name: 'cold start with an emptied primary', inject: (scene) => coldStartWithEmptyPrimary(scene, database) },
  {
    name: 'dead primary while a standby catches up',
    inject: (scene, choices) => cutWhileCatchingUp(scene, choices, database),
  },
  {
    name: 'dead primary just after replication has stalled',
    inject: async (scene, choices) => {
      await stallReplication(scene, replicationPort(database));
      await sleep(choices.between(1000, 20_000));
      await losePrimary(scene);
    },
  },
  {
    name: 'dead primary long after replication has stalled',
    inject: (scene) => stallReplication(scene, replicationPort(database)).then(() => testPredictionAfterNotice(scene)),
  },
  {
    name: 'dead primary while the standbys have a firewall',
    inject: async (scene) => {
      for (const node of standbysOf(scene)) await dropIncoming(scene, node, `tcp dport ${database.port}`);
      await testPredictionAfterNotice(scene);
    },
  },
  { name: 'dead primary while DNS is silent', inject: (scene) => withSilentDns(scene, () => testPrediction(scene)) },
  {
    name: 'broken configuration on the standbys, then a move',
    lostWritesMax: 0,
    inject: fromTable('broken configuration on the target, then a move'),
  },
  {
    name: 'standby with an empty data directory',
    lostWritesMax: 0,
    startsMax: 0,
    inject: onStandby((scene) => scene.cluster.sh(scene.active, loseData(database)).then(() => cutPower(scene))),
  },
  {
    name: "snapshot of a standby's disk restored",
    lostWritesMax: 0,
    inject: onStandby((scene) => restoreSnapshot(scene, database)),
  },
  { name: "snapshot of the primary's disk restored", inject: (scene) => restoreSnapshot(scene, database) },
  {
    name: 'logs purged while a standby is drained',
    lostWritesMax: 0,
    startsMax: 0,
    inject: (scene) =>
      drainStandby(scene, async () => {
        await expectWrites(scene, 'while a standby is drained');
        await scene.cluster.sh('client', `host=${scene.cluster.lab.address(scene.active)}\n${database.bulkWrite}`);
        await scene.cluster.sh(scene.active, database.purgeLogs);
      }),
  },
  {
    name: 'dump restored, then a switchover',
    lostWritesMax: 0,
    inject: (scene) => scene.cluster.sh(scene.active, database.dumpAndRestore).then(() => switchOver(scene)),
  },
  {
    name: 'data rewritten, then a switchover',
    lostWritesMax: 0,
    inject: (scene) => scene.cluster.sh(scene.active, database.rewrite).then(() => switchOver(scene)),
  },
  {
    name: 'switchover to a standby with a backlog',
    lostWritesMax: 0,
    // The primary serves until the target has caught up.
    outageMsMax: 12_000,
    inject: (scene) =>
      scene.cluster
        .sh(scene.standby, database.delayApplying)
        .then(() => sleep(2000))
        .then(() => switchOver(scene)),
  },
];

/** In a soak, these may also follow another fault before its redundancy is back. */
const atAnyTime: readonly Kind[] = [
  { name: 'primary killed', weight: 3, inject: fromTable('process killed') },
  { name: 'primary frozen', weight: 2, inject: fromTable('frozen') },
  { name: "primary's power cut", weight: 3, inject: cutPower },
  { name: "standby's power cut", weight: 2, inject: onStandby(cutPower) },
  { name: 'two power cuts, the primary first', weight: 2, inject: cutBoth },
  { name: 'two power cuts, a standby first', weight: 2, inject: onStandby(cutBoth) },
  { name: 'move', weight: 3, inject: fromTable('move') },
  { name: 'primary drained', weight: 2, inject: fromTable('standby') },
];

export const commonFaults = (database: Database): readonly Kind[] => [
  ...fromRedundancy(database).map((kind): Kind => ({ ...kind, weight: 1, needsRedundancy: true })),
  ...atAnyTime,
];
