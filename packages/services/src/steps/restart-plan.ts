/** What `service deploy` and `service set` restart, and why a restart is refused or has failed. */
import { type Cib, reachabilityIn, resourceIdOf, type ServiceParts } from '@systole/cib';
import { sh } from '@systole/kernel';
import { banResource } from '@systole/language/edits/placement';
import { startBlockers } from '@systole/pe';
import { type Failure, isForced } from '@systole/procedures/driven-record';
import { editing } from '@systole/procedures/driven-steps';
import { stateOf } from '@systole/procedures/services';
import type { Endpoints } from './reachability.ts';
import { copiesOf, type Copy, holdersOf, problemsOf, successorsOf } from './copies.ts';
import type { ServiceDecision, ServiceRound } from './memory.ts';

export interface RollPlan {
  readonly endpoints: Endpoints;
  readonly nodes: readonly string[];
  /** How long a restarted copy must keep passing its check before it counts as working. */
  readonly minUptimeMs: number;
  /** For one stop and one start. */
  readonly timeoutMs: number;
}

/** How long the cluster may seem to ignore a restart. */
export const idleMs = 5000;

const interrupts = (name: string, node: string, reason: string): Failure => ({
  code: 'refused',
  cause: `restarting ${name} on ${node} would interrupt it, because ${reason}. To accept the outage, use --force`,
});

export const isLastInstance = (name: string, node: string): Failure =>
  interrupts(name, node, 'no other node has a healthy instance');

/** Such an instance may serve clients even if it fails the probes, because a firewall may block only the other nodes. */
const isListening = (cib: Cib, name: string, node: string): boolean =>
  !reachabilityIn(cib).some(
    (one) => one.service === name && one.node === node && one.state === 'unreachable' && one.reason === 'not-listening',
  );

/** Undefined if the service stays available while this node's instance restarts, or has only one. */
export function outageWithout(round: ServiceRound, service: ServiceParts, node: string): ServiceDecision {
  const { cib, state, present, procedure, reply } = round;
  const { name, followers } = service;
  const serving = copiesOf(state, service).flatMap((one) => (one.isServing ? one.node : []));
  if (!service.isCloned || isForced(procedure) || !serving.includes(node)) return undefined;
  const others = successorsOf(state, service, node);
  if (others.length === 0)
    return serving.some((one) => one !== node && isListening(cib, name, one)) ? undefined : isLastInstance(name, node);
  const current = holdersOf(state, service);
  // A node that has yet to be fenced holds up the predicted move, and the restart with it.
  if (!current.includes(node) || state.nodes.some(({ isUnclean }) => isUnclean)) return undefined;
  if (reply?.settled === undefined) {
    const stopping = editing((draft) => banResource(draft, name, { node }));
    return { request: { type: 'settle', cib: stopping(cib) } };
  }
  const holders = holdersOf(stateOf(reply.settled, present), service);
  if (holders.length >= current.length && !holders.includes(node)) return undefined;
  const hint = sh`systole resource constraints ${followers[0] ?? name}`;
  return interrupts(name, node, `its address cannot move to ${others.join(' or ')} (see: ${hint})`);
}

/** A needed service is down, but the cluster may be about to start it. */
export const awaitsNeededService = ({ state, remaining, lasted }: ServiceRound, name: string): boolean =>
  startBlockers(state, name).length > 0 && (remaining?.length !== 0 || lasted('blocked') <= idleMs);

/** Whether the cluster still has to start or monitor the servers on a node. */
export const hasActionsOn = ({ remaining = [] }: ServiceRound, { servers }: ServiceParts, node: string): boolean =>
  remaining.some((one) => one.node === node && servers.includes(resourceIdOf(one.resource ?? '')));

/** `known` are the failures that preceded the restart. */
export function failureOn(
  { state }: ServiceRound,
  { name, servers }: ServiceParts,
  node: string,
  known: readonly string[] = [],
): Failure {
  const problem = problemsOf(state, servers).findLast((one) => one.node === node && !known.includes(one.key));
  return { node, cause: `${name} failed on ${node} after its restart${problem ? `: ${problem.reason}` : ''}` };
}

export const wentOffline = (name: string, node: string): Failure => ({
  cause: `${node} went offline or into standby while ${name} was restarting there`,
});

export const wasNotRestarted = (name: string, node: string | undefined): Failure => ({
  cause: `the cluster did not restart ${name}${node === undefined ? '' : ` on ${node}`}; see: ${sh`systole explain ${name}`}`,
});

export const cleaningUp = ({ servers }: ServiceParts, copies: readonly Copy[]): ServiceDecision => ({
  request: { type: 'cleanUp', targets: copies.flatMap(({ node }) => servers.map((resource) => ({ resource, node }))) },
});
