/**
 * Runs a fault plan: builds the world, checks the laws after every event, waits for the cluster to converge, and shuts
 * it down gracefully.
 */
import type { Cib } from '@systole/cib';
import { type Epoch, epoch } from '@systole/kernel';
import type { ScheduleOutcome } from '@systole/crm';
import { tend } from '@systole/services/jobs/tend';
import { share } from './determinism/random-choices.ts';
import type { WorldEvent } from './reporting/world-event.ts';
import { safetyLaws } from './laws/all.ts';
import type { Violation } from './laws/shared/law.ts';
import { hasBlockedResource, Settlement } from './laws/liveness/l1-convergence.ts';
import { HEALING_MS } from './laws/liveness/l7-self-healing.ts';
import { endLossDrill, runLossDrill } from './loss-drill.ts';
import type { MakeNode } from './world/daemons/daemon-run.ts';
import { type MakeRemote, shippedRemote } from './world/daemons/remote-executors.ts';
import { WALL_ORIGIN } from './world/machines/machine.ts';
import { checkPlan } from './plan-check/check-plan.ts';
import type { FaultPlan } from './plan/fault-plan.ts';
import { recordEvent } from './reporting/describe-event.ts';
import { Transcript } from './reporting/transcript.ts';
import { VolumeRules } from './world/volumes/volume-rules.ts';
import { World } from './world/world.ts';

/** The code under test. The laws are themselves tested by substituting broken variants. */
export interface Subject {
  readonly makeNode: MakeNode;
  readonly schedule: (cib: Cib, at: Epoch) => ScheduleOutcome;
  /** Default: the production implementation. */
  readonly makeRemote?: MakeRemote;
  /** Default: the rules of the production agent. */
  readonly volumeRules?: VolumeRules;
  /** Default: the production implementation. */
  readonly tendJob?: typeof tend;
  /** A law that would report a defect first, although the test is about the law that notices its consequence. */
  readonly ignoredLaw?: string;
}

export interface RunResult {
  readonly plan: FaultPlan;
  /** The first violation, if any. */
  readonly violation: Violation | undefined;
  readonly transcript: Transcript;
  /** Equal for two runs only if their transcripts are identical. */
  readonly fingerprint: string;
  /** The running services after convergence, such as `n1 web0 started`. */
  readonly placement: readonly string[];
  readonly virtualMs: number;
  readonly events: number;
}

/**
 * Maximum time from the end of the faults to convergence: boots, fencing with its timeouts, failure timeouts and a
 * recheck.
 */
const SETTLE_MAX_MS = 150_000;
/** How long the cluster must stay converged. */
const STABLE_MS = 5000;
/** One seed in eight is observed for this long after convergence, enough for any periodic action to recur. */
const LONG_STABLE_MS = 60_000;
const LONG_STABLE_SHARE = 0.125;
/** Maximum time for all nodes to stop after a simultaneous shutdown. */
const SHUTDOWN_MAX_MS = 60_000;
/** The run fails if the cluster has not been set up by this time. */
const SETUP_MAX_MS = 70_000;

