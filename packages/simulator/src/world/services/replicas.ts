/** The true state of replication. An agent reports its replicas from the first fault of its resource on; until then it reports nothing. */
import type { Fault } from '../../plan/fault.ts';

type ReplicationFault = Extract<Fault, { kind: 'replication' }>;

export class Replicas {
  readonly #faults = new Set<ReplicationFault>();
  readonly #reporting = new Set<string>();
  /** See `ClusterSettings.hasFixedScores`. */
  readonly hasFixedScores: boolean;

  constructor(hasFixedScores: boolean) {
    this.hasFixedScores = hasFixedScores;
  }

  add(fault: ReplicationFault): void {
    this.#faults.add(fault);
    this.#reporting.add(fault.resource);
  }

  remove(fault: ReplicationFault): void {
    this.#faults.delete(fault);
  }

  heal(): void {
    this.#faults.clear();
  }

  isReported(resource: string): boolean {
    return this.#reporting.has(resource);
  }

  /** Defined while the instance on that machine receives no changes. */
  faultOf(machine: number, resource: string): ReplicationFault | undefined {
    return this.#faults.values().find((fault) => fault.resource === resource && fault.nodes.includes(machine));
  }
}
