/**
 * Measures the idle cost of messaging by cluster size: `npm run bench -- sizes [--nodes 3,8,16,32]`.
 *
 * The engines run on a virtual network with real encryption. The benchmark counts wake-ups, received datagrams and the
 * engine's CPU time. In a real daemon, each wake-up also costs socket and event loop time.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { cryptoSeal } from '@systole/messaging';
import { settledCluster } from '../../packages/messaging/test/harness/settled.ts';

/** Virtual time to wait until the cluster is stable and the JIT has compiled the code. */
const restMs = 20_000;
const forMs = 30_000;

export function run(args: readonly string[]): void {
  const { values } = parseArgs({ args: [...args], options: { nodes: { type: 'string', default: '3,8,16,32' } } });
  for (const nodes of values.nodes.split(',').map(Number)) {
    const cluster = settledCluster({ nodes, seal: cryptoSeal });
    cluster.run(restMs);
    const wakes = new Set<string>();
    for (const { id, engine } of cluster.machines.values()) {
      if (engine === undefined) throw new Error(`node ${id} is down`);
      const step = engine.step.bind(engine);
      engine.step = (input, now) => {
        wakes.add(`${id} ${now}`);
        return step(input, now);
      };
    }
    const { datagrams } = cluster;
    const before = process.cpuUsage();
    cluster.run(forMs);
    const { user, system } = process.cpuUsage(before);
    const nodeSeconds = (nodes * forMs) / 1000;
    const share = (user + system) / 1e4 / nodeSeconds;
    console.log(
      `${nodes} nodes: each wakes ${(wakes.size / nodeSeconds).toFixed(0)} times a second, receives ` +
        `${((cluster.datagrams - datagrams) / nodeSeconds).toFixed(0)} datagrams, ${share.toFixed(2)} % of a core`,
    );
  }
}
