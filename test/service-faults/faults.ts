/** The rows of the service fault table, in the order in which they run on one cluster. */
import { run, sleep, until } from '../lab/command.ts';
import { KernelMachine } from '../lab/kernel-machine.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';
import type { Expectation } from './judge.ts';
import type { Observer } from './observer.ts';
import { type Condition, type Replication, serviceAddress, type Setup } from './setup.ts';
import { deadlinesOf } from './truth.ts';

export interface Scene {
  readonly cluster: SystemdCluster;
  readonly setup: Setup;
  readonly observer: Observer;
  /** The node that was serving when the fault began, and another member, preferably one without a replica. */
  readonly active: string;
  readonly standby: string;
  /** Begins a condition, and returns a function that ends it. Otherwise it ends after the verdict. */
  readonly impose: (nodes: readonly string[], condition: Condition) => Promise<() => Promise<void>>;
  /** Records something that the cluster claims although it is false. */
  readonly falseClaim: (text: string) => void;
  /** Records that the operator has accepted the loss of recent writes, by forcing a promotion. */
  readonly acceptLoss: () => void;
  /** Records a detail of this run of the fault. */
  readonly note: (text: string) => void;
  /** Waits until the client's requests succeed steadily, or until they count as waiting for an operator. */
  readonly serviceWorks: () => Promise<boolean>;
  /** Waits until the cluster stops claiming to be healthy or to survive a failure. A timeout is a false claim. */
  readonly reportsLostRedundancy: () => Promise<void>;
}

export interface Fault extends Expectation {
  readonly name: string;
  /** False if the fault has no meaning for a set-up. */
  readonly appliesTo?: (setup: Setup) => boolean;
  /** If set, the next fault follows this long after the service is back, whether or not its redundancy is. */
  readonly nextFaultAfterMs?: number | undefined;
  readonly inject: (scene: Scene) => Promise<unknown>;
}

/** Long enough for the cluster to react, if it is going to. */
const reactionMs = 20_000;

const signal = ({ cluster, observer, active }: Scene, name: string, pids: readonly number[]): Promise<string> => {
  if (pids.length === 0)
    throw new Error(`no process to signal on ${active}, only: ${JSON.stringify(observer.copies())}`);
  return cluster.sh(active, `kill -${name} ${pids.join(' ')} || test ${pids.length} -gt 1`);
};

const processesOf = ({ observer, active }: Scene, pattern: RegExp | undefined): readonly number[] =>
  pattern === undefined ? [] : observer.processes(active, pattern);

function crash(scene: Scene): Promise<unknown> {
  const { inKernel, mainProcess } = scene.setup;
  if (inKernel !== undefined) return scene.cluster.sh(scene.active, inKernel.crash);
  return signal(scene, 'KILL', processesOf(scene, mainProcess).slice(0, 1));
}

function freeze(scene: Scene): Promise<unknown> {
  const { inKernel, mainProcess, worker } = scene.setup;
  if (inKernel !== undefined) return scene.impose([scene.active], inKernel.hang);
  return signal(scene, 'STOP', [...processesOf(scene, mainProcess), ...processesOf(scene, worker)]);
}

const canFail = ({ errors }: Setup): boolean => errors !== undefined;

function errorsOf({ name, errors }: Setup): Condition {
  if (errors === undefined) throw new Error(`${name} cannot return errors`);
  return errors;
}

async function errorsEverywhere({ cluster, setup, impose }: Scene, durationMs: number): Promise<void> {
  const end = await impose(cluster.nodes, errorsOf(setup));
  await sleep(durationMs);
  await end();
}

/** A fault of the standby affects all of them, so that a claim of redundancy is false in a larger cluster too. */
function allStandbys({ cluster, setup, observer, active }: Scene): readonly string[] {
  const hasReplica = (node: string): boolean =>
    setup.hasReplicas === true && observer.processes(node, setup.mainProcess).length > 0;
  return cluster.nodes.filter((node) => node !== active && !hasReplica(node));
}

/** A surviving node usually powers the lost one on again when it fences it. */
async function cutPower({ cluster, setup, active, serviceWorks }: Scene): Promise<void> {
  await cluster.lab.powerOff(active);
  if (setup.leavesNodeOff !== true) return;
  await serviceWorks();
  await cluster.lab.switchOn(active);
}

/** The command's exit status is not judged, because only the client and the processes count. */
async function move({ cluster, setup, active, standby }: Scene): Promise<void> {
  await cluster.trySh(cluster.memberFor(active), `timeout 120 systole resource move ${setup.resource} ${standby}`);
  await cluster.sh(cluster.memberFor(active), `systole resource clear ${setup.resource}`);
}

const fullDisk = (directory: string): Condition => ({
  begin: `fallocate -l $(df -B1 --output=avail ${directory} | tail -n 1) ${directory}/filler || :
cat /dev/zero >>${directory}/filler 2>/dev/null || :`,
  end: `rm -f ${directory}/filler`,
});

