/** The order of steps of different resources: dependencies, mutual exclusion and capacity. */
import { type Action, INFINITY } from '@systole/cib';
import { startCallsOf } from '../../observe/records.ts';
import { by, byNumber } from '@systole/kernel';
import type { RoleFilter } from '../../constraints/relations.ts';
import { type Instance, isReplicated, primitivesOf } from '../../observe/cluster-state.ts';
import { followsHotStandby } from '../../placement/links.ts';
import { siteOf } from '../../placement/primaries.ts';
import { hostOf } from '../decide/configured-dependencies.ts';
import type { Dependency } from '../decide/dependency.ts';
import { removedServices } from '../decide/renames.ts';
import { isActivation } from '../decide/verbs.ts';
import type { Steps } from '../steps/list-steps.ts';
import type { ResourceStep, Step, Task } from '../steps/step.ts';
import type { Rule, Sequencer } from './sequencer.ts';

export const orderDependencies: Rule = (sequencer, steps, { dependencies }) => {
  for (const dependency of dependencies.all) {
    const { first, firstVerb, then, thenVerb, order } = dependency;
    if (order === undefined || !first.some((one) => steps.of(one, firstVerb).length > 0)) continue;
    const ends = first.flatMap((one) => sequencer.end(one, firstVerb));
    const beginnings = then.flatMap((one) => sequencer.beginning(one, thenVerb));
    // A migration stops last, so it can rarely obey both directions of an optional order. That is no error.
    const yields =
      order === 'optional' && firstVerb === 'stop' && first.some((one) => steps.of(one, 'migrate_from').length > 0);
    sequencer.order(ends, beginnings, yields ? 'advisory' : order);
    if (steps.has('migrate_from')) orderMigrations(sequencer, steps, dependency);
  }
};

/** A dependent that restarts because a clone loses an instance comes back only when that instance is gone. */
export const orderWithdrawals: Rule = (sequencer, steps, { dependencies, outcomeOf }) => {
  const isWithdrawn = ({ instance }: ResourceStep): boolean => outcomeOf(instance).start?.obstacle !== undefined;
  for (const [clone, dependents] of dependencies.after.start) {
    const stops = isReplicated(clone) ? steps.of(clone, 'stop').filter(isWithdrawn) : [];
    if (stops.length === 0) continue;
    for (const { then, thenVerb, strength } of dependents)
      if (strength === 'lifetime') for (const one of then) sequencer.order(stops, steps.of(one, thenVerb), 'advisory');
  }
};

/** Clients leave a hot standby instance before it stops. */
export const leaveBeforeStandbyStops: Rule = (sequencer, steps, { constraints, targetOf }) => {
  for (const { dependent, primary } of constraints.colocations.filter(followsHotStandby)) {
    const isLeft = ({ node }: ResourceStep): boolean =>
      primitivesOf(dependent).some((one) => one.activeNodes.includes(node) && targetOf(one) !== node);
    const moves = steps.of(dependent, 'migrate_from', 'stop', 'start');
    sequencer.order(moves, steps.of(primary, 'stop').filter(isLeft), 'advisory');
  }
};

/** A hot standby instance must pass its check without the members that were removed from its group. */
export const stopFormerMembers: Rule = (sequencer, steps, { constraints, turns }) => {
  for (const instance of turns.restarting.keys()) {
    const clone = constraints.rolls.get(instance)?.formerMembers.get(instance);
    if (clone === undefined) continue;
    const starts = steps.of(clone, 'start').filter(({ node }) => instance.activeNodes.includes(node));
    sequencer.order(steps.of(instance, 'stop'), starts, 'advisory');
  }
};

/** A live migration is a stop and a start in one, so it waits for whatever either would wait for. */
function orderMigrations(
  sequencer: Sequencer,
  steps: Steps,
  { first, firstVerb, then, thenVerb, order }: Dependency,
): void {
  if (thenVerb !== 'start' && thenVerb !== 'stop') return;
  const migrations = then.flatMap((one) => steps.of(one, 'migrate_to', 'migrate_from'));
  if (migrations.length === 0) return;
  const awaited = first.flatMap((one): readonly Step[] => {
    const arrivals = steps.of(one, 'migrate_from');
    if (arrivals.length === 0) return sequencer.end(one, firstVerb);
    // If both migrate, the prerequisite goes first.
    return isActivation(firstVerb) ? arrivals : [];
  });
  sequencer.order(awaited, migrations, order);
}

/** A primitive's probe counts too, because it may find a copy that has to leave. */
const leaving = (role: RoleFilter): readonly Task[] =>
  role === 'Promoted' ? ['demote'] : role === 'Unpromoted' ? ['probe', 'stop', 'promote'] : ['probe', 'stop'];

