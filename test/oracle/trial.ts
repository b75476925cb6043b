/** Follows each event of an experiment to its fixed point, applies the laws, and reduces an experiment that violates one. */
import type { TransitionAction } from '@systole/pe';
import { currentEngine, type Engine } from '../support/released-engine.ts';
import { PaperCluster } from './cluster.ts';
import {
  constraintsHold,
  describeAction,
  describeWorld,
  everythingRuns,
  explanationsAreTrue,
  interruptionsHaveReasons,
  isHeldBack,
  ordersHold,
  prerequisitesRun,
  type Violation,
} from './laws.ts';
import { type Event, servicesIn, type Experiment } from './model.ts';

/** Each failed start, and each promotion score that an agent publishes, costs a transition. */
const TRANSITIONS_MAX = 16;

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
  ]
    .flat()
    .join(' ');

/** Ends with the first event that violates a law. `onPlan` sees the cluster before each decision. */
export function tryExperiment(engine: Engine, experiment: Experiment, onPlan?: (cluster: PaperCluster) => void): Trial {
  const cluster = new PaperCluster(engine, experiment);
  const scores = `promotion scores ${experiment.promotionScores.join(' ')}, and ${experiment.primaryBonus} more for a primary`;
  const transcript = [cluster.script, scores];
  const violations: Violation[] = [];
  let situations = 0;
  for (const event of [undefined, ...experiment.events]) {
    const before = cluster.world;
    const wasHeldBack = isHeldBack(cluster);
    if (event !== undefined && !cluster.apply(event)) continue;
    transcript.push(`== ${event === undefined ? 'cold start' : describeEvent(event)}`);
    const done: TransitionAction[] = [];
    for (let round = 1; ; round++) {
      onPlan?.(cluster);
      const decision = cluster.scenario.decide();
      const actions = PaperCluster.sequenceOf(decision);
      if (actions.length === 0) {
        // This checkout's explanations do not fit the decisions of another release.
        if (engine === currentEngine) violations.push(...explanationsAreTrue(decision, cluster));
        break;
      }
      if (round > TRANSITIONS_MAX) {
        violations.push(['never settles', actions.map(describeAction).join(', ')]);
        break;
      }
      violations.push(...ordersHold(decision, cluster.relations));
      const from = done.length;
      for (const action of actions) {
        violations.push(...prerequisitesRun(action, cluster));
        done.push(action);
        if (!cluster.execute(action)) break;
      }
      const shown = done.slice(from).filter(({ operation }) => operation !== 'monitor' && operation !== 'cancel');
      if (shown.length > 0) transcript.push(`   ${shown.map(describeAction).join(', ')}`);
    }
    transcript.push(`   ${describeWorld(cluster.world)}`);
    situations++;
    if (violations.length === 0 && !isHeldBack(cluster)) {
      violations.push(...constraintsHold(cluster), ...everythingRuns(cluster));
      if (event !== undefined && !wasHeldBack)
        violations.push(...interruptionsHaveReasons(experiment, event, before, done, cluster));
    }
    if (violations.length > 0) break;
  }
  return { situations, violations, transcript };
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
export function reducedExample(engine: Engine, experiment: Experiment, law: string): string {
  for (const smaller of smallerExperiments(experiment))
    if (tryExperiment(engine, smaller).violations.some(([name]) => name === law))
      return reducedExample(engine, smaller, law);
  const { transcript, violations } = tryExperiment(engine, experiment);
  return [...transcript, `!! ${violations.find(([name]) => name === law)?.join(': ')}`].join('\n');
}