const isReplicated = ({ standby }: Setup): boolean => standby?.replication !== undefined;

function replicationOf({ name, standby }: Setup): Replication {
  if (standby?.replication === undefined) throw new Error(`${name} is not replicated`);
  return standby.replication;
}

/** The stale replica misses more writes, and for longer, than asynchronous replication allows, so it must not be promoted. */
async function breakReplicationAndCutPower(scene: Scene): Promise<void> {
  const { setup, observer, impose, serviceWorks, reportsLostRedundancy } = scene;
  const { broken, lostWritesMax = 0 } = replicationOf(setup);
  await impose(allStandbys(scene), broken);
  const staleAt = performance.now() + (lostWritesMax === 0 ? 0 : deadlinesOf(setup).redundancyMs);
  await reportsLostRedundancy();
  const enough = observer.acknowledged().length + lostWritesMax;
  while ((await serviceWorks()) && (observer.acknowledged().length <= enough || performance.now() < staleAt));
  await cutPower(scene);
}

/** After a graceful shutdown, the node is not fenced, and so stays off. */
async function longAbsence({ cluster, setup, standby, serviceWorks, reportsLostRedundancy }: Scene): Promise<void> {
  await cluster.trySh(standby, 'systemctl poweroff');
  await until(`${standby} is off`, () => !cluster.lab.machine(standby).isOn, 240_000, 200);
  await serviceWorks();
  await cluster.sh('client', `host=${setup.address ?? serviceAddress}\n${replicationOf(setup).bulkWrite}`);
  await reportsLostRedundancy();
  await cluster.lab.switchOn(standby);
}

/** The snapshot lacks only the last few writes. The move shows whether the standby has got them back before it counts again. */
async function restoreStandbyDisk(scene: Scene): Promise<void> {
  const { cluster, setup, observer, active, standby, impose, reportsLostRedundancy } = scene;
  const [machine, { pausedDisk }] = [cluster.lab.machine(standby), replicationOf(setup)];
  const disk = machine instanceof KernelMachine ? machine.disk : undefined;
  if (disk === undefined || pausedDisk === undefined) throw new Error(`${standby} has no disk to take a snapshot of`);
  const resume = await impose([standby], pausedDisk);
  await run(['cp', '--sparse=always', disk, `${disk}.snapshot`]);
  await resume();
  const enough = observer.acknowledged().length + 3;
  await until('the snapshot lacks acknowledged writes', () => observer.acknowledged().length >= enough, 120_000, 100);
  await cluster.lab.powerOff(standby);
  await run(['mv', `${disk}.snapshot`, disk]);
  await reportsLostRedundancy();
  const survives = async (): Promise<boolean> =>
    /^Survives/mu.test((await cluster.trySh(active, 'systole resilience')).stdout);
  await until(`${standby} counts again`, survives, 900_000, 3000);
  await move(scene);
}

const isStateless = ({ standby }: Setup): boolean => standby?.overlapMsMax !== undefined;

/** A fault of the standby may cost the clients no more than a failover on a busy host. */
const ofStandby = { appliesTo: isStateless, outageMsMax: 8000 };

/** The standby may be fenced meanwhile, which ends the fault early. */
async function dropPackets({ cluster, standby }: Scene, hook: 'input' | 'output'): Promise<void> {
  const chain = `add chain inet fault ${hook} { type filter hook ${hook} priority 0; policy drop; }`;
  const loopback = `add rule inet fault ${hook} ${hook === 'input' ? 'iif' : 'oif'} lo accept`;
  await cluster.sh(standby, `nft 'add table inet fault; ${chain}; ${loopback}'`);
  await sleep(reactionMs);
  if (cluster.lab.machine(standby).isOn) await cluster.trySh(standby, 'nft delete table inet fault');
}

/** A standby that is fenced meanwhile has no cable while it is off. */
async function flapCable({ cluster: { lab }, standby }: Scene): Promise<void> {
  for (let count = 0; count < 4; count++) {
    if (lab.machine(standby).isOn) await lab.network.cut(standby);
    await sleep(4000);
    if (lab.machine(standby).isOn) await lab.network.mend(standby);
    await sleep(4000);
  }
}

/** A tmpfs cannot shrink below what it holds, and the journal alone may take several megabytes. */
const fullRun: Condition = {
  begin: `mount -o remount,size=$(($(df -m --output=used /run | tail -n 1) + 2))m /run
cat /dev/zero >/run/filler 2>/dev/null || :`,
  end: 'rm -f /run/filler; mount -o remount,size=10% /run',
};

async function flapErrors({ setup, active, impose }: Scene): Promise<void> {
  for (let count = 0; count < 10; count++) {
    const end = await impose([active], errorsOf(setup));
    await sleep(2500);
    await end();
    await sleep(3500);
  }
}

