/** Partitions and packet loss. When one of these ends, all that overlap with it end too. */
import { votersOf } from '../topologies.ts';
import type { FaultContext, FaultKind } from './fault.ts';

type Path = readonly [from: string, to: string];

const reversed = (paths: readonly Path[]): readonly Path[] => paths.map(([from, to]) => [to, from]);

const bothWays = (paths: readonly Path[]): readonly Path[] => [...paths, ...reversed(paths)];

/** The paths from `side` to all other voters. */
function outOf({ cluster }: FaultContext, side: readonly string[]): readonly Path[] {
  const rest = votersOf(cluster.topology).filter((voter) => !side.includes(voter));
  return side.flatMap((from) => rest.map((to): Path => [from, to]));
}

async function impair({ cluster, allow, hold }: FaultContext, begin: () => Promise<void>): Promise<void> {
  allow.networkFails();
  await cluster.networkChanges.run(begin);
  await hold();
  await cluster.networkChanges.run(() => cluster.lab.network.unblock());
}

function block(context: FaultContext, paths: readonly Path[]): Promise<void> {
  context.report.log(`NETWORK blocks ${paths.map((path) => path.join('>')).join(' ')}`);
  return impair(context, async () => {
    for (const path of paths) await context.cluster.lab.network.block(...path);
  });
}

export const networkFaults: readonly FaultKind[] = [
  {
    name: 'partition',
    weight: 3,
    inject: (context) => {
      const { cluster, node, other, random } = context;
      const side = cluster.nodes.length > 3 && random.chance(0.5) ? [node.name, other.name] : [node.name];
      return block(context, bothWays(outOf(context, side)));
    },
  },
  {
    name: 'one-way-partition',
    weight: 1,
    inject: (context) => {
      const { node, other, random } = context;
      const outgoing = outOf(context, [node.name]);
      return block(context, random.pick<readonly Path[]>([[[node.name, other.name]], outgoing, reversed(outgoing)]));
    },
  },
  {
    name: 'partial-partition',
    weight: 1,
    inject: (context) => block(context, bothWays([[context.node.name, context.other.name]])),
  },
  {
    name: 'packet-loss',
    weight: 1,
    inject: (context) => impair(context, () => context.cluster.lab.network.lose(context.random.between(10, 70) / 100)),
  },
];
