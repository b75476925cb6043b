/** Predicts which running services the policy engine could not recover after the loss of a node. */
import { canTakeOver, type Cib, type NodeState, policyInput, resourceIdOf } from '@systole/cib';
import { defined, invariant } from '@systole/kernel';
import { type ClusterState, type Decision, explain, inject, readClusterState, schedule, servicesIn } from '@systole/pe';
import { isKnownToRun, type Service } from '@systole/pe/services';
import { type Replica, replicasIn } from '../findings/replicas.ts';
import { executed } from './after-transition.ts';
import { namesOf } from './names.ts';
import { checkTestedBy, nodeChecks, withPassingChecks } from './node-checks.ts';
import { describeOwnConstraint } from './own-constraints.ts';
import { type Present, transitionsMax } from './plan.ts';
import {
  isPredictionBan,
  noneStranded,
  type Obstacle,
  type Predicted,
  type Prediction,
  type StrandedCause,
  type StrandedServices,
  withBans,
} from './prediction.ts';

type Planning = Parameters<typeof schedule>[1];

const causesMax = 10;
const scorePrefix = 'master-';

export function predict<Query extends Prediction>(query: Query, cib: Cib, present: Present): Predicted<Query> {
  if (query.type === 'nodeLoss') return strandedServices(cib, query.node, present) as Predicted<Query>;
  return (query.countsOnRetries === true ? settledWithRetries : settled)(cib, present) as Predicted<Query>;
}

/** Assumes that quorum holds and that fencing succeeds; the caller checks both. */
export function strandedServices(given: Cib, lostNode: string, present: Present): StrandedServices {
  const cib = policyInput(given, 'recorded');
  const state = readClusterState(cib, present);
  const stranded = strandedIn(state, lostNode, present);
  const roles = stranded.resources.length === 0 ? [] : nodeChecks(state).filter((one) => one.roleHolder === lostNode);
  if (roles[0] === undefined) return stranded;
  let best = stranded;
  for (const { name, isOnline } of state.nodes) {
    if (name === lostNode || !isOnline || best.resources.length === 0) continue;
    const promoted = readClusterState(policyInput(withPassingChecks(cib, roles, name), 'recorded'), present);
    const after = strandedIn(promoted, lostNode, present);
    if (after.resources.length <= best.resources.length) best = after;
  }
  const resources = stranded.resources.filter((id) => !best.resources.includes(id));
  return resources.length === 0 ? best : { ...best, followingRole: { check: roles[0].resource, resources } };
}

