/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import { INFINITY } from '@systole/cib';
import { type Decision, primitivesOf } from '@systole/pe';
import { disturbedBy } from '../../packages/pe/src/repair/compare-plans.ts';
import {
  excess,
  gainOf,
  runningServices,
  plannedNode,
  supplyOf,
  willBePromoted,
} from '../../packages/pe/src/repair/supply.ts';
import type { Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

const changesActions = ({ aspect }: Comparison): boolean => aspect === 'actions' || aspect === 'idle';
const gains = ({ before, after }: Comparison): boolean =>
  excess(supplyOf(after.plan), supplyOf(before.plan)).length > 0;
const loses = ({ before, after }: Comparison): boolean =>
  excess(supplyOf(before.plan), supplyOf(after.plan)).length > 0;
const only = ({ details }: Comparison, pattern: RegExp): boolean => details.every((line) => pattern.test(line));

/** The plan runs a dependent on a node where the clone that it must run with is incomplete or in another role. */
function breaksColocation({ constraints, plan }: Decision): boolean {
  return constraints.colocations.some(({ score, primary, primaryRole, dependent, dependentRole }) => {
    if (score < INFINITY || primary.kind !== 'clone') return false;
    const tails = primary.children.flatMap((unit) => primitivesOf(unit).slice(-1));
    const served = tails
      .filter((one) => primaryRole !== 'Promoted' || willBePromoted(plan, one))
      .map((one) => plannedNode(plan, one));
    return primitivesOf(dependent)
      .filter((one) => one.replica === undefined || one.replica.container === one)
      .filter((one) => dependentRole !== 'Promoted' || willBePromoted(plan, one))
      .map((one) => plannedNode(plan, one))
      .some((node) => node !== undefined && !served.includes(node));
  });
}

const migrates = ({ transition }: Decision): boolean =>
  transition.actions.some(({ operation }) => operation === 'migrate_from');

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

const machinesOf = ({ clusterState }: Decision): string =>
  clusterState.nodes.map(({ connection }) => connection?.launcher?.id).join();

const isAdvisedAway = ({ constraints }: Decision): boolean =>
  constraints.colocations.some(
    ({ score, primary, dependentRole }) =>
      score < 0 &&
      score > -INFINITY &&
      (primary.kind === 'clone' || primary.kind === 'bundle' || dependentRole === 'Promoted'),
  );

/** Only the release stops an unpromoted instance of a clone whose promoted role another resource avoids. */
const sparesReplica = ({ before, after }: Comparison): boolean =>
  disturbedBy(after.plan, before.plan).some(
    (one) =>
      one.role === 'Unpromoted' &&
      before.constraints.colocations.some(
        ({ score, primary, primaryRole }) =>
          score < 0 && primaryRole === 'Promoted' && primitivesOf(primary).includes(one),
      ),
  );

type Test = (comparison: Comparison) => boolean;

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {
  'a service that was down runs': (one) =>
    changesActions(one) && gainOf(one.before.plan, one.after.plan) === 'service' && !loses(one),
  'a clone gets a primary despite an advisory anti-colocation': (one) =>
    changesActions(one) && gainOf(one.before.plan, one.after.plan) === 'service' && isAdvisedAway(one.after),
  'a colocation holds on each node': (one) => changesActions(one) && breaksColocation(one.before),
};

const others: Readonly<Record<string, Test>> = {
  'another instance runs': (one) => changesActions(one) && gains(one) && !loses(one),
  'a running service is kept': (one) => {
    const running = runningServices(one.after.clusterState);
    const lost = excess(supplyOf(one.before.plan), supplyOf(one.after.plan));
    return changesActions(one) && gains(one) && !lost.some((key) => running.has(key));
  },
  'less is interrupted': (one) =>
    changesActions(one) &&
    !loses(one) &&
    disturbedBy(one.after.plan, one.before.plan).length > 0 &&
    disturbedBy(one.before.plan, one.after.plan).length === 0,
  'an advisory anti-colocation settles': (one) =>
    (changesActions(one) || one.aspect === 'inputs') && isAdvisedAway(one.after),
  'a replica keeps its node': (one) => changesActions(one) && sparesReplica(one),
  'an instance has another number': (one) =>
    one.aspect === 'inputs' && only(one, /: meta\.(?:clone|notify_\w+_resource)=/u),
  'nothing starts on a replica in standby': (one) =>
    one.kind.endsWith("(the release's plan is unsafe)") &&
    one.after.clusterState.nodes.some(({ isStandby, kind }) => isStandby && kind === 'guest'),
  'a migration obeys its orders': (one) =>
    migrates(one.before) &&
    (one.aspect === 'order'
      ? only(one, /^\+stop \S+ < /u)
      : changesActions(one) && one.before.messages.some(({ text }) => text.startsWith('ordering cycle'))),
  'a guest stays with its machine': (one) => machinesOf(one.before) !== machinesOf(one.after),
  'the engine orders a shutdown': (one) =>
    (one.aspect === 'order' || one.aspect === 'pending') && only(one, /^\+(?:.* < )?do_shutdown/u),
};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
