/** Follows each event of an experiment to its fixed point, applies the laws, and reduces an experiment that violates one. */
import type { Decision, TransitionAction } from '@systole/pe';
import { currentEngine, type Engine } from '../support/released-engine.ts';
import { PaperCluster } from './cluster.ts';
import type { Crowd } from './crowd.ts';
import { stuckIn } from './exemptions.ts';
import { interruptionsHaveReasons, maintenanceIsRespected, type Reaction, troubledIn } from './interruptions.ts';
import {
  constraintsHold,
  describeAction,
  describeWorld,
  everythingRecovers,
  everythingRuns,
  explanationsAreTrue,
  moveIsObeyed,
  ordersHold,
  prerequisitesRun,
  retriesContinue,
  type Violation,
} from './laws.ts';
import { type Event, servicesIn, type Experiment } from './model.ts';
import { type Observer, settle, wait } from './settle.ts';

/** A retry is due within a minute. One that interrupts others waits five minutes, and a group may need two of them. */
const WAIT_SECONDS: Partial<Record<Event['type'], number>> = { wait: 70, 'faults end': 1000 };

export interface TrialOptions {
  /** Sees the cluster at each decision. */
  readonly onPlan?: (cluster: PaperCluster) => void;
  /** Repeats each decision among these unrelated resources. */
  readonly crowd?: Crowd | undefined;
}

export interface Trial {
  /** The number of fixed points that were checked. */
  readonly situations: number;
  readonly violations: readonly Violation[];
  readonly transcript: readonly string[];
}

const describeEvent = (event: Event): string =>
  [
    event.type,
    'member' in event ? event.member : 'service' in event ? event.service.id : [],
    'node' in event ? event.node : [],
    'isEverywhere' in event && event.isEverywhere ? 'everywhere' : [],
  ]
    .flat()
    .join(' ');

/** Ends with the first event that violates a law. */
export function tryExperiment(engine: Engine, experiment: Experiment, { onPlan, crowd }: TrialOptions = {}): Trial {
  const cluster = new PaperCluster(engine, experiment);
  const scores = `promotion scores ${experiment.promotionScores.join(' ')}, and ${experiment.primaryBonus} more for a primary`;
  const transcript = [cluster.script, scores];
  const violations: Violation[] = [];
  let situations = 0;
  for (const event of [undefined, ...experiment.events]) {
    const [before, stuck, troubled] = [cluster.world, stuckIn(cluster), troubledIn(cluster)];
    if (event !== undefined && !cluster.apply(event)) continue;
    const transitions: TransitionAction[][] = [];
    const observer: Observer = {
      planned: (decision) => {
        onPlan?.(cluster);
        transitions.push([]);
        violations.push(
          ...ordersHold(decision, cluster.relations),
          ...(crowd?.changesNothing(cluster, experiment, decision) ?? []),
        );
      },
      executing: (action) => {
        violations.push(...prerequisitesRun(action, cluster));
        transitions.at(-1)?.push(action);
      },
    };
    const seconds = event && WAIT_SECONDS[event.type];
    const last = seconds === undefined ? settle(cluster, observer) : wait(cluster, seconds, observer);
    transcript.push(
      `== ${event === undefined ? 'cold start' : describeEvent(event)}`,
      ...transitions.flatMap(describeTransition),
      `   ${describeWorld(cluster.world)}`,
    );
    situations++;
    violations.push(...hasSettled(last));
    // This checkout's explanations do not fit the decisions of another release.
    if (violations.length === 0 && engine === currentEngine) violations.push(...explanationsAreTrue(last, cluster));
    if (violations.length === 0) violations.push(...constraintsHold(cluster), ...everythingRuns(cluster));
    if (violations.length === 0 && event !== undefined) {
      const both = { stuck: stuck.union(stuckIn(cluster)), troubled: troubled.union(troubledIn(cluster)) };
      violations.push(...reactionIsRight({ experiment, event, before, done: transitions.flat(), ...both }, cluster));
    }
    if (violations.length > 0) break;
    if (event?.type === 'move') cluster.finishMove(event.service);
  }
  return { situations, violations, transcript };
}

function describeTransition(actions: readonly TransitionAction[]): readonly string[] {
  const shown = actions.filter(({ operation }) => operation !== 'monitor' && operation !== 'cancel');
  return shown.length === 0 ? [] : [`   ${shown.map(describeAction).join(', ')}`];
}

function* hasSettled(last: Decision): Iterable<Violation> {
  const actions = PaperCluster.sequenceOf(last);
  if (actions.length > 0) yield ['never settles', actions.map(describeAction).join(', ')];
}

function* reactionIsRight(reaction: Reaction, cluster: PaperCluster): Iterable<Violation> {
  const { experiment, event, done } = reaction;
  yield* interruptionsHaveReasons(reaction, cluster);
  yield* maintenanceIsRespected(reaction, cluster);
  // Infinite stickiness ties with the score of a move.
  if (event.type === 'move' && experiment.stickiness < Infinity)
    yield* moveIsObeyed(event.service, event.node, cluster);
  if (event.type === 'wait' && experiment.isSelfHealing) yield* retriesContinue(done, cluster);
  if (event.type === 'faults end' && experiment.isSelfHealing) yield* everythingRecovers(cluster);
}

function* smallerExperiments(experiment: Experiment): Iterable<Experiment> {
  const { services, constraints, events } = experiment;
  for (const service of services) {
    yield {
      ...experiment,
      services: services.filter((one) => one !== service),
      constraints: constraints.filter(({ relations }) => !relations.flatMap(servicesIn).includes(service)),
      events: events.filter((event) => !('service' in event) || event.service !== service),
    };
  }
  for (const index of events.keys()) yield { ...experiment, events: events.toSpliced(index, 1) };
  for (const index of constraints.keys()) yield { ...experiment, constraints: constraints.toSpliced(index, 1) };
  if (experiment.isSelfHealing) yield { ...experiment, isSelfHealing: false };
  if (experiment.hasThreshold) yield { ...experiment, hasThreshold: false };
}

/** The transcript of the smallest experiment found that still violates the law. */
export function reducedExample(
  engine: Engine,
  experiment: Experiment,
  law: string,
  options: TrialOptions = {},
): string {
  for (const smaller of smallerExperiments(experiment))
    if (tryExperiment(engine, smaller, options).violations.some(([name]) => name === law))
      return reducedExample(engine, smaller, law, options);
  const { transcript, violations } = tryExperiment(engine, experiment, options);
  return [...transcript, `!! ${violations.find(([name]) => name === law)?.join(': ')}`].join('\n');
}
