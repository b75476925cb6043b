/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import { type Cib, INFINITY, policyInput, statelessOnlyAttribute } from '@systole/cib';
import { type Decision, lacksFencing, primitivesOf, schedule } from '@systole/pe';
import { withAttributes } from '../../packages/crm/src/status/node-state.ts';
import { disturbedBy } from '../../packages/pe/src/repair/compare-plans.ts';
import { isKeptIn, pinsIn } from '../../packages/pe/src/repair/pins.ts';
import { needingRepair } from '../../packages/pe/src/repair/repair.ts';
import { excess, gainOf, goalKey, plannedNode, supplyOf } from '../../packages/pe/src/repair/supply.ts';
import { actionFacts, type Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

const changesActions = ({ aspect }: Comparison): boolean => aspect === 'actions' || aspect === 'idle';
const loses = ({ before, after }: Comparison): boolean =>
  excess(supplyOf(before.plan), supplyOf(after.plan)).length > 0;
const interruptsMore = ({ before, after }: Comparison): boolean => disturbedBy(before.plan, after.plan).length > 0;
const brokenPins = ({ plan }: Decision): number => pinsIn(plan).filter((pin) => !isKeptIn(plan, pin)).length;
const hasBackoffs = ({ clusterState }: Decision): boolean =>
  clusterState.primitives.some(({ backoffs }) => backoffs.size > 0);

type Test = (comparison: Comparison) => boolean;

/** Release 0.6.0 has the field `isStateless` in place of the recovery class. */
const hasNewStateless: Test = ({ before, after }) =>
  after.clusterState.primitives.some(
    ({ id, recoveryClass }) =>
      recoveryClass === 'stateless' &&
      Reflect.get(before.clusterState.instanceById.get(id) ?? {}, 'isStateless') === false,
  );

const avoidsRole = ({ constraints }: Decision, role: 'Promoted' | 'Unpromoted'): boolean =>
  constraints.colocations.some(({ score, primaryRole }) => score <= -INFINITY && primaryRole === role);

/** The goals that only the first decision meets. */
const metOnlyBy = (one: Decision, other: Decision): readonly string[] =>
  [...supplyOf(one.plan).keys()].filter((key) => !supplyOf(other.plan).has(key));

/** The promoted roles that must run with a resource that is stopped, and stays so. */
const abandonedIn = ({ constraints, plan }: Decision): readonly string[] =>
  constraints.colocations
    .filter(({ score, dependentRole }) => score >= INFINITY && dependentRole === 'Promoted')
    .filter(({ primary }) => primitivesOf(primary).every((one) => plannedNode(plan, one) === undefined))
    .flatMap(({ dependent }) => primitivesOf(dependent).map((one) => goalKey(one, true)));

/** The instances that a decision newly promotes, each with its node. */
const promotedBy = ({ placement }: Decision) =>
  placement.places.flatMap((place) =>
    place?.nextRole === 'Promoted' && place.node !== undefined && place.instance.role !== 'Promoted'
      ? [{ instance: place.instance, node: place.node }]
      : [],
  );

const promotesWithoutScore = (decision: Decision): boolean =>
  decision.constraints.colocations.some(({ dependentRole }) => dependentRole !== undefined) &&
  promotedBy(decision).some(
    ({ instance, node }) => node.attributes.get(`master-${instance.configId}`)?.startsWith('-') !== false,
  );

/**
 * The only difference is that the release promotes a primary that it moves to a node where it has no score yet. A score that
 * another instance has published on that node does not count.
 */
const movesPrimaryWithoutScore: Test = ({ aspect, details, before }) =>
  aspect === 'actions' &&
  before.placement.places.some((place) => {
    if (place?.nextRole !== 'Promoted' || place.node === undefined) return false;
    const { instance, node } = place;
    const { role, activeNodes, configId } = instance;
    const subject = `${configId}@${node.name}`;
    return (
      role === 'Promoted' &&
      !activeNodes.includes(node) &&
      (!node.attributes.has(`master-${configId}`) || node.running.some((other) => other.configId === configId)) &&
      before.constraints.colocations.some(
        ({ score, dependent, dependentRole }) =>
          score > 0 && score < INFINITY && dependentRole === 'Promoted' && primitivesOf(dependent).includes(instance),
      ) &&
      details.includes(`-promote ${subject}`) &&
      details.every((line) => /^(?:-promote|[+-]monitor\/\d+) (.*)$/u.exec(line)?.[1] === subject)
    );
  });

/** The current engine starts nothing more than the release, and plans the same actions if the DC does not mark any node. */
const stopsBeforeQuorumLoss: Test = ({ aspect, details, situation: { cib, now }, before, after }) => {
  const marked = after.clusterState.nodes.filter(({ statelessOnly }) => statelessOnly === 'quorum-ending');
  if (aspect !== 'actions' || marked.length === 0) return false;
  if (details.some((line) => /^\+(?:start|promote|migrate_to|reboot|off) /u.test(line))) return false;
  const unmarked = marked.reduce<Cib>(
    (rest, { name }) => withAttributes(rest, name, { [statelessOnlyAttribute]: null }),
    cib,
  );
  const [released, current] = [
    actionFacts(before.transition),
    actionFacts(schedule(policyInput(unmarked, 'recorded'), { now, timeZone: 'UTC' }).transition),
  ];
  return released.size === current.size && [...released.keys()].every((action) => current.has(action));
};

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {
  'A service that was down runs': (one) =>
    changesActions(one) && gainOf(one.before.plan, one.after.plan) === 'service' && !loses(one),
  'More resources are managed without a fence device': (one) =>
    lacksFencing(one.after.clusterState.options) && hasNewStateless(one),
  'A resource avoids only replicas that can run': ({ before, after }) =>
    avoidsRole(after, 'Unpromoted') && metOnlyBy(after, before).length > 0,
  'An instance runs without its promotion': ({ before, after }) =>
    avoidsRole(after, 'Promoted') && metOnlyBy(after, before).length > 0,
  'A colocated promotion ends with its primary': ({ before, after }) =>
    metOnlyBy(before, after).some((key) => abandonedIn(after).includes(key)),
};

/** The unmanaged resources on fenced nodes, and what depends on them through a group or a constraint. */
function lostWithUnmanaged({ clusterState, constraints, plan }: Decision): ReadonlySet<string> {
  const lost = new Set(
    clusterState.primitives.filter(
      ({ isManaged, activeNodes }) => !isManaged && activeNodes.some((node) => plan.accessOf(node).type === 'fenced'),
    ),
  );
  const links = [
    ...constraints.orders.filter(({ isInverse }) => !isInverse).map(({ first, then }) => [first, then] as const),
    ...constraints.colocations.map(({ primary, dependent }) => [[primary], [dependent]] as const),
  ].map((link) => link.map((side) => side.flatMap(primitivesOf)));
  for (const one of lost) {
    const dependents = links.flatMap(([first = [], then = []]) => (first.includes(one) ? then : []));
    const siblings = one.parent?.kind === 'group' ? primitivesOf(one.parent) : [];
    for (const next of [...dependents, ...siblings]) lost.add(next);
  }
  return new Set([...lost].map(({ configId }) => configId));
}

/** Nothing more is started or fenced, and only those resources are also stopped or demoted. */
const sparesDependentsOfLost: Test = ({ aspect, details, after }) => {
  const lost = lostWithUnmanaged(after);
  return (
    aspect === 'actions' &&
    lost.size > 0 &&
    details.every((line) => {
      const [, operation, resource = ''] =
        /^\+(start|promote|migrate_to|reboot|off|stop|demote) ([^:@]*)/u.exec(line) ?? [];
      return operation === undefined || (['stop', 'demote'].includes(operation) && lost.has(resource));
    })
  );
};

const others: Readonly<Record<string, Test>> = {
  'An unmanaged resource pins its prerequisites': (one) =>
    changesActions(one) && brokenPins(one.before) > brokenPins(one.after),
  'Nothing relies on an unmanaged resource that is being fenced': sparesDependentsOfLost,
  'Another instance runs': (one) =>
    changesActions(one) &&
    gainOf(one.before.plan, one.after.plan) === 'instance' &&
    !loses(one) &&
    !interruptsMore(one),
  'Less is interrupted': (one) =>
    changesActions(one) &&
    !loses(one) &&
    !interruptsMore(one) &&
    disturbedBy(one.after.plan, one.before.plan).length > 0,
  'A recovery starts on another node': (one) =>
    changesActions(one) &&
    (hasBackoffs(one.after) || needingRepair(one.after.plan).length > 0) &&
    !loses(one) &&
    one.details.every((line) => /^[+-](?:start|monitor|pre-start|post-start)\b/u.test(line)),
  'An unhealthy copy stays after three starts': (one) =>
    changesActions(one) &&
    !loses(one) &&
    one.after.clusterState.primitives.some(
      ({ backoffs }) => [...backoffs.values()].filter(({ wasUnhealthy }) => wasUnhealthy).length >= 2,
    ),
  'The next run comes at another time': (one) =>
    one.aspect === 'inputs' &&
    (hasBackoffs(one.after) || one.after.unfinished.length > 0) &&
    one.details.every((line) => line.includes('settings: recheckBy=')),
  'More resources are stateless': hasNewStateless,
  'Operations record that a resource is stateless': ({ aspect, details }) =>
    aspect === 'inputs' && details.every((line) => line.endsWith('meta.stateless=true')),
  'Operations record the revision of a hot standby': ({ aspect, details }) =>
    aspect === 'inputs' && details.every((line) => /meta\.(?:stateless=true$|standby_revision=)/u.test(line)),
  'A hot standby rolls': (one) => one.after.constraints.rolls.size > 0 && !loses(one),
  'A colocation does not replace a promotion score': (one) =>
    promotesWithoutScore(one.before) || movesPrimaryWithoutScore(one),
  'A primary is not displaced by a stopped service': ({ before, after }) =>
    after.clusterState.primitives.some(
      (one) => one.role === 'Promoted' && metOnlyBy(after, before).includes(goalKey(one, true)),
    ),
  'Services stop before a shutdown costs quorum': stopsBeforeQuorumLoss,
};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