export function run(plan: FaultPlan, subject: Subject): RunResult {
  const transcript = new Transcript();
  let laws = safetyLaws(plan.settings, subject.schedule);
  const settlement = new Settlement();
  let violation: Violation | undefined;
  const broken = (law: string, text: string): void => {
    if (violation !== undefined || law === subject.ignoredLaw) return;
    violation = { law, at: world.now, text };
    transcript.add(world.now, '', `LAW ${law} BROKEN: ${text}`);
  };
  const see = (event: WorldEvent): void => {
    // Skip datagrams. They are most of the events, and laws and transcripts only concern their effects.
    if (event.type === 'seen' && event.seen.effect.type === 'transmit') return;
    recordEvent(event, world, transcript);
    settlement.see(event, world.now);
    // A restored cluster starts a new history, with its own view numbers and acknowledged changes.
    // S9 continues, because the faults that can delay a stop outlast the restore.
    if (event.type === 'disaster')
      laws = [
        ...safetyLaws(plan.settings, subject.schedule).filter(({ id }) => id !== 'S9'),
        ...laws.filter(({ id }) => id === 'S9'),
      ];
    for (const law of laws) {
      const text = law.see(event, world);
      if (text !== undefined) broken(law.id, text);
    }
  };
  const world = new World({
    plan,
    makeNode: subject.makeNode,
    makeRemote: subject.makeRemote ?? shippedRemote,
    volumeRules: subject.volumeRules ?? new VolumeRules(),
    tendJob: subject.tendJob ?? tend,
    schedule: (cib, at) => {
      const outcome = subject.schedule(cib, at);
      const [unsafe] = outcome.type === 'transition' ? checkPlan(cib, outcome) : [];
      if (unsafe !== undefined) broken('S70', `the policy engine made an unsafe plan: ${unsafe}`);
      return outcome;
    },
    see,
  });

  const leftToDo = (cib: Cib): readonly string[] => {
    const outcome = subject.schedule(cib, epoch(WALL_ORIGIN + world.now));
    if (outcome.type === 'failed') return [`the policy engine fails: ${outcome.message}`];
    return outcome.transition.actions
      .filter(({ kind }) => kind !== 'pseudo')
      .map(({ operation, key, node }) => `${key || operation} on ${node}`);
  };
  const isFine = (): boolean => violation === undefined;
  /** Runs for `ms`, or until a law is violated. */
  const advance = (ms: number): boolean => {
    const until = world.now + ms;
    while (isFine() && world.events.step(until)) continue;
    return isFine();
  };

  /** Runs the fault phase. */
  const endure = (): void => {
    while (isFine() && !world.isQuiet) {
      if (world.startedAt === undefined && world.now > SETUP_MAX_MS)
        broken('L1', 'the cluster was not set up: no quorate node knew all the others');
      else world.events.step(world.now + 60_000);
    }
  };

  /** Runs until the cluster has converged and stays converged. */
  const settle = (stableMs: number): void => {
    const quietAt = world.now;
    let stableSince: number | undefined;
    while (isFine()) {
      advance(500);
      const missing = settlement.missing(world, leftToDo);
      stableSince = missing === undefined ? (stableSince ?? world.now) : undefined;
      if (stableSince !== undefined && world.now - stableSince >= stableMs) return;
      const timeoutMs = SETTLE_MAX_MS + stableMs;
      if (world.now - quietAt > timeoutMs) {
        const what = missing ?? 'the cluster does not stay converged';
        broken('L1', `${timeoutMs / 1000} s after all faults have stopped: ${what}`);
      }
    }
  };

  const drill = (): void => {
    const text = runLossDrill({ plan, world, advance });
    if (text !== undefined) broken('L4', text);
    if (!isFine()) return;
    endLossDrill({ plan, world, advance });
    settle(0);
  };

  /** Shuts down all nodes at once. Without fencing, a node with a failed stop must not leave. */
  const shutDown = (): void => {
    const cib = world.cibOf(world.machines[0]?.id ?? 0);
    if (!plan.settings.fencing && cib !== undefined && hasBlockedResource(cib)) return;
    const requestedAt = world.now;
    if (isFine()) world.shutDown();
    while (isFine()) {
      advance(200);
      const left = settlement.leftBehind(world);
      if (left === undefined) return;
      if (world.now - requestedAt > SHUTDOWN_MAX_MS)
        broken('L2', `${SHUTDOWN_MAX_MS / 1000} s after all nodes were told to shut down: ${left}`);
    }
  };

  endure();
  if (plan.settings.selfHealing === true) advance(HEALING_MS);
  settle(share(plan.seed, 'rest') < LONG_STABLE_SHARE && plan.settings.careless !== true ? LONG_STABLE_MS : STABLE_MS);
  const placement = [...world.machines, ...world.remotes].flatMap(({ id, name }) =>
    world.services.running(id).map(({ instance, state }) => `${name} ${instance} ${state}`),
  );
  if (plan.settings.lossDrill === true && isFine()) drill();
  shutDown();
  return {
    plan,
    violation,
    transcript,
    fingerprint: transcript.fingerprint,
    placement,
    virtualMs: world.now,
    events: world.events.ran,
  };
}
