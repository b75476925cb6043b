/** Turns aimed faults into ordinary ones, which are all that the laws and the transcript see. */
import type { EventQueue } from '../determinism/event-queue.ts';
import { pick } from '../determinism/random-choices.ts';
import type { AimedFault } from '../plan/aimed-fault.ts';
import { type Fault, nodeFault, operatorFault } from '../plan/fault.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import { machineName } from './machines/machine-names.ts';

/** How long a fault waits for its command. */
const WAIT_MS = 5000;

export interface AimedFaultsParts {
  readonly seed: number;
  readonly events: EventQueue;
  /** The DC that has quorum, and the members of its partition. */
  readonly partition: () => { readonly dc: number | undefined; readonly members: readonly number[] };
  readonly runs: (machine: number, resource: string) => boolean;
  readonly inject: (fault: Fault) => void;
}

export class AimedFaults {
  readonly #parts: AimedFaultsParts;
  readonly #waiting = new Set<AimedFault>();

  constructor(parts: AimedFaultsParts) {
    this.#parts = parts;
  }

  add(fault: AimedFault): void {
    if (fault.on === undefined) return this.#fire(fault);
    this.#waiting.add(fault);
    this.#parts.events.after(WAIT_MS, () => this.#waiting.delete(fault));
  }

  see(event: WorldEvent): void {
    if (this.#waiting.size === 0 || event.type !== 'seen' || event.seen.part !== 'crm') return;
    const { effect } = event.seen;
    if (effect.type !== 'send' || effect.message.type !== 'perform') return;
    const { to, action } = effect.message;
    for (const fault of this.#waiting) {
      if (fault.on !== action.operation || fault.resource !== action.resource) continue;
      this.#waiting.delete(fault);
      // The DC is in the middle of a step, which only a network fault may interrupt.
      if (fault.action === 'partition') this.#fire(fault, to);
      else this.#parts.events.after(0, () => this.#fire(fault, to));
    }
  }

  #fire({ action, role, resource, forMs }: AimedFault, target?: string): void {
    const { seed, events, partition, runs, inject } = this.#parts;
    const { dc, members } = partition();
    const candidates = members.filter((node) => {
      const [isDc, isHost] = [node === dc, runs(node, resource)];
      const isTarget = machineName(node) === target;
      return { dc: isDc, host: isHost, follower: !isDc, spare: !isHost, bystander: !isDc && !isHost, target: isTarget }[
        role
      ];
    });
    if (candidates.length === 0) return;
    const node = pick(candidates, seed, 'aimed', events.now);
    inject(action === 'move' ? operatorFault({ type: 'move', resource, node }) : nodeFault(action, node, forMs));
  }
}
