/** The faults that only PostgreSQL has. */
import { readFileSync } from 'node:fs';
import { sleep } from '../../lab/command.ts';
import type { Choices } from '../../soak/random.ts';
import { administration } from './postgresql-administration.ts';
import type { Scene } from '../faults.ts';
import { diskFaults } from './postgresql-disks.ts';
import { standbyFaults } from './postgresql-standbys.ts';
import { cutPower, fromTable, type Kind, restorePower } from '../soak.ts';
import { losePrimary, stallReplication } from './steps.ts';
import { holdsWithin } from '../wait.ts';

/** By then, a node has been fenced, has booted, and has begun to rejoin. */
const rejoinBeginsMs = 120_000;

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

/** No standby has the waiting commits, so none of them may succeed. */
async function endWaits(scene: Scene, statement: string): Promise<void> {
  const { cluster, active } = scene;
  await stallReplication(scene, 5432);
  await sleep(1000);
  await cluster.trySh(active, `timeout 2 ${statement}`);
  await losePrimary(scene);
}

const waitEnders = {
  'waiting sessions terminated': `runuser -u postgres -- psql -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"`,
  'fast shutdown while commits wait': `sh -c 'kill -INT $(head -n 1 /var/lib/postgresql/15/main/postmaster.pid); sleep 1'`,
};

export const postgresqlFaults: readonly Kind[] = [
  {
    name: 'one backend killed',
    weight: 2,
    inject: ({ cluster, active }) =>
      cluster.trySh(active, `runuser -u postgres -- psql -c "COPY (SELECT) TO PROGRAM 'kill -KILL \\$PPID'"`),
  },
  ...Object.entries(waitEnders).map(([name, statement]): Kind => ({
    name: `${name}, then a power cut`,
    weight: 1,
    needsRedundancy: true,
    inject: (scene) => endWaits(scene, statement),
  })),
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
  ...diskFaults,
  ...standbyFaults,
  ...administration.map((action) => ({ ...action, weight: 1, needsRedundancy: true as const })),
];
