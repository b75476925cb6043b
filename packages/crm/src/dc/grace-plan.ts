/**
 * Planning while lost nodes are in their grace period.
 *
 * The policy engine is given a CIB in which those nodes are still present, so its plan contains nothing that follows from
 * their loss: no fencing, no stop of a dependent resource, no promotion. Work that is independent of the loss goes ahead.
 * The actions that need an absent node are then removed from the plan, together with those that are unsafe while it has not
 * been fenced. Stateless resources are the exception: they leave an absent node immediately. Leased ones follow when
 * their lease has expired.
 */
import {
  allPrimitives,
  type Cib,
  clusterOption,
  type Configuration,
  expiredLeases,
  fencingFailuresAttribute,
  hasLeaseExpired,
  INFINITY,
  type Location,
  metaAttribute,
  mustRunOnce,
  type NodeState,
  presumedOnline,
  recoveryClass,
  type Resource,
  unconditionalValues,
} from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { agentName, historyName } from '../contract/transition-action.ts';
import { type GracePeriod, type PlannedAbsence, unreachableMark } from '../member/fencing-grace.ts';
import { permitKey, rolesOf } from '../member/start-permits.ts';
import { asStopped, isPending, mayRun, newestOf, runsNothing } from '../status/may-run.ts';
import { editNodeState, nodeState, transientAttributes, withAttributes } from '../status/node-state.ts';
import { mayActivate } from '../status/operations.ts';
import { isEnding, roleKey, withoutPremature } from './premature-actions.ts';
import { withoutActions } from './without-actions.ts';

export const asIfPresent = (cib: Cib, periods: readonly GracePeriod[]): Cib =>
  periods.reduce(
    (before, { node, isRemote, attributes }) =>
      isRemote
        ? asIfReachable(before, node)
        : editNodeState(before, node, (state) => asMember(withoutStateless(state, cib), attributes)),
    cib,
  );

/** Shows the stateless resources as stopped, so that their recovery needs no action on the node. */
function withoutStateless(state: NodeState, { configuration }: Cib): NodeState {
  const movable = new Set(
    allPrimitives([...singles(configuration), ...statelessRoles(configuration)]).map(({ id }) => id),
  );
  const history = state.history.map((one) =>
    movable.has(one.id) && recoveryClass(configuration, one.id) === 'stateless' ? asStopped(one) : one,
  );
  return { ...state, history };
}

const asMember = (state: NodeState, attributes: NodeState['transientAttributes']): NodeState => ({
  ...state,
  inCluster: 'true',
  controller: 'online',
  join: 'member',
  other: { ...state.other, [presumedOnline]: 'true' },
  // Every member holds a copy of the cluster's record of failures, and only those of the present ones are current.
  transientAttributes: attributes.map((set) => ({
    ...set,
    pairs: set.pairs.filter(({ name }) => name !== fencingFailuresAttribute),
  })),
});

/**
 * A remote node is fenced when its connection is banned from every member. The bans are therefore replaced by a
 * preference for the other members: one that can reach the node still takes over, and otherwise the connection is
 * retried.
 */
function asIfReachable(cib: Cib, remote: string): Cib {
  const mark = unreachableMark(remote);
  const members = cib.status.nodes
    .filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true)
    .map((state) => ({ node: state.name ?? state.id, hasFailed: transientAttributes(state).has(mark) }));
  const cleared = members.reduce((before, { node }) => withAttributes(before, node, { [mark]: null }), cib);
  const { configuration } = cleared;
  // In an opt-in cluster a preference would also be a permission.
  if (!clusterOption(configuration, 'symmetric-cluster')) return cleared;
  const preferences = members
    .filter(({ hasFailed }) => !hasFailed)
    .map(({ node }) => ({
      kind: 'location' as const,
      id: `fencing-grace-${remote}-on-${node}`,
      resource: remote,
      node,
      score: INFINITY / 2,
      rules: [],
    }));
  return withConstraints(cleared, preferences);
}

export function withConstraints(cib: Cib, added: readonly Location[]): Cib {
  if (added.length === 0) return cib;
  const { configuration } = cib;
  return { ...cib, configuration: { ...configuration, constraints: [...configuration.constraints, ...added] } };
}

const singles = ({ resources }: Configuration): readonly Resource[] =>
  resources.filter(({ kind }) => kind === 'primitive' || kind === 'group');

/** The stateless clones whose promoted role has to move, like a resource that runs on one node. */
const statelessRoles = (configuration: Configuration): readonly Resource[] =>
  configuration.resources.filter(
    ({ kind, id, meta }) =>
      kind === 'clone' &&
      recoveryClass(configuration, id) === 'stateless' &&
      metaAttribute(unconditionalValues(meta), 'promotable'),
  );

/**
 * Bans for `asIfPresent(cib)`. A resource that has gone down during the wait is recovered on a node that is really present,
 * even if it would prefer an absent one.
 */