const entering = (role: RoleFilter): readonly Task[] =>
  role === 'Promoted' ? ['promote'] : role === 'Unpromoted' ? ['start', 'demote'] : ['start'];

/** Resources that must not share a node or site do not overlap there while they trade places. */
export const orderExclusions: Rule = (sequencer, steps, decisions) => {
  for (const link of decisions.constraints.colocations) {
    if (link.score > -INFINITY) continue;
    const siteOfStep = ({ instance, node }: ResourceStep, verb: Action): ReturnType<typeof siteOf> =>
      siteOf(link, instance.replica?.child === instance ? (hostOf(decisions, instance, verb) ?? node) : node);
    const makeRoom = (one: Instance, role: RoleFilter, other: Instance, otherRole: RoleFilter): void => {
      const departures = Map.groupBy(
        steps.of(one, ...leaving(role)).filter(({ task }) => task !== 'probe' || one.kind === 'primitive'),
        (step) => siteOfStep(step, 'stop'),
      );
      const notices = sequencer.notices(one, 'post', role === 'Promoted' ? 'demote' : 'stop');
      for (const [site, arrivals] of Map.groupBy(steps.of(other, ...entering(otherRole)), (step) =>
        siteOfStep(step, 'start'),
      )) {
        const local = departures.get(site);
        if (local !== undefined) sequencer.order([...local, ...notices], arrivals, 'advisory');
      }
    };
    makeRoom(link.primary, link.primaryRole, link.dependent, link.dependentRole);
    makeRoom(link.dependent, link.dependentRole, link.primary, link.primaryRole);
  }
};

const usesCapacity = ({ instance }: ResourceStep): boolean => instance.utilization.size > 0;

/** Placement counts on the capacity that stops release. Migrations that swap nodes cannot both wait, hence advisory. */
export const orderCapacity: Rule = (sequencer, steps, { state }) => {
  if (state.options.placementStrategy === 'default') return;
  for (const node of state.nodes) {
    const starts = steps.on(node, 'start').filter(usesCapacity);
    const arrivals = starts.flatMap((start) => [start, ...steps.of(start.instance, 'migrate_to')]);
    sequencer.order(steps.on(node, 'stop').filter(usesCapacity), arrivals, 'advisory');
  }
};

/** The constraints of removed resources are gone. If one began to start after another had finished, it may depend on it. */
export const orderRemoved: Rule = (sequencer, steps, { state }) => {
  const stops = removedServices(state).flatMap((instance) => steps.of(instance, 'stop'));
  for (const local of Map.groupBy(stops, ({ node }) => node).values()) {
    const latestFirst = local.flatMap(startEvents).toSorted(by(({ time }) => -time, byNumber));
    let later: readonly Step[] = [];
    for (const { stop, isEnd } of latestFirst) {
      if (isEnd) sequencer.order(later, [stop]);
      else later = sequencer.afterAll([...later, stop], `${stop.instance.id}_and_later_stop_end`);
    }
  }
};

/** It has at most been probed. */
const isNew = ({ copies, histories }: ResourceStep['instance']): boolean =>
  copies.length === 0 &&
  histories.every(({ source }) => source.operations.every(({ operation }) => operation === 'monitor'));

/**
 * A resource that was renamed and changed in one step looks new, and only its agent relates it to the removed one. If the
 * removed one's successor has been recognized, no other resource needs to wait.
 */
export const orderReplacements: Rule = (sequencer, steps, { state, renames }) => {
  const recognized = new Set(renames.flatMap(({ before }) => before));
  const unmatched = removedServices(state).filter((one) => !recognized.has(one));
  for (const [type, removed] of Map.groupBy(unmatched, ({ agent }) => agent.type)) {
    const added = state.primitives.filter((one) => one.agent.type === type && isNew(one));
    const stops = removed.flatMap((instance) => steps.of(instance, 'stop'));
    const starts = added.flatMap((instance) => steps.of(instance, 'start'));
    sequencer.order(stops, starts, 'advisory');
  }
};

/** When the stopped copy's start began and ended, in half steps of the node's call ids. */
function startEvents(
  stop: ResourceStep,
): readonly { readonly stop: ResourceStep; readonly time: number; readonly isEnd: boolean }[] {
  const records = stop.instance.histories.find(({ node }) => node === stop.node)?.source.operations ?? [];
  const calls = records.flatMap((record) => startCallsOf(record) ?? []).at(-1);
  if (calls === undefined || calls.ended < calls.began) return [];
  return [
    { stop, time: 2 * calls.began, isEnd: false },
    { stop, time: 2 * calls.ended + 1, isEnd: true },
  ];
}
