/** The database soak: a seeded sequence of the table's faults, harsher ones, and administrators' actions, for the PostgreSQL pair. */
import { readFileSync } from 'node:fs';
import { sleep } from '../lab/command.ts';
import { Choices } from '../soak/random.ts';
import { administration } from './administration.ts';
import { type Fault, faults, type Scene } from './faults.ts';
import { holdsWithin } from './wait.ts';

/** A node that nobody fences gets its power back after this long. */
const powerReturnsMs = 20_000;
/** By then, a node has been fenced, has booted, and has begun to rejoin. */
const rejoinBeginsMs = 120_000;
/** The share of faults that are followed by the next before redundancy is back. */
const earlyShare = 0.4;

type Inject = (scene: Scene, choices: Choices) => Promise<unknown>;

interface Kind {
  readonly name: string;
  readonly weight: number;
  /** It is meaningless unless both nodes are up, so it never follows another fault early. */
  readonly needsRedundancy?: true;
  readonly inject: Inject;
}

function fromTable(name: string): Fault['inject'] {
  const fault = faults.find((one) => one.name === name);
  if (fault === undefined) throw new Error(`the service fault table has no fault named "${name}"`);
  return fault.inject;
}

const onStandby =
  (inject: Inject): Inject =>
  (scene, choices) =>
    inject({ ...scene, active: scene.standby, standby: scene.active }, choices);

async function cutPower(scene: Scene): Promise<void> {
  await scene.cluster.lab.power.turn('off', scene.active);
  await restorePower(scene);
}

async function restorePower({ cluster: { lab }, active }: Scene): Promise<void> {
  await holdsWithin(powerReturnsMs, () => lab.machine(active).isOn);
  await lab.power.turn('on', active);
}

/** The second cut may come before, during or after the failover, and either node may get its power back first. */
async function cutBoth({ cluster: { lab }, active, standby, note }: Scene, choices: Choices): Promise<void> {
  const [gapMs, headStartMs] = [choices.between(200, 12_000), choices.between(200, 20_000)];
  const order = choices.chance(0.5) ? [active, standby] : [standby, active];
  note(`${gapMs} ms apart, and ${order[0]} returns first`);
  await lab.power.turn('off', active);
  await sleep(gapMs);
  await lab.power.turn('off', standby);
  for (const [index, node] of order.entries()) {
    await sleep(index * headStartMs);
    await lab.power.turn('on', node);
  }
}

/** Resolves when a node has lost power, or if none does. */
function fencing({ cluster: { lab } }: Scene): Promise<unknown> {
  const timeout = new Promise((resolve) => void setTimeout(resolve, 60_000).unref());
  return Promise.race([...lab.nodes.map((node) => lab.machine(node).off), timeout]);
}

/** Both nodes still reach the client and the BMCs. */
async function splitBrain(scene: Scene): Promise<void> {
  const { network } = scene.cluster.lab;
  await network.block(scene.active, scene.standby);
  await network.block(scene.standby, scene.active);
  await fencing(scene);
  await network.unblock();
}

async function freezeMachine(scene: Scene): Promise<void> {
  await scene.cluster.sh(scene.active, 'kill -STOP -1');
  await fencing(scene);
}

/** The primary dies with WAL that the standby has not received. Without that, it could rejoin without a rewind. */
async function divergeAndCutPower(scene: Scene): Promise<void> {
  const { cluster, active, standby } = scene;
  const write = 'SET synchronous_commit = local; SELECT * INTO unreplicated FROM generate_series(1, 10000)';
  await cluster.lab.network.block(active, standby);
  await cluster.sh(active, `runuser -u postgres -- psql -c '${write}' -c 'DROP TABLE unreplicated' -c CHECKPOINT`);
  await cluster.lab.power.turn('off', active);
  await cluster.lab.network.unblock();
  await restorePower(scene);
}

function receivedBytes({ cluster: { lab } }: Scene, node: string): number {
  const [, bytes] = /eth0: *(\d+)/u.exec(readFileSync(`/proc/${lab.machine(node).pid}/net/dev`, 'utf8')) ?? [];
  return Number(bytes);
}

