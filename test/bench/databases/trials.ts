/** Injects faults into one contender, and records what its client sees. */
import os from 'node:os';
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

async function inject({ lab, server, move }: Contender, fault: Fault, node: string): Promise<void> {
  if (fault === 'power cut') await lab.powerOff(node);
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
    if (fault === 'switchover') return this.#contender.move !== undefined;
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
    const figures = [
      `outage ${outage} s`,
      ...(redundancy === undefined ? [] : [redundancy === Infinity ? 'no redundancy' : `redundancy ${redundancy} s`]),
      `${(await writer.lost()).length} acknowledged rows lost so far`,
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
