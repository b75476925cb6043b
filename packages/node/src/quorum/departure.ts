/** Guards the shutdown of a member from another node, against the votes and the device that are really there. */
import { type Cib, clusterOption } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { nodeIdOf } from '@systole/kernel';
import type { EngineStatus } from '@systole/messaging';
import { enoughVotes, quorumRules } from '@systole/quorum';
import type { NodeQuorumSettings } from '../context/contract.ts';

/** The members that are not shutting down. */
export const stayingMembers = (cib: Cib, members: readonly string[]): readonly string[] =>
  members.filter((name) => !transientAttributes(nodeState(cib, name)).has('shutdown'));

export interface Departure {
  readonly node: string;
  readonly members: readonly string[];
  readonly cib: Cib;
  readonly settings: NodeQuorumSettings;
  readonly status: Pick<EngineStatus, 'memory' | 'deviceLeaseMs'>;
}

/** Why the other members would have no quorum after the node has left, if they would not. */
export function departureProblem({ node, members, cib, settings, status }: Departure): string | undefined {
  const staying = stayingMembers(cib, members);
  if (!staying.includes(node) || clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore') return undefined;
  const others = staying.filter((name) => name !== node);
  const isQuorum = (hasDeviceVote: boolean): boolean =>
    enoughVotes(others.map(nodeIdOf), status.memory, [], hasDeviceVote, quorumRules(settings));
  // A witness is asked only once its vote is needed.
  const isArbiterDown = settings.device?.kind === 'arbiter' && status.deviceLeaseMs === 0;
  if (isQuorum(!isArbiterDown)) return undefined;
  const cause = isArbiterDown && isQuorum(true) ? ', because the arbiter is not voting' : '';
  return `without ${node}, the cluster would lose quorum${cause}; to stop it anyway, run systole cluster stop on ${node}`;
}