function strandedIn(state: ClusterState, lostNode: string, present: Present): StrandedServices {
  // A remote node's connection has the node's name, and is not a service that could run elsewhere.
  let services = servicesIn(state);
  const before = [...services.values()]
    .filter((one) => one.state === 'up' && !one.isFenceDevice && one.name !== lostNode)
    .map(({ name }) => name);
  // A passive site promotes no replica, so there the state of the replicas does not matter.
  const withPrimary = [...services.values()].filter(({ rows }) => rows.some(({ role }) => role === 'Promoted'));
  const stale = replicasIn(withPrimary.flatMap(({ rows }) => rows)).filter(
    ({ replication }) => !canTakeOver(replication),
  );
  const staleSuccessorOf = (name: string): Replica | undefined =>
    stale.find(({ resource, node }) => resource === name && services.get(name)?.servers.includes(node));
  const isServed = (name: string): boolean =>
    services
      .get(name)
      ?.servers.some(
        (server) => server !== lostNode && !stale.some((one) => one.resource === name && one.node === server),
      ) === true;
  const cib = withoutGuestScores(state, services, lostNode);
  const isMember = state.nodeByName.get(lostNode)?.kind === 'member';
  const failed = inject(
    isMember ? cib : withBans(cib, [{ node: lostNode }]),
    { nodesFailed: isMember ? [lostNode] : [], hasWatchdog: true, hasQuorum: true },
    present.now,
  );
  invariant(failed.ok, 'the lost node is part of the cluster');

  const missingAfter = (when: Planning): readonly string[] => {
    let missing: readonly string[] = [];
    for (let [after, round] = [failed.value, 0]; round < transitionsMax; round++) {
      const next = afterTransition(after, when);
      services = servicesIn(readClusterState(policyInput(next, 'recorded'), when));
      missing = before.filter((name) => !isServed(name));
      if (missing.length === 0 || next === after) break;
      after = next;
    }
    return missing;
  };
  const withoutRetries = missingAfter({ ...present, omitsRetries: true });
  const later = whenRetriesAreDue(state, present);
  if (withoutRetries.length === 0) return strandedReplicas(state, failed.value, lostNode, later);
  const hasBackoffs = state.primitives.some(({ backoffs }) => backoffs.size > 0);
  let resources = hasBackoffs ? missingAfter(later) : withoutRetries;
  const retried = doubtfulRetries(
    state,
    withoutRetries.filter((name) => !resources.includes(name)),
    lostNode,
  );
  if (resources.length === 0) return { ...strandedReplicas(state, failed.value, lostNode, later), ...retried };
  const decision = schedule(policyInput(failed.value, 'recorded'), later);
  const isUnpromoted = (name: string): boolean =>
    services.get(name)?.state === 'no-primary' || staleSuccessorOf(name) !== undefined;
  // A bundle is placed through its containers, so they have the cause.
  resources = resources.flatMap((name) => {
    const { rows = [] } = services.get(name) ?? {};
    const parts = isUnpromoted(name)
      ? []
      : rows.flatMap((row) => (row.parts === undefined ? [] : [...row.parts, row.id]));
    return parts.length === 0 ? [name] : [...parts, ...(rows[0]?.inside === undefined ? [] : [name])];
  });
  const causes = resources.slice(0, causesMax).map((resource) => ({
    resource,
    isUnpromoted: isUnpromoted(resource),
    ...defined({ staleSuccessor: staleSuccessorOf(resource) }),
    ...causeOf(decision, resource, lostNode),
  }));
  return { resources, causes, ...retried };
}

/**
 * A replica with its own address has its own clients, whom the other replicas do not serve. It counts as stranded only
 * if it has a spare host that cannot take it: without a spare, the bundle is designed to run with fewer replicas.
 */
function strandedReplicas(state: ClusterState, failed: Cib, lostNode: string, when: Present): StrandedServices {
  const containers = state.primitives.filter(
    (one) =>
      one.replica?.container === one &&
      one.replica.ip !== undefined &&
      one.replica.child?.isPromotable !== true &&
      one.activeNodes.some(({ name }) => name === lostNode),
  );
  if (containers.length === 0) return noneStranded;
  const decision = schedule(policyInput(failed, 'recorded'), when);
  const isSpare = ({ node, type, constraint = '' }: Obstacle): boolean =>
    state.nodeByName.get(node)?.kind === 'member' &&
    type !== 'notAllowed' &&
    (type !== 'location' || isPredictionBan(constraint));
  const stranded = containers.flatMap(({ id, replica }) => {
    const obstacles = causeOf(decision, id, lostNode).obstacles.filter(isSpare);
    const cause = { resource: id, isUnpromoted: false, held: [], obstacles };
    return obstacles.length === 0 ? [] : [{ cause, resources: [id, replica?.ip?.id ?? []].flat() }];
  });
  return {
    resources: stranded.flatMap(({ resources }) => resources),
    causes: stranded.slice(0, causesMax).map(({ cause }) => cause),
  };
}

/**
 * Fencing erases the attributes of the guests on a lost node, so a surviving replica is promoted before their instances have a
 * score again. An instance without a rival is assumed to publish the same score after its restart.
 */
