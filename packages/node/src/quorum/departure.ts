/** Guards every planned departure of a member, against the current votes and the current state of the services. */
import { type Cib, clusterOption, withQuorum } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import { nodeIdOf } from '@systole/kernel';
import type { EngineStatus } from '@systole/messaging';
import { firstOf, obstaclesTo } from '@systole/procedures/obstacles';
import { leavingNode } from '@systole/procedures/record';
import { enoughVotes, quorumRules } from '@systole/quorum';
import type { FencingEvent } from '@systole/stonith';
import type { NodeQuorumSettings } from '../context/contract.ts';

/** The members that are neither shutting down nor being taken down by a procedure. */
export const stayingMembers = (cib: Cib, members: readonly string[]): readonly string[] =>
  members.filter((name) => name !== leavingNode(cib) && !transientAttributes(nodeState(cib, name)).has('shutdown'));

export interface Votes {
  readonly members: readonly string[];
  readonly cib: Cib;
  readonly fencing: readonly FencingEvent[];
  readonly settings: NodeQuorumSettings;
  readonly status: Pick<EngineStatus, 'memory' | 'deviceLeaseMs'>;
}

/** Whether the members that stay would have to give up their resources without this one. */
export function isNeededForQuorum(node: string, { members, cib, fencing, settings, status }: Votes): boolean {
  if (!members.includes(node) || clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore') return false;
  const targets = fencing
    .filter(({ state, action }) => state === 'pending' && action !== 'on')
    .map(({ target }) => target);
  const others = stayingMembers(cib, members).filter((name) => name !== node && !targets.includes(name));
  // A witness is asked only once its vote is needed.
  const hasDeviceVote = settings.device?.kind !== 'arbiter' || status.deviceLeaseMs > 0;
  return !enoughVotes(others.map(nodeIdOf), status.memory, [], hasDeviceVote, quorumRules(settings));
}

/** Why the node must not leave now, if it must not. */
export function departureProblem(node: string, votes: Votes, present: Present): string | undefined {
  const { procedure } = votes.cib.status;
  const isAccepted = procedure?.node === node && procedure.data?.['acceptsQuorumLoss'] !== undefined;
  const facts = { cib: withQuorum(votes.cib, true), present, isIdle: false };
  const obstacles = obstaclesTo(node, { ...facts, isNeededForQuorum: !isAccepted && isNeededForQuorum(node, votes) });
  return firstOf(obstacles, 'quorum', 'outage');
}
