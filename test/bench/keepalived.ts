/**
 * Measures the outage of a floating address under Systole and under keepalived with `advert_int 0.1`, with one probe
 * every 5 ms. Systole runs the import of keepalived's configuration on the same machines.
 *
 *   npm run bench -- keepalived [--trials N] [--only move,move200,cable,power]
 *
 * Requires root and keepalived.
 */
import { parseArgs } from 'node:util';
import { sleep } from '../lab/command.ts';
import { DatagramProbe } from '../lab/datagram-probe.ts';
import { chosen, median, spread } from '../lab/figures.ts';
import { KeepalivedPair, missingKeepalived, pairNodes } from '../lab/keepalived-pair.ts';
import { buildPrograms } from '../support/build.ts';

interface Contender {
  /** Starts the manager on both machines. */
  start(): Promise<void>;
  /** Moves the addresses from n1 to n2 gracefully. */
  move(): Promise<unknown>;
  moveBack(): Promise<unknown>;
  /** Starts the manager on n1 after a power cut. */
  rejoin(): Promise<unknown>;
}

const keepalived = (pair: KeepalivedPair): Contender => ({
  start: async () => {
    for (const node of pairNodes) await pair.startKeepalived(node);
  },
  move: () => pair.stopKeepalived('n1'),
  moveBack: async () => {
    await pair.lab.until('keepalived has exited', async () => !(await pair.runsKeepalived('n1')));
    await pair.startKeepalived('n1');
  },
  rejoin: () => pair.startKeepalived('n1'),
});

const systole = (pair: KeepalivedPair): Contender => ({
  start: async () => {
    await pair.lab.systole('n1', '--wait', 'configure', 'load', 'update', await pair.startCluster());
  },
  move: () => pair.lab.systole('n2', '--wait', 'node', 'standby', 'n1'),
  moveBack: () => pair.lab.systole('n2', '--wait', 'node', 'online', 'n1'),
  rejoin: async () => {
    // Clear flap damping, which the repeated failures would trigger.
    await pair.lab.trySystole('n2', ['node', 'readmit', 'n1']);
    await pair.lab.boot('n1');
    await pair.lab.settled(pairNodes);
  },
});

interface Scenario {
  readonly title: string;
  readonly addresses: number;
  readonly fault: (pair: KeepalivedPair, contender: Contender) => Promise<unknown>;
  readonly repair: (pair: KeepalivedPair, contender: Contender) => Promise<unknown>;
  readonly target: string;
  /** Both arguments are outages in milliseconds, one for each trial. */
  readonly isMet: (own: readonly number[], peer: readonly number[]) => boolean;
}

const plannedMove: Pick<Scenario, 'fault' | 'repair'> = {
  fault: (_pair, contender) => contender.move(),
  repair: (_pair, contender) => contender.moveBack(),
};

const scenarios: Readonly<Record<string, Scenario>> = {
  move: {
    title: 'planned move of 1 address',
    addresses: 1,
    ...plannedMove,
    target: 'no lost probe',
    isMet: (own) => Math.max(...own) === 0,
  },
  move200: {
    title: 'planned move of 200 addresses',
    addresses: 200,
    ...plannedMove,
    target: 'ratio ≤ 1',
    isMet: (own, peer) => median(own) <= median(peer),
  },
  cable: {
    title: 'cable pulled',
    addresses: 1,
    fault: (pair) => pair.service.cut('n1'),
    repair: (pair) => pair.service.mend('n1'),
    target: 'ratio ≤ 1, under 150 ms',
    isMet: (own, peer) => median(own) <= median(peer) && median(own) < 150,
  },
  power: {
    title: 'power cut',
    addresses: 1,
    fault: (pair) => pair.powerOff('n1'),
    repair: async (pair, contender) => {
      await pair.switchOn('n1');
      await contender.rejoin();
    },
    target: 'ratio ≤ 1.25',
    isMet: (own, peer) => median(own) <= 1.25 * median(peer),
  },
};

/** A pause between trials, so that the announcements of one move do not overlap the next. */
const quietMs = 1500;

/** Returns the outage of each trial: the worse of the first and the last address. */
async function measure(
  scenario: Scenario,
  contenderOf: (pair: KeepalivedPair) => Contender,
  trials: number,
  programs: string,
): Promise<readonly number[]> {
  const addresses = Array.from({ length: scenario.addresses }, (_, index) => `10.8.0.${10 + index}`);
  await using pair = await KeepalivedPair.open({ addresses });
  for (const node of pairNodes) pair.lab.usePrograms(node, programs);
  const contender = contenderOf(pair);
  await contender.start();
  const probed = addresses.filter((_address, index) => index === 0 || index === addresses.length - 1);
  const probes = probed.map((address) => new DatagramProbe(pair.lab.client, address));
  const answeredBy = (node: string): Promise<number[]> => Promise.all(probes.map((probe) => probe.answeredBy(node)));
  const outages: number[] = [];
  for (let trial = 0; trial < trials; trial += 1) {
    if (trial > 0) await scenario.repair(pair, contender);
    await answeredBy('n1');
    await sleep(quietMs);
    const positions = await answeredBy('n1');
    await scenario.fault(pair, contender);
    await answeredBy('n2');
    await sleep(quietMs);
    await answeredBy('n2');
    outages.push(Math.max(...probes.map((probe, index) => probe.since(positions[index] ?? 0).outageMs)));
  }
  return outages;
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { trials: { type: 'string', default: '5' }, only: { type: 'string' } },
  });
  const trials = Number(values.trials);
  if (!Number.isInteger(trials) || trials < 1)
    throw new Error(`--trials must be a positive integer, not ${values.trials}`);
  if (missingKeepalived !== undefined) throw new Error(missingKeepalived);
  const selected = chosen(scenarios, values.only);
  const programs = process.env['LAB_PROGRAMS'] ?? (await buildPrograms());
  console.log(
    `Outage in ms, median (range) of ${trials} trials; 0 means that no probe was lost. Ratio: Systole / keepalived.`,
  );
  for (const [, scenario] of selected) {
    const own = await measure(scenario, systole, trials, programs);
    const peer = await measure(scenario, keepalived, trials, programs);
    const ratio = median(peer) === 0 ? 'undefined' : (median(own) / median(peer)).toFixed(2);
    const verdict = scenario.isMet(own, peer) ? 'met' : 'MISSED';
    console.log(
      `${scenario.title}: Systole ${spread(own)}; keepalived ${spread(peer)}; ratio ${ratio}; target (${scenario.target}) ${verdict}`,
    );
  }
}
