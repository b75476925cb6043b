/** Plans the procedure that gives an existing service a new version of its files or release. */
import { type Cib, nodeFacts, readFact, resourceIdOf, type ServiceParts, type VersionKind } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { defined, sh } from '@systole/kernel';
import { type Node, observedRows } from '@systole/pe';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { planRoll } from '../steps/begin-deploy.ts';
import { copiesOf } from '../steps/copies.ts';
import { needManaged } from '../steps/restart-order.ts';
import { plansOf, type RolloutPlan } from '../steps/rollout-plan.ts';
import { isEligibleFor } from './local-instance.ts';

interface RolloutRequest {
  readonly kind: VersionKind;
  readonly version: string;
  readonly source?: string | undefined;
  readonly minUptimeMs?: number | undefined;
  /** The version also restores the files on the nodes that have lost them. */
  readonly replacesEdits?: boolean;
  /** Every node has its files already, so nothing is restarted. */
  readonly isAdopted?: boolean;
}

/** `cib` must say whether the cluster has quorum. @throws SystoleError `refused` if no node could install the version now. */
export function planRollout(
  cib: Cib,
  present: Present,
  service: ServiceParts,
  { kind, version, source, minUptimeMs, replacesEdits = false, isAdopted = false }: RolloutRequest,
): RolloutPlan {
  const { name, servers } = service;
  const state = stateOf(cib, present);
  const rows = observedRows(state).filter(({ id }) => servers.includes(resourceIdOf(id)));
  needManaged(state, name, rows);
  // A node with a missing mount must not hold up the renewal of a certificate.
  const isSkipped = ({ attributes }: Node): boolean =>
    kind === 'files' && !replacesEdits && readFact(attributes, nodeFacts.versions, name)?.files?.loss !== undefined;
  const planned = state.nodes
    .filter(
      (one) =>
        one.kind === 'member' && !one.isMaintenance && !isSkipped(one) && isEligibleFor(state, one.name, service),
    )
    .map((one) => one.name);
  if (!planned.some((node) => state.nodeByName.get(node)?.isOnline))
    throw refused(`no node that can run ${name} is online and fit for it; see: ${sh`systole service explain ${name}`}`);
  const isRunning = !isAdopted && copiesOf(state, service).some(({ isActive }) => isActive);
  // A release is tested by running it, and may be the repair of a service that fails.
  const roll = isRunning || kind === 'release' ? planRoll(cib, present, { name, minUptimeMs }) : undefined;
  return { service: name, kind, version, planned, ...defined({ source, roll }) };
}

/** `node` is the member that drives the procedure. The commands of a release may contain secrets, so the history omits them. */
export function rolloutClaim(rollout: RolloutPlan, node: string, verb = 'publish'): DrivenClaim {
  if (rollout.kind === 'files')
    return { kind: 'service-publish', node, command: sh`service ${verb} ${rollout.service}`, input: { rollout } };
  const names = plansOf(rollout).map(({ service }) => sh`${service}`);
  const command = `service deploy ${names.join(' ')}${rollout.hasOnce ? ' --once …' : ''} --run …`;
  return { kind: 'service-release', node, command, input: { rollout } };
}
