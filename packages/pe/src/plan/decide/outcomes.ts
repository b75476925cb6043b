/** Decides what happens to each instance in this transition. */
import type { Action } from '@systole/cib';
import { invariant } from '@systole/kernel';
import type { Instance, Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import type { PlanCause } from './cause.ts';
import { configuredDependencies } from './configured-dependencies.ts';
import { type Consequences, deriveConsequences } from './consequences.ts';
import { type Dependencies, indexDependencies } from './dependency.ts';
import { impliedDependencies } from './implied-dependencies.ts';
import { type Intent, intentOf, type Survey } from './intents.ts';
import { type Access, type AccessOf, nodeAccess } from './node-access.ts';
import { findObstacles } from './obstacles.ts';
import { findRenames, type Rename, renameDependency } from './renames.ts';
import type { Situation } from './situation.ts';
import { turnsIn } from './turns.ts';
import { nodesToUnfence } from './unfencing.ts';
import { findUnknowns } from './unknowns.ts';

/** An operation that is needed. It runs unless it has an obstacle. */
export interface Verdict {
  readonly cause: PlanCause;
  readonly obstacle: PlanCause | undefined;
}

export interface Outcome extends Readonly<Record<Action, Verdict | undefined>> {
  readonly instance: PrimitiveInstance;
  readonly target: Node | undefined;
  /** The source of a live migration, which takes the place of the stop and the start. */
  readonly migratesFrom: Node | undefined;
  /** The node whose copy is exempt from the stop and the start. */
  readonly survivesOn: Node | undefined;
  readonly reloads: boolean;
}

/** What was decided for each node and instance. */
export interface Outcomes extends Situation {
  readonly accessOf: AccessOf;
  readonly outcomeOf: (instance: PrimitiveInstance) => Outcome;
}

/** The outcomes, with the larger structures that are needed only until the steps have been ordered. */
export interface Decisions extends Survey, Outcomes {
  readonly dependencies: Dependencies;
  readonly renames: readonly Rename[];
}

export const runs = (verdict: Verdict | undefined): boolean => verdict !== undefined && verdict.obstacle === undefined;

/** For a trial that covers only some resources: the decisions about nodes that depend on the others. */
export interface Surroundings {
  /** Undefined for the remote and guest nodes whose connections are part of the trial. */
  readonly accessOf: (node: Node) => Access | undefined;
  readonly unfencing: Survey['unfencing'];
}

export function decide(situation: Situation, surroundings?: Surroundings): Decisions {
  const unknowns = findUnknowns(situation);
  const turns = turnsIn(situation);
  const ownAccess = nodeAccess(situation, unknowns);
  const accessOf: AccessOf = (node) => surroundings?.accessOf(node) ?? ownAccess(node);
  const decideBy = (access: AccessOf): Decisions => {
    const unfencing = surroundings?.unfencing ?? nodesToUnfence(situation, access, unknowns);
    return decideWith(situation, { ...situation, accessOf: access, unknowns, unfencing, turns });
  };
  const draft = decideBy(accessOf);
  const revised = situation.state.nodes.map((node) =>
    surroundings?.accessOf(node) === undefined ? revisedAccess(draft, node) : undefined,
  );
  if (revised.every((access) => access === undefined)) return draft;
  return decideBy((node) => revised[node.index] ?? accessOf(node));
}

/** A guest is fenced by the stop of its machine, and whether that happens is known only from the outcomes. */
function revisedAccess({ accessOf, outcomeOf }: Decisions, node: Node): Access | undefined {
  const launcher = node.connection?.launcher;
  if (launcher === undefined || launcher.copies.length === 0) return undefined;
  const { type } = accessOf(node);
  if (!runs(outcomeOf(launcher).stop)) return type === 'fenced' ? { type: 'unreachable' } : undefined;
  // The stops in a disconnected guest would wait for a connection that comes only after the machine has stopped.
  const isStranded = type === 'connecting' && node.running.length > 0;
  return isStranded ? { type: 'fenced', reason: { type: 'machineMustStop' } } : undefined;
}

function decideWith(situation: Situation, survey: Survey): Decisions {
  const intents = new Map<Instance, Intent>();
  for (const instance of situation.state.primitives) intents.set(instance, intentOf(survey, instance));
  const renames = findRenames(situation);
  const dependencies = indexDependencies([
    ...impliedDependencies(survey),
    ...configuredDependencies(situation),
    ...renames.map(renameDependency),
  ]);
  const obstacles = findObstacles(survey, intents.values());
  const consequences = deriveConsequences({ situation, intents, obstacles, dependencies });
  const outcomes = new Map<Instance, Outcome>();
  for (const [instance, intent] of intents) outcomes.set(instance, conclude(situation, intent, consequences));
  return { dependencies, renames, outcomeOf: lookupIn(outcomes), ...survey };
}

const lookupIn =
  (outcomes: ReadonlyMap<Instance, Outcome>): Decisions['outcomeOf'] =>
  (instance) => {
    const outcome = outcomes.get(instance);
    invariant(outcome !== undefined, 'every primitive has an outcome');
    return outcome;
  };

function conclude({ manages }: Situation, intent: Intent, { needed, prevented }: Consequences): Outcome {
  const { instance, target, wantsPromotion } = intent;
  // The serving copy restarts after all if something that it depends on does.
  const survivor = intent.hasStrays && needed.start.get(instance)?.type !== 'duplicate' ? undefined : intent.survivor;
  const verdict = (verb: Action): Verdict | undefined => {
    const cause = needed[verb].get(instance);
    return cause === undefined || !manages(instance) ? undefined : { cause, obstacle: prevented[verb].get(instance) };
  };
  const demote = verdict('demote');
  const stop = verdict('stop');
  const start = target === undefined ? undefined : verdict('start');
  return {
    instance,
    target,
    demote,
    stop,
    start,
    promote: wantsPromotion ? verdict('promote') : undefined,
    migratesFrom: stop === undefined ? intent.migratesFrom : undefined,
    survivesOn: runs(start) || !runs(stop) ? survivor?.node : undefined,
    reloads:
      intent.needsReload && (stop === undefined || (survivor !== undefined && runs(start))) && demote === undefined,
  };
}
