/**
 * Planning while lost nodes are in their grace period.
 *
 * The policy engine is given a CIB in which those nodes are still present, so its plan contains nothing that follows from
 * their loss: no fencing, no stop of a dependent resource, no promotion. Work that is independent of the loss goes ahead.
 * The actions that need an absent node are then removed from the plan, together with those that are unsafe while it has not
 * been fenced.
 */
import { type Cib, clusterOption, INFINITY, type NodeState } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { agentName, historyName } from '../context/transition-action.ts';
import { type GracePeriod, unreachableMark } from '../member/fencing-grace.ts';
import { isPending, mayRun, newestOf, runsNothing } from '../status/may-run.ts';
import { editNodeState, nodeState, transientAttributes, withAttributes } from '../status/node-state.ts';
import { lastFailureId, mayActivate } from '../status/operations.ts';
import { withoutActions } from './without-actions.ts';

export const asIfPresent = (cib: Cib, periods: readonly GracePeriod[]): Cib =>
  periods.reduce(
    (before, { node, isRemote, attributes }) =>
      isRemote ? asIfReachable(before, node) : editNodeState(before, node, (state) => asMember(state, attributes)),
    cib,
  );

const asMember = (state: NodeState, attributes: NodeState['transientAttributes']): NodeState => ({
  ...state,
  inCluster: 'true',
  controller: 'online',
  join: 'member',
  transientAttributes: attributes,
});

/**
 * A remote node is fenced when its connection is banned from every member. The bans are therefore replaced by a preference for
 * the other members: one that can reach the node still takes over, and otherwise the connection is retried.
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
  return {
    ...cleared,
    configuration: { ...configuration, constraints: [...configuration.constraints, ...preferences] },
  };
}

/** Nodes that the plan fences although it takes them to be present, for example after a failed stop. */
export const fencedAnyway = ({ actions }: Transition, periods: readonly GracePeriod[]): readonly string[] =>
  periods.map(({ node }) => node).filter((node) => actions.some((action) => isFencing(action) && action.node === node));

const isFencing = ({ kind, operation }: TransitionAction): boolean => kind === 'fence' && operation !== 'on';

/** The part of a plan for `asIfPresent(cib)` that may run now. */
export function withoutAbsent(transition: Transition, cib: Cib, periods: readonly GracePeriod[]): Transition {
  const absent = new Set(periods.filter(({ isRemote }) => !isRemote).map(({ node }) => node));
  if (absent.size === 0) return transition;
  const needsAbsent = ({ node, via, source, target }: TransitionAction): boolean =>
    [node, via, source, target].some((name) => name !== undefined && absent.has(name));
  const endings = new Set(
    transition.actions
      .filter((action) => isEnding(action) && !needsAbsent(action) && endsActiveRole(action, cib))
      .map(roleKey),
  );
  // An absent node may have started resources that this partition does not know of: it was the DC, or it has quorum too.
  // Only a resource that is active here cannot be among them, so only such a resource may be restarted or moved.
  const isUnsafe = (action: TransitionAction): boolean => activates(action) && !endings.has(roleKey(action));
  const allowed = withoutActions(transition, (one) => !isFencing(one) && (needsAbsent(one) || isUnsafe(one)));
  return withoutEarlyNotifications(withoutHalfMoves(allowed, transition, cib), transition);
}

/**
 * A healthy resource is not stopped or demoted for a move or restart whose second half has to wait. It is if it has failed,
 * if its node is shutting down, or if such a stop waits for it.
 */
function withoutHalfMoves(allowed: Transition, whole: Transition, cib: Cib): Transition {
  const reversed = { ...allowed, orderings: allowed.orderings.map(([first, then]) => [then, first] as const) };
  const optional = new Set(withoutActions(reversed, (action) => isUrgent(action, cib)).actions);
  for (let rest = allowed; ;) {
    const kept = new Set(rest.actions);
    const held = whole.actions.filter((one) => one.kind === 'rsc' && mayActivate(one.operation) && !kept.has(one));
    const waiting = new Set(held.map(roleKey));
    const next = withoutActions(rest, (one) => isEnding(one) && optional.has(one) && waiting.has(roleKey(one)));
    if (next === rest) return rest;
    rest = next;
  }
}

/** Clone instances are not notified in advance of an operation that has to wait. */
function withoutEarlyNotifications(rest: Transition, whole: Transition): Transition {
  const operationsOf = ({ actions }: Transition): ReadonlySet<string> =>
    new Set(actions.filter(({ kind }) => kind === 'rsc').map((one) => `${one.operation} ${historyName(one)}`));
  const [planned, kept] = [operationsOf(whole), operationsOf(rest)];
  return withoutActions(rest, (action) => {
    if (action.operation !== 'notify' || action.meta['notify_type'] !== 'pre') return false;
    const announced = `${action.meta['notify_operation']} ${historyName(action)}`;
    return planned.has(announced) && !kept.has(announced);
  });
}

function isUrgent(action: TransitionAction, cib: Cib): boolean {
  const state = isEnding(action) ? nodeState(cib, action.node ?? '') : undefined;
  if (state === undefined) return false;
  const resource = historyName(action);
  const records = state.history.find(({ id }) => id === resource)?.operations ?? [];
  const failure = records.find(({ id }) => id === lastFailureId(resource));
  const hasFailed = records.every(({ intervalMs, callId }) => intervalMs > 0 || callId <= (failure?.callId ?? -1));
  return hasFailed || transientAttributes(state).has('shutdown');
}

/** Fence devices and connections to remote nodes do no harm if they are started twice. */
function activates(action: TransitionAction): boolean {
  const agent = agentName(action);
  return action.kind === 'rsc' && mayActivate(action.operation) && (agent === undefined || !runsNothing(agent));
}

const isEnding = ({ kind, operation }: TransitionAction): boolean =>
  kind === 'rsc' && (operation === 'stop' || operation === 'demote');

/** The same for the stop and the start of an instance, and for its demotion and promotion. */
const roleKey = (action: TransitionAction): string =>
  `${action.operation === 'promote' || action.operation === 'demote' ? 'promoted' : 'started'} ${action.instance ?? historyName(action)}`;

/** A stop or demotion of a resource that, by the last result from its node, is still active or promoted there. */
function endsActiveRole(action: TransitionAction, cib: Cib): boolean {
  const { operation, node = '' } = action;
  const history = nodeState(cib, node)?.history.find(({ id }) => id === historyName(action));
  if (history === undefined) return false;
  const operations = history.operations.filter((record) => record.intervalMs === 0 && !isPending(record));
  return mayRun({ ...history, operations }) && (operation === 'stop' || newestOf(operations)?.operation !== 'demote');
}