export function recoveryBans(cib: Cib, periods: readonly PlannedAbsence[]): readonly Location[] {
  const { configuration, status } = cib;
  const members = periods.filter(({ isRemote }) => !isRemote);
  if (members.length === 0) return [];
  const online = status.nodes.filter(({ inCluster }) => inCluster === 'true');
  const active = new Set(online.flatMap(({ history }) => history.filter(mayRun).map(({ id }) => id)));
  const isPermitted = (id: string): boolean =>
    members.some(({ permits }) => permits.counts.has(permitKey('started', id)));
  const down = [...allPrimitives(singles(configuration)), ...statelessRoles(configuration)]
    .map(({ id }) => id)
    .filter((id) => recoveryClass(configuration, id) === 'stateless' || (!active.has(id) && isPermitted(id)));
  const expiredOn = (node: string): readonly string[] => {
    const ended = new Set(expiredLeases(nodeState(cib, node)).flatMap(({ resources }) => resources));
    if (ended.size === 0) return [];
    return configuration.resources
      .filter((one) => allPrimitives([one]).some(({ id }) => ended.has(id)))
      .map(({ id }) => id);
  };
  return members.flatMap(({ node }) =>
    [...new Set([...down, ...expiredOn(node)])].map((resource): Location => ({
      kind: 'location',
      id: `fencing-grace-${node}-bans-${resource}`,
      resource,
      node,
      score: -INFINITY,
      rules: [],
    })),
  );
}

/** The nodes that the plan fences even though it assumes that they are present, for example after a failed stop. */
export const fencedAnyway = ({ actions }: Transition, periods: readonly GracePeriod[]): readonly string[] =>
  periods.map(({ node }) => node).filter((node) => actions.some((action) => isFencing(action) && action.node === node));

const isFencing = ({ kind, operation }: TransitionAction): boolean => kind === 'fence' && operation !== 'on';

/** The part of a plan for `asIfPresent(cib)` that may run now. */
export function withoutAbsent(transition: Transition, cib: Cib, periods: readonly PlannedAbsence[]): Transition {
  const members = periods.filter(({ isRemote }) => !isRemote);
  const absent = new Set(members.map(({ node }) => node));
  if (absent.size === 0) return transition;
  // A live migration must not begin unless it can be completed.
  const cutOff = new Set(transition.actions.filter(({ via = '' }) => absent.has(via)).map(({ node }) => node));
  const needsAbsent = ({ node, via, source, target }: TransitionAction): boolean =>
    [node, via, source, target].some((name) => name !== undefined && absent.has(name)) || cutOff.has(target);
  const here = transition.actions.filter((action) => !needsAbsent(action));
  const endings = here.filter((action) => isEnding(action) && endsActiveRole(action, cib));
  const moved = new Set(endings.map(roleKey));
  const counts = countsAfter(here.filter(activates), endings, cib);
  const isPermitted = (action: TransitionAction, key = keyOf(action)): boolean =>
    members.every(
      ({ node, permits }) =>
        permits.isUnrestricted ||
        (permits.counts.get(key) ?? 0) >= (counts.get(key) ?? 1) ||
        hasLeaseExpired(nodeState(cib, node), historyName(action)),
    );
  // An absent node may have started resources that this partition does not know of: it was the DC, or it has quorum too.
  // A resource cannot be among them if it is active here, if it has a permit, or if its lease there has expired.
  const isUnsafe = (action: TransitionAction): boolean =>
    activates(action) &&
    mustRunOnce(recoveryClass(cib.configuration, historyName(action))) &&
    !moved.has(roleKey(action)) &&
    !isPermitted(action);
  const allowed = withoutActions(transition, (one) => !isFencing(one) && (needsAbsent(one) || isUnsafe(one)));
  return withoutPremature(allowed, transition, cib);
}

const keyOf = (action: TransitionAction): string =>
  permitKey(
    action.operation === 'promote' || action.operation === 'demote' ? 'promoted' : 'started',
    historyName(action),
  );

/** How many instances of each resource hold each role in this partition once the actions have run. */
function countsAfter(
  activations: readonly TransitionAction[],
  endings: readonly TransitionAction[],
  { status }: Cib,
): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const add = (key: string, count: number): unknown => counts.set(key, (counts.get(key) ?? 0) + count);
  for (const { history } of status.nodes.filter(({ inCluster }) => inCluster === 'true'))
    for (const entry of history) for (const role of rolesOf(entry)) add(permitKey(role, entry.id), 1);
  // The second half of a migration adds no further instance.
  for (const action of activations) add(keyOf(action), action.operation === 'migrate_from' ? 0 : 1);
  for (const action of endings) add(keyOf(action), -1);
  return new Map([...counts].map(([key, count]) => [key, Math.max(1, count)]));
}

/** Fence devices and connections to remote nodes do no harm if they are started twice. */
function activates(action: TransitionAction): boolean {
  const agent = agentName(action);
  return action.kind === 'rsc' && mayActivate(action.operation) && (agent === undefined || !runsNothing(agent));
}

/** A stop or demotion of a resource that, by the last result from its node, is still active or promoted there. */
function endsActiveRole(action: TransitionAction, cib: Cib): boolean {
  const { operation, node = '' } = action;
  const history = nodeState(cib, node)?.history.find(({ id }) => id === historyName(action));
  if (history === undefined) return false;
  const operations = history.operations.filter((record) => record.intervalMs === 0 && !isPending(record));
  return mayRun({ ...history, operations }) && (operation === 'stop' || newestOf(operations)?.operation !== 'demote');
}
