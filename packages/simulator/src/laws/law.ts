/**
 * A law: what must hold in every run. Safety laws look at every event as it happens and keep what they need to know
 * themselves; liveness laws look at the world some time after the faults have stopped.
 */
import type { QueueUsage } from '@systole/kernel';
import type { WorldEvent } from '../reporting/world-event.ts';
import type { ClusterSettings } from '../plan/settings.ts';
import type { Service } from '../world/services/services.ts';

export interface Violation {
  readonly law: string;
  readonly at: number;
  readonly text: string;
}

/** What a law may look at beside the event itself. */
export interface TrueWorld {
  readonly now: number;
  readonly settings: ClusterSettings;
  isPowered(machine: number): boolean;
  nameOf(machine: number): string;
  machineOf(name: string): number | undefined;
  /** Machines that are remote nodes, by number. */
  readonly remoteMachines: readonly number[];
  /** Both run and are awake, and the way between them is open. */
  canReach(member: number, remote: number): boolean;
  /** Some machine's record of the CIB has this text. */
  isOnDisk(text: string): boolean;
  /** The last view of which the quorum device has a note; 0: none. */
  notedView(): number;
  /** What runs on a machine. */
  running(machine: number): readonly Service[];
  /** Ids of the processes on a machine, including those that were killed and have not exited. */
  processes(machine: number): readonly string[];
  /** It stands still, and the arbiter's vote that its daemon had has run out since: its next step will say so. */
  hasSleptThroughItsVote(machine: number): boolean;
  /** How full the queues of the daemon on a machine are; nothing, while it is down. */
  queueUsage(machine: number): readonly QueueUsage[];
}

export interface Law {
  /** `S1`, … as in `DESIGN.md`. */
  readonly id: string;
  readonly statement: string;
  /** A sentence when the event breaks the law. */
  see(event: WorldEvent, world: TrueWorld): string | undefined;
}