/** Cuts the power of a rejoining node, or of its source, when a program has received part of the data. */
async function interrupt(scene: Scene, choices: Choices, node: string, program: string): Promise<void> {
  const { observer, cluster, note } = scene;
  const [bytes, cutsSource] = [choices.between(100_000, 12_000_000), choices.chance(0.35)];
  const isRunning = (): boolean =>
    observer.processes(node, new RegExp(`^\\S*${program} (?!.*--dry-run)`, 'u')).length > 0;
  const since = performance.now();
  const hasRejoined = (): boolean =>
    observer.probes.some((probe) => probe.node === node && probe.at > since + 10_000 && probe.state !== 'unready');
  await holdsWithin(rejoinBeginsMs, () => isRunning() || hasRejoined(), 30);
  if (!isRunning()) return note(`${node} did not run ${program}`);
  const before = receivedBytes(scene, node);
  await holdsWithin(rejoinBeginsMs, () => !isRunning() || receivedBytes(scene, node) - before > bytes, 5);
  const victim = cutsSource ? (cluster.nodes.find((one) => one !== node) ?? '') : node;
  note(`${victim} lost power ${isRunning() ? `${bytes} bytes into` : 'just after'} ${program} on ${node}`);
  await cutPower({ ...scene, active: victim });
}

const longAbsence = fromTable('long absence of the replica');

const kinds: readonly Kind[] = [
  { name: 'postmaster killed', weight: 3, inject: fromTable('process killed') },
  {
    name: "standby's postmaster killed",
    weight: 1,
    needsRedundancy: true,
    inject: onStandby(fromTable('process killed')),
  },
  {
    name: 'one backend killed',
    weight: 2,
    inject: ({ cluster, active }) =>
      cluster.trySh(active, `runuser -u postgres -- psql -c "COPY (SELECT) TO PROGRAM 'kill -KILL \\$PPID'"`),
  },
  { name: 'primary frozen', weight: 2, inject: fromTable('frozen') },
  { name: 'standby frozen', weight: 1, needsRedundancy: true, inject: onStandby(fromTable('frozen')) },
  { name: "primary's machine frozen", weight: 1, needsRedundancy: true, inject: freezeMachine },
  { name: 'split brain', weight: 2, needsRedundancy: true, inject: splitBrain },
  { name: "primary's power cut", weight: 3, inject: cutPower },
  { name: "standby's power cut", weight: 2, inject: onStandby(cutPower) },
  { name: 'both lose power, the primary first', weight: 2, inject: cutBoth },
  { name: 'both lose power, the standby first', weight: 2, inject: onStandby(cutBoth) },
  { name: 'move', weight: 3, inject: fromTable('move') },
  { name: 'node standby', weight: 2, inject: fromTable('standby') },
  { name: 'long absence', weight: 1, needsRedundancy: true, inject: longAbsence },
  {
    name: 'replication breaks, then a power cut',
    weight: 1,
    needsRedundancy: true,
    inject: fromTable('replication breaks, then a power cut'),
  },
  {
    name: 'power cut during a rewind',
    weight: 4,
    needsRedundancy: true,
    inject: (scene, choices) =>
      divergeAndCutPower(scene).then(() => interrupt(scene, choices, scene.active, 'pg_rewind')),
  },
  {
    name: 'power cut during a copy',
    weight: 2,
    needsRedundancy: true,
    inject: (scene, choices) =>
      longAbsence(scene).then(() => interrupt(scene, choices, scene.standby, 'pg_basebackup')),
  },
  ...administration.map((action) => ({ ...action, weight: 1, needsRedundancy: true as const })),
];

/** The seed decides the faults and their parameters. A longer sequence begins with the same faults as a shorter one. */
export function soakFaults(seed: number, count: number): readonly Fault[] {
  const choices = new Choices(seed);
  const rounds = Array.from({ length: count }, () => {
    const kind = choices.weighted(kinds);
    const [isEarly, delayMs] = [choices.chance(earlyShare), choices.between(200, 15_000)];
    return {
      kind,
      ownSeed: choices.seed(),
      earlyAfterMs: isEarly && kind.needsRedundancy !== true ? delayMs : undefined,
    };
  });
  return rounds.map(({ kind, ownSeed, earlyAfterMs }, index) => ({
    name: `${index + 1}. ${kind.name}${index > 0 && earlyAfterMs !== undefined ? ', early' : ''}`,
    nextFaultAfterMs: rounds[index + 1]?.earlyAfterMs,
    inject: (scene) => kind.inject(scene, new Choices(ownSeed)),
  }));
}
