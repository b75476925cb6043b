/**
 * What all parts of one engine share: who it is, what time it is in this step, where effects go. Set once a step by the
 * engine, read by its parts.
 */
import { type NodeId, type Random, StepContext } from '@systole/kernel';
import { type Configuration, type DerivedTiming, derivedTiming } from './configuration.ts';
import { Counters } from './counters.ts';
import type { QuorumPolicy } from './quorum-policy.ts';
import type { Seal } from '../wire/seal.ts';
import type { EngineEffect, EngineOptions } from './contract.ts';

/** Earlier than any instant: for "never". */
export const never = -1e12;
/** Later than any instant. */
export const forever = 1e15;

/** A feature: datagrams may say that they can wait (`wire/packet.ts`). Earlier software refuses those. */
export const readsPatience = 1;

/** Small, because the incarnation also serves as the approximate start time in milliseconds. */
const incarnationStepMax = 1024;

export class EngineContext extends StepContext<EngineEffect> {
  configuration: Configuration;
  timing: DerivedTiming;
  readonly self: NodeId;
  readonly seal: Seal;
  readonly random: Random;
  readonly policy: QuorumPolicy;
  readonly counters = new Counters();
  /** Tells this run of the node's daemon from earlier ones. */
  readonly incarnation: number;
  /** Of the run before; 0: none is known. */
  readonly previousIncarnation: number;
  readonly startedAt: number;
  /** Optional features of this software, as bits; a view has those that all members have. */
  readonly features = readsPatience;
  /** When the datagram that is being taken in reached this machine. */
  arrivedAt = never;
  /** Nodes ascending; their positions are the bits of membership masks. */
  #nodes: readonly NodeId[] = [];
  #index = new Map<NodeId, number>();
  /** The newest heartbeat of this node, and when each of the last ones was sent. */
  heartbeatNumber = 0;
  readonly #sentAt = new Float64Array(1024);
  /** Another machine has this node's name, by the others' last word: until then this one takes part in nothing. */
  nameTakenUntil: number | undefined;

  constructor(options: EngineOptions) {
    super(options.now);
    this.configuration = options.configuration;
    this.timing = derivedTiming(options.configuration.timing);
    this.self = options.configuration.self;
    this.seal = options.seal;
    this.random = options.random;
    this.policy = options.quorum;
    this.previousIncarnation = options.saved?.incarnation ?? 0;
    // If the clock is behind, a random step keeps a machine and a copy of its disk from choosing the same incarnation.
    this.incarnation =
      options.wall > this.previousIncarnation
        ? options.wall
        : this.previousIncarnation + 1 + options.random.integer(incarnationStepMax);
    this.startedAt = options.now;
    this.#sentAt.fill(never);
    this.configure(options.configuration);
  }

  configure(configuration: Configuration): void {
    this.configuration = configuration;
    this.timing = derivedTiming(configuration.timing);
    this.#nodes = configuration.nodes.toSorted((a, b) => a - b);
    this.#index = new Map(this.#nodes.map((node, index) => [node, index]));
  }

  get nodes(): readonly NodeId[] {
    return this.#nodes;
  }

  indexOf(node: NodeId): number | undefined {
    return this.#index.get(node);
  }

  report(event: string, fields: Readonly<Record<string, unknown>>): void {
    this.emit({ type: 'report', event, fields });
  }

  /** The number of the heartbeat being sent now. */
  nextHeartbeat(): number {
    this.heartbeatNumber += 1;
    this.#sentAt[this.heartbeatNumber % 1024] = this.now;
    return this.heartbeatNumber;
  }

  /** Echoes of those sent so far prove nothing any more: how long ago they were sent is not known. */
  forgetHeartbeats(): void {
    this.#sentAt.fill(never);
  }

  /** When own heartbeat `number` was sent; never, if it was not or too long ago to remember. */
  heartbeatSentAt(number: number): number {
    if (number <= 0 || number > this.heartbeatNumber || number <= this.heartbeatNumber - 1024) return never;
    return this.#sentAt[number % 1024] as number;
  }
}
