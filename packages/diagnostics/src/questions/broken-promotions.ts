/** Finds the planned moves that would hand a primary's role to a replica that is broken, or that may not be promoted yet. */
import { type Cib, isSwitchoverTarget, parseScore, policyInput, volumesOf, withSoleCopy } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { observedRows, publishedScore, readClusterState } from '@systole/pe';
import { serviceNameOf } from '@systole/pe/services';
import { withPartNames } from '../findings/part-names.ts';
import { describeReplicas, type Replica, replicasIn } from '../findings/replicas.ts';
import type { Present } from '../decision/plan.ts';
import { settled } from '../decision/stranded-services.ts';

type ObservedRow = ReturnType<typeof observedRows>[number];

export const rowsIn = (cib: Cib, present: Present): readonly ObservedRow[] =>
  observedRows(readClusterState(policyInput(cib, 'recorded'), present));

const isPrimaryOf = (resource: string, row: ObservedRow): boolean =>
  serviceNameOf(row) === resource && row.role === 'Promoted' && !row.failed;

/** Only for services that have a working primary. Without one, a promotion is a failover, which the agent decides. */
const standbysIn = (rows: readonly ObservedRow[]): readonly Replica[] =>
  replicasIn(rows.filter(({ role }) => role !== 'Promoted')).filter((one) =>
    rows.some((row) => isPrimaryOf(one.resource, row)),
  );

const isBroken = ({ replication }: Replica): boolean =>
  replication.state === 'broken' || replication.isUnreachable === true;

/** Without a verdict, a replica that is catching up is a valid destination if its agent allows that, which a volume never does. */
function unfitTargets(cib: Cib, present: Present): readonly Replica[] {
  const state = readClusterState(policyInput(cib, 'recorded'), present);
  const hasScore = ({ resource, node }: Replica): boolean => {
    const host = state.nodeByName.get(node);
    const instance = host?.running.find(({ configId }) => configId === resource);
    return (parseScore((host && instance && publishedScore(instance, host)) ?? '') ?? -1) >= 0;
  };
  const isAllowed = (one: Replica): boolean =>
    one.replication.isPromotable === undefined && mayBeDeferred(one) && hasScore(one);
  return standbysIn(withPartNames(observedRows(state), cib.configuration)).filter(
    (one) => !isSwitchoverTarget(one.replication) && !isAllowed(one),
  );
}

/** A change that needs this replica may be accepted now, and take effect once the replica is in sync. */
export const mayBeDeferred = (replica: Replica): boolean =>
  !isBroken(replica) && replica.replication.volume === undefined;

/** The replica on `node` that keeps these resources from moving there. A service cannot move ahead of its volume. */
export const unfitTarget = (cib: Cib, ids: readonly string[], node: string, present: Present): Replica | undefined =>
  unfitTargets(cib, present).find(
    (one) => one.node === node && (ids.includes(one.resource) || ids.includes(one.replication.volume?.service ?? '')),
  );

function remedyFor({ node, replication: { state, isUnreachable } }: Replica): string {
  if (isUnreachable === true) return `Check the firewall on ${node} first`;
  if (state === 'broken') return 'Repair the replication first';
  return state === 'in-sync' ? 'Wait until it can be promoted' : 'Wait until it is in sync';
}

export const brokenPromotionRefusal = (replica: Replica): string =>
  `${replica.service ?? replica.resource} would have to be promoted on ${replica.node}, and could lose data or be left without a primary, because ${describeReplicas([replica])}. ${remedyFor(replica)}`;

/** A replica that its agent has ruled out is no better a destination: the service would then have no primary at all. */
const asIfPromotable = (cib: Cib, replicas: readonly Replica[]): Cib =>
  replicas.reduce(
    (all, { resource, node }) => withAttributeUpdate(all, { node, values: { [`master-${resource}`]: '1' } }),
    withoutSoleCopyRecords(cib),
  );

const withoutSoleCopyRecords = (cib: Cib): Cib =>
  volumesOf(cib.configuration).reduce((before, volume) => withSoleCopy(before, volume, undefined), cib);

/** Why the step from `before` to `after` must be refused, if it must. The policy engine runs only if a replica cannot take over. */
export function refusalOfBrokenPromotion(before: Cib, after: Cib, present: Present): string | undefined {
  const unfit = unfitTargets(before, present);
  if (unfit.length === 0) return undefined;
  const promotedIn = (cib: Cib): readonly Replica[] => {
    const rows = rowsIn(settled(asIfPromotable(cib, unfit), present), present);
    return unfit.filter(({ resource, node }) =>
      rows.some((row) => isPrimaryOf(resource, row) && row.nodes.includes(node)),
    );
  };
  const promoted = promotedIn(after);
  if (promoted.length === 0) return undefined;
  const anyway = promotedIn(before);
  // If the primary may stay until the replica is in sync, the cluster only defers the move.
  const rows = rowsIn(settled(after, present), present);
  const isDeferred = ({ resource }: Replica): boolean =>
    rows.some(
      (row) =>
        isPrimaryOf(resource, row) && !unfit.some((one) => one.resource === resource && row.nodes.includes(one.node)),
    );
  const replica = promoted.find((one) => !anyway.includes(one) && !(mayBeDeferred(one) && isDeferred(one)));
  return replica && brokenPromotionRefusal(replica);
}

/** @returns a warning if the step is forced. @throws SystoleError `refused` otherwise. The agent may still refuse the promotion. */
export function checkPromotions(before: Cib, after: Cib, present: Present, isForced: boolean): string | undefined {
  const refusal = refusalOfBrokenPromotion(before, after, present);
  if (refusal !== undefined && !isForced)
    throw new SystoleError('refused', `${refusal}, or accept the risk with --force`);
  return refusal && `warning: ${refusal}`;
}