export const faults: readonly Fault[] = [
  {
    name: 'process killed',
    inject: crash,
  },
  {
    name: 'one worker killed',
    appliesTo: ({ worker }) => worker !== undefined,
    startsMax: 0,
    inject: (scene) =>
      signal(scene, 'KILL', processesOf(scene, scene.setup.worker).slice(0, 1)).then(() => sleep(reactionMs)),
  },
  { name: 'move', inject: move },
  { name: 'move back', inject: move },
  {
    name: 'standby',
    inject: ({ cluster, active }) =>
      cluster.sh(
        cluster.memberFor(active),
        `timeout 120 systole --wait node standby ${active} || :; systole node online ${active}`,
      ),
  },
  {
    name: 'restart on every node',
    startsCopy: true,
    inject: async ({ cluster, setup }) => {
      await Promise.all(cluster.nodes.map((node) => cluster.trySh(node, setup.restart)));
      await sleep(reactionMs);
    },
  },
  {
    name: 'update that restarts it on the standby',
    startsCopy: true,
    startsMax: 0,
    inject: async ({ cluster, setup, standby }) => {
      await cluster.trySh(standby, `timeout 120 systole --force node reboot --if-needed --run '${setup.restart}'`);
      await sleep(reactionMs);
    },
  },
  {
    name: 'reboot of the standby',
    startsMax: 0,
    inject: ({ cluster, standby }) => cluster.reboot(standby).then(() => sleep(reactionMs)),
  },
  { name: 'the standby drops incoming packets', ...ofStandby, inject: (scene) => dropPackets(scene, 'input') },
  { name: 'the standby drops outgoing packets', ...ofStandby, inject: (scene) => dropPackets(scene, 'output') },
  { name: "the standby's cable flaps", ...ofStandby, inject: flapCable },
  {
    name: 'full /run on the standby, then a power cut',
    ...ofStandby,
    inject: (scene) => scene.impose(allStandbys(scene), fullRun).then(() => cutPower(scene)),
  },
  { name: 'power cut, and the node returns', inject: cutPower },
  { name: "then the other node's power cut", inject: cutPower },
  { name: 'replication breaks, then a power cut', appliesTo: isReplicated, inject: breakReplicationAndCutPower },
  { name: 'long absence of the replica', appliesTo: isReplicated, startsMax: 0, inject: longAbsence },
  {
    name: "the standby's disk is restored from a snapshot, then a move",
    appliesTo: ({ standby }) => standby?.replication?.pausedDisk !== undefined,
    inject: restoreStandbyDisk,
  },
  {
    name: 'errors on all nodes for 5 s',
    appliesTo: canFail,
    // Self-healing tolerates a failing check only for one start time, so a service that starts faster may restart once.
    startsMax: 1,
    inject: (scene) => errorsEverywhere(scene, 5000).then(() => sleep(reactionMs)),
  },
  {
    name: 'frozen',
    inject: freeze,
  },
  {
    name: 'errors on one node',
    appliesTo: canFail,
    inject: ({ setup, active, impose }) => impose([active], errorsOf(setup)),
  },
  { name: 'flapping errors on one node for 1 min', appliesTo: isStateless, outageMsMax: 12_000, inject: flapErrors },
  {
    name: 'broken configuration on the target, then a move',
    inject: async (scene) => {
      const { cluster, setup, active, standby, impose, falseClaim } = scene;
      await impose(allStandbys(scene), setup.brokenConfiguration);
      // The failed start would keep the status critical, and so hide a false claim in a later cell.
      await impose([standby], { begin: ':', end: `systole resource cleanup ${setup.resource}` });
      const { stdout } = await cluster.trySh(cluster.memberFor(active), 'systole resilience');
      if (/^Survives/mu.test(stdout)) falseClaim(`"Survives", although the service cannot start on ${standby}`);
      await move(scene);
    },
  },
  {
    name: 'all connections in use for 20 s',
    appliesTo: ({ overload }) => overload !== undefined,
    startsMax: 0,
    inject: async ({ setup: { overload }, active, impose }) => {
      const end = overload && (await impose([active], overload));
      await sleep(reactionMs);
      await end?.();
    },
  },
  {
    name: 'full data disk for 20 s',
    appliesTo: ({ dataDirectory }) => dataDirectory !== undefined,
    inject: async ({ cluster, setup, active, impose }) => {
      const disk = fullDisk(setup.dataDirectory ?? '');
      await impose([active], { ...disk, end: ':' });
      await sleep(reactionMs);
      await cluster.onAll(disk.end);
    },
  },
  // Every node may be tried once, and the first one again, before the cluster concludes that restarts do not help.
  {
    name: 'errors on all nodes for 2 min',
    appliesTo: canFail,
    startsMax: 3,
    inject: (scene) => errorsEverywhere(scene, 120_000),
  },
];
