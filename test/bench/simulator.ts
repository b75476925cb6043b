/**
 * Measures the simulator's speed: `npm run bench -- simulator [--seeds 6] [--minutes 2]`.
 *
 * The result is in cluster-hours per core-minute, for five nodes, twenty resources and a fault about every two seconds.
 * It uses this process's CPU time after a warm-up, including garbage collection, because the host is shared. The
 * fingerprints show whether an optimization has changed the behaviour.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { type FaultPlan, planFor, primitivesOf, run as simulate, shipped } from '@systole/simulator';

const NODES = 5;
const RESOURCES = 20;
/** The accepted range of the mean gap between faults. Seeds draw it from a wider range. */
const GAP_MS = { least: 1300, most: 2800 };

/**
 * Yields plans from the first seeds that match the required shape, padded with primitives to the required number of
 * resources.
 */
function* plans(faultsMs: number): Generator<FaultPlan> {
  for (let seed = 1; ; seed += 1) {
    const plan = planFor(seed, { faultsMs, nodesMax: NODES });
    const gap = plan.faultsMs / plan.entries.length;
    if (plan.settings.nodes !== NODES || gap < GAP_MS.least || gap > GAP_MS.most) continue;
    const { resources } = plan.settings;
    const missing = Math.max(0, RESOURCES - primitivesOf(resources).length);
    const more = Array.from({ length: missing }, (_, index) => ({
      id: `more${index}`,
      kind: 'primitive' as const,
      members: [],
      stickiness: 1,
      migrationThreshold: 3,
    }));
    yield { ...plan, settings: { ...plan.settings, resources: [...resources, ...more], isSealed: false } };
  }
}

const cpuSeconds = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
};

export function run(args: readonly string[]): void {
  const { values } = parseArgs({
    args: [...args],
    options: { seeds: { type: 'string', default: '6' }, minutes: { type: 'string', default: '2' } },
  });
  const count = Number(values.seeds);
  let [hours, seconds, done] = [0, 0, 0];
  console.log(`${NODES} nodes, ${RESOURCES} resources, a fault about every 2 s; the first seed warms up`);
  for (const plan of plans(Number(values.minutes) * 60_000)) {
    const before = cpuSeconds();
    const { virtualMs, events, fingerprint, violation } = simulate(plan, shipped);
    const took = cpuSeconds() - before;
    const figures = `${(virtualMs / 1000).toFixed(0)} virtual s in ${took.toFixed(2)} CPU s, ${events} events`;
    console.log(`seed ${plan.seed}: ${figures}, ${fingerprint}${violation === undefined ? '' : `  ${violation.law}`}`);
    if (done > 0) {
      hours += virtualMs / 3_600_000;
      seconds += took;
    }
    done += 1;
    if (done > count) break;
  }
  console.log(`${(hours / (seconds / 60)).toFixed(2)} cluster-hours per core-minute`);
}
