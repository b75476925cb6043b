/** Prepares the policy engine's input for a prediction, and turns the stranded services into problems with a fix each. */
import { isOutsidePair, notSetUp, postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { LossProblem, WeakPoint } from '@systole/api';
import {
  type Cib,
  clusterOption,
  type Colocation,
  commandFor,
  INFINITY,
  plainIds,
  temporaryConstraint,
  type Volume,
  constraintPurpose,
  volumeNodesOf,
  volumesOf,
  canTakeOver,
  isSwitchoverTarget,
} from '@systole/cib';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import {
  type Obstacle,
  type StrandedCause,
  type StrandedServices,
  withBans,
} from '@systole/diagnostics/decision/prediction';
import { describeReplicas, type Replica, replicaAdvice, unfitReplicas } from '@systole/diagnostics/findings/replicas';
import { sh } from '@systole/kernel';
import { localDataObstacle } from './local-data.ts';
import { listed, type LossFacts, namesListedMax } from './loss-facts.ts';
import type { Missing } from './missing-software.ts';
import { stoppedNeedOf } from './stopped-needs.ts';

/** Bans resources from the nodes that lack their software. Probes are disabled, because the caller may have removed their results. */
export function predictionInput({ cib, report }: LossFacts, missing: readonly Missing[]): Cib {
  const running = new Set(
    report.resources
      .filter(({ role }) => role !== 'Starting')
      .flatMap(({ rsc, nodes }) => nodes.map((node) => `${node} ${rsc}`)),
  );
  const bans = missing.filter(
    ({ resource, node, isProbed = false }) => !isProbed && !running.has(`${node} ${resource}`),
  );
  const byId = new Map(
    bans.map(({ node, resource, bundle = resource }) => [`${node} ${bundle}`, { node, resource: bundle }]),
  );
  const { configuration, ...rest } = withBans(cib, [...byId.values()]);
  const name = 'enable-startup-probes';
  const options = [
    ...configuration.options.map((set) => ({ ...set, pairs: set.pairs.filter((pair) => pair.name !== name) })),
    { id: 'resilience-options', pairs: [{ name, value: 'false' }] },
  ];
  const constraints = [...configuration.constraints, ...addressColocations(missing)];
  return { ...rest, configuration: { ...configuration, options, constraints } };
}

/** An address that is banned from an unreachable instance must not count as recovered on a node without any instance. */
function addressColocations(missing: readonly Missing[]): readonly Colocation[] {
  const clones = new Map(
    missing.flatMap(({ resource, clone }) => (clone === undefined ? [] : [[resource, clone] as const])),
  );
  return [...clones].map(([resource, clone]) => ({
    kind: 'colocation',
    id: `${resource}-requires-${clone}`,
    score: INFINITY,
    dependent: resource,
    primary: clone,
  }));
}

/** An obstacle that applies to every other node. */
const ownObstacleOf = (facts: LossFacts, resource: string): WeakPoint | undefined =>
  localDataObstacle(facts, resource) ?? stoppedNeedOf(facts, resource);

/** The replicas on the other nodes, if none can take over. An asynchronous one comes last, because it works as intended. */
const unfitSuccessors = ({ report }: LossFacts, resource: string, lost: string): readonly Replica[] =>
  unfitReplicas(report.resources, resource, canTakeOver, [lost]).toSorted(
    (a, b) => Number(isSwitchoverTarget(a.replication)) - Number(isSwitchoverTarget(b.replication)),
  );

/** One problem for each distinct fix. Resources that are stranded only because they depend on others count towards the first. */
export function placementProblems(
  facts: LossFacts,
  lost: string,
  { resources, causes }: StrandedServices,
  missing: readonly Missing[],
): readonly LossProblem[] {
  const [firstCause] = causes;
  if (firstCause === undefined) return [];
  const diagnosed = causes.flatMap((cause) => {
    const absent = missing.filter(({ resource, node }) => resource === cause.resource && node !== lost);
    const fix = ownObstacleOf(facts, cause.resource)?.fix ?? fixFor(facts, lost, cause, absent);
    return fix === undefined ? [] : [{ cause, absent, fix }];
  });
  const { resource } = firstCause;
  const names = namesIn(facts.report);
  const fallback = {
    cause: firstCause,
    absent: [],
    fix: `let another node run ${names.serviceOf(resource)}; for details, run: ${sh`systole explain ${namesIn(facts.report).serviceOf(resource)}`}`,
  };
  const groups = [...Map.groupBy(diagnosed.length === 0 ? [fallback] : diagnosed, ({ fix }) => fix).values()];
  const later = new Set(groups.slice(1).flatMap((group) => group.map(({ cause }) => cause.resource)));
  return groups.map(([first = fallback, ...more], index) => {
    const own = [first, ...more].map(({ cause }) => cause.resource);
    const affected = index === 0 ? [...new Set([...own, ...resources.filter((id) => !later.has(id))])] : own;
    const reasons = reasonsFor(first.cause, first.absent).slice(0, namesListedMax);
    const stale = unfitSuccessors(facts, first.cause.resource, lost).slice(0, namesListedMax);
    let why = reasons.length === 0 ? '' : ` (${reasons.join('; ')})`;
    if (stale.length > 0) why = `, because ${describeReplicas(stale)}`;
    const obstacle = ownObstacleOf(facts, first.cause.resource);
    if (obstacle !== undefined) why = `, because ${obstacle.text}`;
    const { isUnpromoted, staleSuccessor } = first.cause;
    const isPromotion = isUnpromoted && names.partOf(first.cause.resource)?.kind !== 'data';
    const outcome =
      staleSuccessor !== undefined && stale.length === 0
        ? `would be promoted on ${staleSuccessor.node}, although ${describeReplicas([staleSuccessor])}`
        : `could not be ${isPromotion ? 'promoted on another node' : 'recovered'}${why}`;
    return {
      kind: 'placement',
      text: `${listed(names.all(affected))} ${outcome}`,
      fix: first.fix,
      resources: affected,
    };
  });
}

export const drainProblems = (stranded: StrandedServices, names = plainIds): readonly LossProblem[] => [
  ...retryProblems(stranded, names),
  ...roleProblems(stranded),
];

/** After a failure, a retry is the best that the cluster can do. A planned drain should not depend on one. */
function retryProblems({ retried }: StrandedServices, names: ResourceNames): readonly LossProblem[] {
  if (retried === undefined) return [];
  const { resources, nodes } = retried;
  const text = `${listed(names.all(resources))} would depend on a retry on ${listed(nodes)}, after a recent failure there`;
  const fix = `fix the failure on ${listed(nodes)}, then run: ${commandFor(names, 'cleanup', resources[0] ?? '')}`;
  return [{ kind: 'placement', text, fix, resources, isDrainOnly: true, needsRetry: true }];
}

function roleProblems({ followingRole }: StrandedServices): readonly LossProblem[] {
  if (followingRole === undefined) return [];
  const { check, resources } = followingRole;
  const text = `${listed(resources)} would move only when the role check ${check} passes on another node`;
  const fix = 'before planned maintenance, switch the role to another node';
  return [{ kind: 'placement', text, fix, resources, isDrainOnly: true }];
}

function reasonsFor({ held, obstacles }: StrandedCause, absent: readonly Missing[]): readonly string[] {
  if (absent.length === 0 && obstacles.length === 0) return held;
  const checks = absent.flatMap(({ failedCheck }) => failedCheck?.text ?? []);
  const uninstalled = absent.filter(({ failedCheck }) => failedCheck === undefined);
  const byName = [...Map.groupBy(uninstalled, ({ what }) => what)].map(
    ([what, rows]) =>
      `${what === undefined ? '' : `${what} is `}not installed on ${listed(rows.map(({ node }) => node))}`,
  );
  const others = obstacles.filter(({ node }) => !absent.some((one) => one.node === node));
  return [...checks, ...byName, ...others.map(({ text }) => text)];
}

/** Undefined if the resource has no obstacle of its own. */
function fixFor(facts: LossFacts, lost: string, cause: StrandedCause, absent: readonly Missing[]): string | undefined {
  const { resource, obstacles, isUnpromoted } = cause;
  const unmanaged = unmanagedFix(facts, lost, resource);
  if (unmanaged !== undefined) return unmanaged;
  const [stale = cause.staleSuccessor] = unfitSuccessors(facts, resource, lost);
  if (stale !== undefined) return replicaAdvice(stale);
  const [first] = absent;
  if (first?.failedCheck !== undefined) return first.failedCheck.fix;
  if (first !== undefined) {
    const nodes = listed(absent.filter(({ what }) => what === first.what).map(({ node }) => node));
    const refresh =
      first.isProbed === true ? `, then run: ${commandFor(namesIn(facts.report), 'refresh', resource)}` : '';
    return `install ${first.what ?? `the agent and software of ${namesIn(facts.report).of(resource)}`} on ${nodes}${refresh}`;
  }
  const unavailable = facts.report.nodes.find(
    ({ name, state, standby = false, maintenance = false, standbyByFailure = false }) =>
      name !== lost &&
      state === 'online' &&
      (standby || maintenance) &&
      !standbyByFailure &&
      !obstacles.some(({ node, type }) => node === name && type !== undefined),
  );
  if (unavailable !== undefined) {
    const { name } = unavailable;
    const { procedure } = facts.cib.status;
    if (procedure?.node === name && procedure.restoresOnline === true && procedure.failure === undefined)
      return `wait until "${procedure.command}" has finished`;
    return unavailable.maintenance === true
      ? endMaintenanceOf(name)
      : `take ${name} out of standby: ${sh`systole node online ${name}`}`;
  }
  const [fix] = obstacles.flatMap((obstacle) => obstacleFix(facts, resource, obstacle) ?? []);
  if (fix !== undefined || !isUnpromoted) return fix;
  return `check that another instance of ${namesIn(facts.report).of(resource)} is in sync and may be promoted: ${sh`systole explain ${namesIn(facts.report).serviceOf(resource)}`}`;
}

const endMaintenanceOf = (node: string): string => `end the maintenance of ${node}: ${sh`systole node ready ${node}`}`;

function unmanagedFix({ cib, report }: LossFacts, lost: string, resource: string): string | undefined {
  if (clusterOption(cib.configuration, 'maintenance-mode')) return 'end maintenance mode: systole maintenance off';
  // The resources of a node in maintenance are managed again once it has been fenced.
  if (report.nodes.some(({ name, maintenance }) => name === lost && maintenance === true)) return undefined;
  const row = report.resources.find(({ rsc, managed }) => rsc === resource && !managed);
  if (row === undefined) return undefined;
  const host = report.nodes.find(({ name, maintenance }) => maintenance === true && row.nodes.includes(name));
  if (host !== undefined) return endMaintenanceOf(host.name);
  const id = row.within ?? resource;
  return row.flags.includes('maintenance')
    ? `end the maintenance of ${id}: ${sh`systole resource maintenance ${id} off`}`
    : `let the cluster manage ${id}: ${sh`systole resource manage ${id}`}`;
}

/** Undefined if both nodes are online, because the volume then has another obstacle. */
function absentCopyFix({ name, copies }: Volume, { nodes }: LossFacts['report'], spare: string): string | undefined {
  const absent = copies.find(({ node }) => !nodes.some((one) => one.name === node && one.state === 'online'))?.node;
  if (absent === undefined) return undefined;
  return `bring back ${absent}, which has the other copy of the data; if it is lost permanently, run: ${sh`systole service replace-node ${name} ${absent} ${spare}`} DEVICE`;
}

/** Undefined if both nodes are online, because the database then has another obstacle. */
function absentPeerFix({ configuration }: Cib, { nodes }: LossFacts['report'], resource: string): string | undefined {
  const absent = postgresqlPairs(configuration)
    .find(({ id }) => id === resource)
    ?.nodes.find((node) => !nodes.some((one) => one.name === node && one.state === 'online'));
  return (
    absent &&
    `bring back ${absent}, which has a copy of the data, or replace it: systole postgresql setup --standby NODE`
  );
}

function obstacleFix(
  { cib, report }: LossFacts,
  resource: string,
  { node, type, constraint = '', check }: Obstacle,
): string | undefined {
  const edit = `change or delete the constraint ${constraint}: ${sh`systole configure edit ${constraint}`}`;
  const cleanUp = (id: string): string =>
    `fix the failure on ${node}, then run: ${commandFor(namesIn(report), 'cleanup', id)}`;
  switch (type) {
    case 'failures':
    case 'selfHealing':
      return cleanUp(resource);
    case 'utilization':
      return 'add capacity or a node, or lower the utilization of the resources';
    case 'health':
      return `restore the health of ${node}; for details, run: ${sh`systole node show ${node}`}`;
    case 'location': {
      if (!cib.configuration.constraints.some(({ id }) => id === constraint)) return undefined;
      // The constraint keeps the resource off nodes that cannot serve it, so removing it is never the fix.
      if (check !== undefined)
        return `make the check ${check} pass on ${node}; if it passes on only one node by design, run: ${sh`systole resource meta ${check} set role-check true`}`;
      const volume = volumesOf(cib.configuration).find(
        (one) => volumeNodesOf(cib.configuration, one)?.id === constraint,
      );
      if (volume !== undefined) return absentCopyFix(volume, report, node);
      const own = cib.configuration.constraints.find(({ id }) => id === constraint);
      if (own !== undefined && constraintPurpose(own) === 'volume-nodes')
        return `bring a standby back, or add one: repeat the database's setup command with --standby ${node}`;
      if (isOutsidePair(cib.configuration, resource, node, constraint)) return absentPeerFix(cib, report, resource);
      if (constraint.endsWith(notSetUp('', node))) return 'add the standby: systole postgresql setup';
      const left = temporaryConstraint(constraint);
      return left === undefined ? edit : `remove the ban: ${commandFor(namesIn(report), 'clear', left.resource)}`;
    }
    case 'colocation': {
      const found = cib.configuration.constraints.find(({ id }) => id === constraint);
      return found?.kind === 'colocation' && (found.score ?? 0) < 0 ? `add a node, or ${edit}` : undefined;
    }
    default: {
      const isStandby = report.nodes.some(({ name, standbyByFailure }) => name === node && standbyByFailure === true);
      const failed = isStandby ? report.failures.find((failure) => failure.node === node)?.resource : undefined;
      return failed === undefined ? undefined : cleanUp(failed);
    }
  }
}
