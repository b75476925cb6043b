/**
 * A request to stop the whole cluster. One message marks all members as shutting down, so no plan can move a resource
 * to a node that is about to follow. The request itself is not stored, and cannot affect a node that joins later.
 */
import { type Cib, clusterStopAttribute, type NodeState } from '@systole/cib';
import type { Attributes } from '../contract/messages.ts';
import { transientAttributes, withAttributes } from './node-state.ts';

/** The time of the request in seconds since the Unix epoch, or undefined if the message does not stop the cluster. */
export const clusterStopTime = ({ values }: Attributes): string | undefined =>
  values[clusterStopAttribute] ?? undefined;

export const withAllShuttingDown = (cib: Cib, shutdown: string): Cib =>
  membersOf(cib).reduce((after, { id, name = id }) => withAttributes(after, name, { shutdown }), cib);

/** Also true if each member was shut down separately. */
export const areAllShuttingDown = (cib: Cib): boolean =>
  membersOf(cib).every((state) => transientAttributes(state).has('shutdown'));

const membersOf = ({ status }: Cib): readonly NodeState[] =>
  status.nodes.filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true);
