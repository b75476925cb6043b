/**
 * Tells resource agents that an operator has overridden quorum. The CIB may then lack changes that only the absent nodes have, so an
 * agent must not promote a replica on the strength of its attributes.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeRequest } from '@systole/node';

interface QuorumOverrideParts {
  /** The agents' state directory. */
  readonly agentState: string;
  readonly hasQuorum: () => boolean;
  /** How often quorum has been forced in this cluster. */
  readonly generation: () => number;
  readonly onError: (error: unknown) => void;
}

export class QuorumOverrideRecorder {
  readonly #parts: QuorumOverrideParts;
  #generation: number;
  #hadQuorum = false;

  constructor(parts: QuorumOverrideParts) {
    this.#parts = parts;
    this.#generation = parts.generation();
  }

  /** Call it before the node receives the request, so that no agent runs in between. */
  beforeRequest({ type }: Pick<NodeRequest, 'type'>): void {
    if (type === 'quorumProceed' || type === 'quorumForce') this.#record();
  }

  /** Notices a `quorum force` that was run on another member. */
  afterTurn(): void {
    const hadQuorum = this.#hadQuorum;
    this.#hadQuorum = this.#parts.hasQuorum();
    if (hadQuorum || !this.#hadQuorum) return;
    const generation = this.#parts.generation();
    if (generation > this.#generation) this.#record();
    this.#generation = generation;
  }

  /** Agents compare the file's modification time. */
  #record(): void {
    try {
      writeFileSync(join(this.#parts.agentState, 'quorum-overridden'), '\n');
    } catch (error) {
      this.#parts.onError(error);
    }
  }
}