function withoutGuestScores(
  { cib, nodes }: { readonly cib: Cib } & Pick<ClusterState, 'nodes'>,
  services: ReadonlyMap<string, Service>,
  lostNode: string,
): Cib {
  const guests = new Set(
    nodes
      .filter(({ connection }) => connection?.launcher?.activeNodes.some(({ name }) => name === lostNode))
      .map(({ name }) => name),
  );
  if (guests.size === 0) return cib;
  const survives = (row: Service['rows'][number]): boolean =>
    isKnownToRun(row) && row.nodes.some((node) => node !== lostNode && !guests.has(node));
  const isErased = (name: string): boolean =>
    name.startsWith(scorePrefix) &&
    services.get(resourceIdOf(name.slice(scorePrefix.length)))?.rows.some(survives) === true;
  const erased = (node: NodeState): NodeState => ({
    ...node,
    transientAttributes: node.transientAttributes.map((set) => ({
      ...set,
      pairs: set.pairs.filter(({ name = '' }) => !isErased(name)),
    })),
  });
  const states = cib.status.nodes.map((node) => (guests.has(node.name ?? node.id) ? erased(node) : node));
  return { ...cib, status: { ...cib.status, nodes: states } };
}

/** If a resource has also failed on the node where it now works, the cause was not in the nodes, and has ended. */
function doubtfulRetries(
  state: ClusterState,
  names: readonly string[],
  host: string,
): Pick<StrandedServices, 'retried'> {
  const doubtful = names.flatMap((name) => {
    const nodes = state.primitives
      .filter(({ configId }) => configId === name)
      .flatMap(({ backoffs }) => [...backoffs.keys()].map((node) => node.name));
    return nodes.length === 0 || nodes.includes(host) ? [] : [{ name, nodes }];
  });
  if (doubtful.length === 0) return {};
  return {
    retried: {
      resources: doubtful.map(({ name }) => name),
      nodes: [...new Set(doubtful.flatMap(({ nodes }) => nodes))],
    },
  };
}

/** Every retry is due within a minute. */
function whenRetriesAreDue({ primitives }: ClusterState, present: Present): Present {
  const times = primitives.flatMap(({ backoffs }) => [...backoffs.values()].map(({ retryAt }) => retryAt * 1000));
  return { ...present, now: times.reduce((a, b) => Math.max(a, b), present.now) };
}

/** The CIB after the cluster has carried out everything that it has to do, without counting on a retry. */
export const settled = (cib: Cib, present: Present): Cib => afterTransitions(cib, { ...present, omitsRetries: true });

/** The same, if the retries on nodes where resources have failed succeed too. */
const settledWithRetries = (cib: Cib, present: Present): Cib =>
  afterTransitions(cib, whenRetriesAreDue(readClusterState(policyInput(cib, 'recorded'), present), present));

function afterTransitions(given: Cib, when: Planning): Cib {
  let cib = given;
  for (let round = 0; round < transitionsMax; round++) {
    const next = afterTransition(cib, when);
    if (next === cib) break;
    cib = next;
  }
  return cib;
}

/** Returns the same object if there is nothing to do. */
function afterTransition(cib: Cib, when: Planning): Cib {
  const decision = schedule(policyInput(cib, 'recorded'), when);
  return decision.transition.actions.length === 0 ? cib : executed(cib, decision).cib;
}

function causeOf(decision: Decision, resource: string, lostNode: string): Pick<StrandedCause, 'held' | 'obstacles'> {
  const instances = explain(decision, resource, undefined, namesOf(decision))?.instances ?? [];
  const affected = instances.find(({ before }) => before.nodes.includes(lostNode)) ?? instances[0];
  const { held = [], nodes = [], after } = affected ?? {};
  const candidates = after?.node === undefined ? nodes.filter(({ node }) => node !== lostNode) : [];
  const { configuration } = decision.clusterState.cib;
  const obstacles = candidates.flatMap(
    ({ node, sentence, obstacle = `${node}: ${sentence}`, contributions }): readonly Obstacle[] => {
      const [worst] = contributions.filter(({ score }) => score < 0).toSorted((a, b) => a.score - b.score);
      if (worst?.type === 'limit') return [];
      const { type, constraint } = worst ?? {};
      const text = describeOwnConstraint(configuration, resource, node, constraint) ?? obstacle;
      const check = checkTestedBy(decision.clusterState, constraint ?? '', node)?.resource;
      return [{ node, text, ...defined({ type, constraint, check }) }];
    },
  );
  return { held, obstacles };
}
