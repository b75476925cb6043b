/**
 * Plans a round as a pure function of the seed and the round's number. There are two types:
 *
 * - `mixed`: faults of all kinds overlap at random. So much is allowed that mainly the safety oracles apply.
 * - `degraded`: a few degradations begin, then one failure or disturbance follows. The degradations last until the cluster
 *   has recovered, so it cannot pass by waiting them out.
 */
import { defaultGraceMs } from '@systole/cib';
import { type FaultKind, isTrigger } from './faults/fault.ts';
import { Choices } from './random.ts';

/** `fencing-grace` in the rounds that have a long one. */
const GRACE_MS = 10_000;

/** Log events that mark steps of a recovery. Some faults wait for one, to hit the cluster in the middle of it. */
const recoverySteps = ['fencing.requested', 'node.joined', 'dc.elected', 'transition.started', 'operation.done'];

export interface PlannedFault {
  readonly kind: FaultKind;
  /** An index into the nodes, counted from the DC. */
  readonly node: number;
  readonly other: number;
  readonly durationMs: number;
  /** The wait after the previous fault began. */
  readonly delayMs: number;
  /** Waits for this log event instead, if it comes soon enough. */
  readonly awaitsEvent: string | undefined;
  readonly seed: number;
}

export type RoundPlan = {
  readonly graceMs: number;
  /** Seeds the clients that change the configuration. Their changes could hide a stuck DC, so some rounds have none. */
  readonly writerSeed: number | undefined;
} & (
  | { readonly type: 'mixed'; readonly faults: readonly PlannedFault[] }
  | { readonly type: 'degraded'; readonly degradations: readonly PlannedFault[]; readonly trigger: PlannedFault }
);

export interface PlanInput {
  readonly seed: number;
  readonly round: number;
  readonly nodeCount: number;
  readonly kinds: readonly FaultKind[];
  /** Default: both, if `kinds` allows. */
  readonly type: RoundPlan['type'] | undefined;
}

export function planRound({ seed, round, nodeCount, kinds, type }: PlanInput): RoundPlan {
  const random = new Choices(Math.imul(seed, 1_000_003) + Math.imul(round, 7919));
  const indexes = Array.from({ length: nodeCount }, (_, index) => index);
  const except = (node: number): number => random.pick(indexes.filter((index) => index !== node));
  const anyNode = (): number => (random.chance(0.2) ? 0 : random.pick(indexes));
  const fault = (from: readonly FaultKind[], node: number, maxDurationMs: number): PlannedFault => ({
    kind: random.weighted(from),
    node,
    other: except(node),
    durationMs: random.between(200, maxDurationMs),
    delayMs: random.between(20, 1000),
    awaitsEvent: random.chance(0.2) ? random.pick(recoverySteps) : undefined,
    seed: random.seed(),
  });
  const writerSeed = random.chance(0.7) ? random.seed() : undefined;
  const degradations = kinds.filter(({ role }) => role === 'degradation');
  const triggers = kinds.filter(isTrigger);
  const isDegraded = type === undefined ? random.chance(0.5) && triggers.length > 0 : type === 'degraded';

  if (isDegraded) {
    const victim = anyNode();
    const count = degradations.length === 0 ? 0 : random.between(2, 5);
    const drawn = Array.from({ length: count }, () => fault(degradations, victim, 4000));
    const distinct = drawn.filter(({ kind }, index) => drawn.findIndex((each) => each.kind === kind) === index);
    const trigger = fault(triggers, except(victim), 4000);
    // A pause needs the grace period. After a failure it would postpone no-quorum-policy, and hide a needless loss of quorum.
    const graceMs = trigger.kind.role === 'disturbance' ? GRACE_MS : 0;
    return { type: 'degraded', graceMs, writerSeed, degradations: distinct, trigger };
  }
  const faults = Array.from({ length: random.between(8, 36) }, () =>
    fault(kinds, anyNode(), random.chance(0.02) ? 20_000 : 4000),
  );
  return { type: 'mixed', graceMs: random.pick([0, defaultGraceMs, GRACE_MS]), writerSeed, faults };
}
