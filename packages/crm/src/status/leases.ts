/** The leases of a lost node in the status: their expiry, and what that means if the node returns (decision 31). */
import {
  type Cib,
  expiredLeases,
  expiredLeasesKey,
  formatLeases,
  type Lease,
  leasesKey,
  nodeFacts,
  type NodeState,
  parseLeases,
  readFact,
  type ResourceHistory,
  soleCopyOf,
  type Volume,
  volumesOf,
} from '@systole/cib';
import type { LeaseExpired } from '../contract/messages.ts';
import { asStopped, isPending, mayRun } from './may-run.ts';
import { editNodeState, isLost, nodeState, transientAttributes } from './node-state.ts';

/** The leases that a lost node may still rely on. */
export const runningLeases = (state: NodeState | undefined): readonly Lease[] =>
  state !== undefined && isLost(state) ? parseLeases(state.other?.[leasesKey]) : [];

/** The leases that a node has published, whether it is a member or has been lost since. */
export const leasesOf = (state: NodeState): readonly Lease[] => [
  ...(readFact(transientAttributes(state), nodeFacts.leases) ?? []),
  ...runningLeases(state),
];

/** Records the lease's resources as stopped. The node itself stays unclean. */
export function withLeaseExpired(cib: Cib, { node, service }: LeaseExpired): Cib {
  const running = runningLeases(nodeState(cib, node));
  const lease = running.find((one) => one.service === service);
  if (lease === undefined) return cib;
  return editNodeState(cib, node, (state) => ({
    ...state,
    other: {
      ...state.other,
      [leasesKey]: formatLeases(running.filter((one) => one !== lease)),
      [expiredLeasesKey]: formatLeases([...expiredLeases(state), lease]),
    },
    history: state.history.map((one) => (lease.resources.includes(one.id) ? asStopped(one) : one)),
  }));
}

/**
 * A service that a returning node has not stopped, although another node has begun to take it over. Its writes are suspended and must
 * never complete, so the node has to be reset. `found` is the history that it would join with.
 */
export function takenOverService(cib: Cib, node: string, found: readonly ResourceHistory[]): string | undefined {
  const { configuration, status } = cib;
  const hasSuccessor = (volume: Volume): boolean => {
    const holder = soleCopyOf(cib, volume)?.node;
    if (holder !== undefined) return holder !== node;
    return status.nodes
      .flatMap(({ history }) => history.find(({ id }) => id === volume.primitive)?.operations ?? [])
      .some((one) => one.operation === 'promote' && (isPending(one) || one.exitCode === 0));
  };
  const isTakenOver = ({ resources }: Lease): boolean =>
    found.some((history) => resources.includes(history.id) && mayRun(history)) &&
    volumesOf(configuration).some((volume) => resources.includes(volume.primitive) && hasSuccessor(volume));
  return expiredLeases(nodeState(cib, node)).find(isTakenOver)?.service;
}
