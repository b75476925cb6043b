/** Injects the faults of one planned round. */
import { sleep } from '../lab/command.ts';
import { expectRecovery } from './oracles/timely-recovery.ts';
import type { PlannedFault, RoundPlan } from './plan.ts';
import { Choices } from './random.ts';
import type { SoakNode } from './rig/node.ts';
import type { Soak } from './soak.ts';
import { within } from './timeout.ts';

const EVENT_TIMEOUT_MS = 1000;
const BEGIN_TIMEOUT_MS = 5000;

/** How long degradations outlast the trigger, so that a late overreaction is seen. */
const AFTERMATH_MS = 1000;

export class Round {
  readonly #soak: Soak;
  readonly #plan: RoundPlan;
  /** Starting with the DC. */
  readonly #nodes: readonly SoakNode[];

  constructor(soak: Soak, plan: RoundPlan, dc: string | undefined) {
    this.#soak = soak;
    this.#plan = plan;
    const { nodes } = soak.cluster;
    this.#nodes = [...nodes.filter(({ name }) => name === dc), ...nodes.filter(({ name }) => name !== dc)];
  }

  /** Resolves when every fault has been undone. */
  run(): Promise<void> {
    const plan = this.#plan;
    return plan.type === 'mixed' ? this.#mixed(plan.faults) : this.#degraded(plan.degradations, plan.trigger);
  }

  async #mixed(faults: readonly PlannedFault[]): Promise<void> {
    const active: Promise<void>[] = [];
    for (const fault of faults) {
      await this.#waitToBegin(fault);
      active.push(this.#inject(fault, (minimumMs = 0) => sleep(Math.max(minimumMs, fault.durationMs))));
    }
    await Promise.all(active);
  }

  async #degraded(degradations: readonly PlannedFault[], trigger: PlannedFault): Promise<void> {
    const end = Promise.withResolvers<void>();
    const active: Promise<void>[] = [];
    for (const fault of degradations) {
      const inEffect = Promise.withResolvers<void>();
      const injected = this.#inject(fault, () => (inEffect.resolve(), end.promise));
      active.push(injected);
      // Filling a disk waits for as long as that disk hangs.
      await within(BEGIN_TIMEOUT_MS, Promise.race([inEffect.promise, injected]));
    }
    await this.#waitToBegin(trigger);
    if (trigger.kind.role === 'failure') {
      const recovered = expectRecovery(this.#soak, this.#node(trigger.node).name);
      const holds = [recovered];
      const hold = async (minimumMs = 0): Promise<void> => {
        holds.push(sleep(minimumMs));
        await Promise.all(holds);
      };
      active.push(this.#inject(trigger, hold));
      await recovered;
      await sleep(AFTERMATH_MS);
      await Promise.all(holds);
    } else {
      await this.#inject(trigger, () => sleep(trigger.durationMs));
      await sleep(AFTERMATH_MS);
    }
    end.resolve();
    await Promise.all(active);
  }

  async #waitToBegin({ awaitsEvent, delayMs }: PlannedFault): Promise<void> {
    if (awaitsEvent === undefined) return sleep(delayMs);
    const { events } = this.#soak.cluster;
    const seen = Promise.withResolvers<void>();
    const listener = ({ event }: { event: string }): void => (event === awaitsEvent ? seen.resolve() : undefined);
    events.on('log', listener);
    await within(EVENT_TIMEOUT_MS, seen.promise);
    events.off('log', listener);
  }

  #node(index: number): SoakNode {
    return this.#nodes[index % this.#nodes.length] as SoakNode;
  }

  /** A fault on a machine that is off would do nothing: it goes to the next one that is on, or is skipped and not counted. */
  async #inject(fault: PlannedFault, hold: (minimumMs?: number) => Promise<void>): Promise<void> {
    const { kind, durationMs, seed } = fault;
    const shift = this.#nodes.findIndex((_, offset) => this.#node(fault.node + offset).machine.isOn);
    if (shift < 0) return;
    const [node, other] = [this.#node(fault.node + shift), this.#node(fault.other + shift)];
    this.#soak.report.fault(kind.name, `${node.name} (other ${other.name}, ${durationMs} ms)`);
    const { graceMs } = this.#plan;
    await kind.inject({ ...this.#soak, node, other, random: new Choices(seed), graceMs, durationMs, hold });
  }
}
