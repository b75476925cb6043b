/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import {
  failsClients,
  isAddressAgent,
  reachabilityPrefix,
  restartCheckPrefix,
  startCallsName,
  unclaimedAddress,
} from '@systole/cib';
import { type Decision, isHotStandby } from '@systole/pe';
import type { Node } from '../../packages/pe/src/observe/cluster-state.ts';
import { verdictOn } from '../../packages/pe/src/observe/verdicts.ts';
import { unreadyReplicaBar } from '../../packages/pe/src/placement/promotion.ts';
import { removedServices } from '../../packages/pe/src/plan/decide/renames.ts';
import type { Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

type Test = (comparison: Comparison) => boolean;

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {
  'A default does not let a promoted role skip fencing': ({ before, after }) =>
    after.clusterState.primitives.some(
      ({ id, isPromotable, recoveryClass }) =>
        isPromotable &&
        recoveryClass === 'exclusive' &&
        before.clusterState.primitives.some((one) => one.id === id && one.recoveryClass !== 'exclusive'),
    ),
  'An address leaves an instance that clients cannot reach': ({ details, after: { clusterState } }) => {
    const isUnreachable = (node: Node): boolean =>
      clusterState.roots.filter(isHotStandby).some((clone) => failsClients(verdictOn(clone, node)));
    const addresses = clusterState.primitives.filter(
      ({ agent, activeNodes }) => isAddressAgent(agent) && activeNodes.some(isUnreachable),
    );
    return addresses.length > 0 && details.every((line) => addresses.some(({ id }) => line.includes(` ${id}@`)));
  },
};

const others: Readonly<Record<string, Test>> = {
  'An unclaimed address goes to a running or starting instance, as a last resort': ({ after }) =>
    after.clusterState.nodes.some(({ attributes }) =>
      attributes.keys().some((name) => name.startsWith(unclaimedAddress.prefix)),
    ),
  'A hot standby waits for the tests of its instances': ({ after: { clusterState, constraints, transition } }) =>
    clusterState.roots.filter(isHotStandby).some((clone) => {
      const has = (prefix: string): boolean =>
        clone.activeNodes.some(({ attributes }) => attributes.has(prefix + clone.id));
      if (constraints.rolls.has(clone)) return has(reachabilityPrefix) || has(restartCheckPrefix);
      if (transition.watches?.some(({ resource }) => resource === clone.id) === true) return true;
      return has(reachabilityPrefix) && clone.activeNodes.some((node) => verdictOn(clone, node)?.state !== 'reachable');
    }),
  'A service that needs a hot standby waits for an instance': ({ before, after }) =>
    after.clusterState.roots.some(isHotStandby) && after.constraints.orders.length > before.constraints.orders.length,
  'A rolling restart waits for the end of an address migration': ({ after }) =>
    after.constraints.rolls
      .values()
      .some(({ followers, outdated: [next] }) => followers.some(({ leftovers }) => leftovers.includes(next.node))),
  'A new resource waits for a removed one with the same agent': ({ aspect, details, after: { clusterState } }) =>
    (aspect === 'order' || aspect === 'pending') &&
    details.every((line) => line.startsWith('+')) &&
    removedServices(clusterState).some((removed) =>
      clusterState.primitives.some(({ agent, copies }) => agent.type === removed.agent.type && copies.length === 0),
    ),
  'A procedure does not hold back a rolling restart': ({ after }) =>
    after.clusterState.cib.status.procedure?.data?.['rolls'] !== undefined,
  'Redis receives the number of servers that can start': ({ aspect, details }) =>
    aspect === 'inputs' && details.every((line) => line.includes('meta.expected_instances=')),
  'A primary is not demoted for a replica without a promotion score': ({ before, after }) =>
    after.placement.promotionBars
      .entries()
      .some(([{ index }, bar]) => bar === unreadyReplicaBar && before.placement.places[index]?.nextRole === 'Promoted'),
  'A failure stays resolved after a later demotion': ({ before, after }) =>
    after.clusterState.primitives.some(
      ({ id, isFailed, histories }) =>
        !isFailed &&
        before.clusterState.primitives.some((one) => one.id === id && one.isFailed) &&
        histories.some(({ source }) =>
          source.operations.some(
            ({ operation, other }) => operation === 'demote' && other?.[startCallsName] !== undefined,
          ),
        ),
    ),
  "A hot standby's pending start is not a change of its members": ({ after }) =>
    after.clusterState.primitives.some(
      (one) =>
        one.parent?.kind === 'group' &&
        one.pending?.operation === 'start' &&
        one.parent.parent?.definition.settings.meta.has('hot-standby') === true,
    ),
};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
