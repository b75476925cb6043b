/**
 * State shared by all components of an engine: the node's identity, the time of the current step, and the effect
 * buffer. The engine updates it once per step.
 */
import { type NodeId, type QuorumPolicy, type Random, StepContext } from '@systole/kernel';
import { type Configuration, type DerivedTiming, derivedTiming } from './configuration.ts';
import { newCounters } from './counters.ts';
import { type Generation, savedGeneration } from './generation.ts';
import type { Seal } from '../wire/seal.ts';
import type { EngineEffect, EngineOptions } from './contract.ts';

/** A timestamp earlier than any real one, meaning "has never happened". */
export const never = -1e12;
/** A timestamp later than any real one, meaning "no deadline". */
export const forever = 1e15;

/** How many heartbeats in a row an idle node sends without reading its sockets (`heartbeat/prepared-heartbeat.ts`). */
export const preparedBeatsMax = 3;
/** In heartbeat intervals, more than the time between two reads of an idle node, and than the age of its echoes. */
export const unreadBeatsMax = preparedBeatsMax + 2;

/** Small, because the incarnation also serves as the approximate start time in milliseconds. */
const incarnationStepMax = 1024;

export class EngineContext extends StepContext<EngineEffect> {
  configuration: Configuration;
  timing: DerivedTiming;
  readonly self: NodeId;
  readonly seal: Seal;
  readonly random: Random;
  readonly policy: QuorumPolicy;
  readonly counters = newCounters();
  /** Distinguishes this run of the daemon from earlier runs on the same node. */
  readonly incarnation: number;
  /** The incarnation of the previous run; 0 if unknown. */
  readonly previousIncarnation: number;
  readonly startedAt: number;
  /** When the datagram being processed reached this machine. */
  arrivedAt = never;
  /** Node ids in ascending order. A node's index is its bit in membership masks. */
  #nodes: readonly NodeId[] = [];
  #index = new Map<NodeId, number>();
  /** The number of this node's latest heartbeat. `#sentAt` is a ring buffer of recent send times. */
  heartbeatNumber = 0;
  readonly #sentAt = new Float64Array(1024);
  /**
   * Set while peers report that another machine is using this node's name. This node takes no part in the cluster until
   * then.
   */
  nameTakenUntil: number | undefined;
  generation: Generation;
  /** Whether the cluster configuration has resources, as last reported by the application. */
  hasResources = false;
  /** See the input `preferred`. */
  preferred: readonly NodeId[] = [];
  /** A later generation has replaced this cluster. This node stays alone and without quorum until it restarts. */
  isSuperseded = false;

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
    this.generation = savedGeneration(options.saved);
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

  /** Allocates the next heartbeat number and records its send time. */
  nextHeartbeat(): number {
    this.heartbeatNumber += 1;
    this.#sentAt[this.heartbeatNumber % 1024] = this.now;
    return this.heartbeatNumber;
  }

  /** Discards the recorded send times, so that echoes of earlier heartbeats no longer confirm anything. */
  forgetHeartbeats(): void {
    this.#sentAt.fill(never);
  }

  /** Returns when this node sent heartbeat `number`, or `never` if it did not or the record has been overwritten. */
  heartbeatSentAt(number: number): number {
    if (number <= 0 || number > this.heartbeatNumber || number <= this.heartbeatNumber - 1024) return never;
    return this.#sentAt[number % 1024] as number;
  }
}
