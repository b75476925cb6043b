/** Injects faults into one contender, and records what its client sees. */
import os from 'node:os';
import type { Lab } from '../../lab/cluster.ts';
import { sleep } from '../../lab/command.ts';
import { stepsBetween } from '../../lab/steps.ts';
import { Attempts } from './attempts.ts';
import type { Contender } from './contender.ts';
import type { Fault } from './database.ts';
import { Writer } from './writer.ts';

/** If redundancy is not back this long after the service, it is waiting for an operator. That is nine of Patroni's cycles. */
const unattendedMs = 90_000;

/** In seconds from the fault. Redundancy takes infinitely long if it needs an operator. */
interface Result {
  readonly fault: Fault;
  readonly outage: number;
  readonly redundancy: number | undefined;
}

/** Shorter than `max_lag` less one monitor interval, so that the standbys can still be promoted, and as much as possible is lost. */
const slowMs = 7000;

/** The standbys receive less than the primary writes, but still respond. Then the primary loses power. */
async function slowReplication(lab: Lab, node: string): Promise<void> {
  const others = lab.nodes.filter((other) => other !== node).map((other) => lab.address(other));
  const rule = `ip daddr { ${others.join()} } meta l4proto tcp meta length gt 100 drop`;
  const table = `add table ip slow; add chain ip slow out { type filter hook output priority 0; }; add rule ip slow out ${rule}`;
  await lab.machine(node).run('nft', table);
  await sleep(slowMs);
  await lab.powerOff(node);
}

/** Longer than a tuned Sentinel needs for its failover. */
const isolationMs = 10_000;

/** The client still reaches the primary. */
async function isolate(lab: Lab, node: string): Promise<void> {
  for (const other of lab.nodes.filter((each) => each !== node)) {
    await lab.network.block(node, other);
    await lab.network.block(other, node);
  }
}

async function inject({ lab, server, move }: Contender, fault: Fault, node: string): Promise<void> {
  if (fault === 'power cut') await lab.powerOff(node);
  else if (fault === 'slow replication') await slowReplication(lab, node);
  else if (fault === 'isolation')
    await isolate(lab, node)
      .then(() => sleep(isolationMs))
      .then(() => lab.network.unblock());
  else if (fault === 'switchover') await move?.(node, node === 'n1' ? 'n2' : 'n1');
  else await lab.machine(node).run('pkill', fault === 'hang' ? '-STOP' : '-KILL', '-x', server);
}

async function secondsUntilRedundant(standby: Attempts, since: number): Promise<number> {
  return (await standby.becomeSteady(unattendedMs)) ? (standby.longestGap(since).endedAt - since) / 1000 : Infinity;
}

export class Trials {
  readonly name: string;
  readonly #contender: Contender;
  readonly #writer: Writer;
  readonly #standby: Attempts | undefined;
  readonly #results: Result[] = [];

  constructor(name: string, contender: Contender) {
    const { lab, isRedundant } = contender;
    this.name = name;
    this.#contender = contender;
    this.#writer = new Writer(contender);
    this.#standby = isRedundant === undefined ? undefined : new Attempts(lab, isRedundant, 500);
  }

  supports(fault: Fault): boolean {
    if (this.#contender.faults !== undefined) return this.#contender.faults.includes(fault);
    if (fault === 'switchover') return this.#contender.move !== undefined;
    if (fault === 'isolation' || fault === 'slow replication') return typeof this.#contender.insert !== 'string';
    return fault !== 'hang' || this.#standby !== undefined;
  }

  seconds(fault: Fault, figure: 'outage' | 'redundancy'): readonly number[] {
    return this.#results.filter((one) => one.fault === fault).flatMap((one) => one[figure] ?? []);
  }

  /** The clients run only during a trial, so that they do not slow down the other contenders. */
  async run(fault: Fault, showsSteps: boolean): Promise<void> {
    const [contender, writer, standby] = [this.#contender, this.#writer, this.#standby];
    const { lab, steps } = contender;
    const from = await contender.primary();
    await using clients = new AsyncDisposableStack();
    clients.use(writer.inserts.start());
    clients.use(standby?.start());
    const began = Date.now();
    await writer.steady();
    // Otherwise each fault would meet the same phase of a manager's 10 s cycle.
    if (standby !== undefined) await sleep(Math.random() * 10_000);
    const since = Date.now();
    await inject(contender, fault, from);
    await writer.steady();
    const outage = writer.inserts.longestGap(since).ms / 1000;
    await contender.repair(from, fault);
    const redundancy = standby === undefined ? undefined : await secondsUntilRedundant(standby, since);
    this.#results.push({ fault, outage, redundancy });
    if (showsSteps) console.log(((await steps?.(since)) ?? stepsBetween(lab, since, Date.now())).join('\n'));
    const lost = (await writer.lost()).filter(({ at }) => at >= began);
    const lostMs = (lost.at(-1)?.at ?? 0) - (lost[0]?.at ?? 0);
    const figures = [
      `outage ${outage} s`,
      ...(redundancy === undefined ? [] : [redundancy === Infinity ? 'no redundancy' : `redundancy ${redundancy} s`]),
      `${lost.length} acknowledged rows lost${lost.length === 0 ? '' : ` (those of ${lostMs / 1000} s)`}`,
      `load ${os.loadavg()[0]?.toFixed(1)}`,
    ];
    console.log(`  ${this.name}: ${fault} on ${from}, ${figures.join(', ')}`);
    if (redundancy === Infinity) {
      // Killing the frozen server is not enough to make Patroni rejoin.
      await lab.powerOff(from);
      await contender.repair(from, 'power cut');
    }
  }
}
