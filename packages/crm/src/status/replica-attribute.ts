/**
 * A private attribute that the DC sets on a replica's node, and that is sent to alerts. It repeats the agent's report once the replica
 * has been broken for a while, and again when it is back in sync.
 */
const prefix = '#replication-';

export const replicaAlertAttribute = (primitive: string): string => `${prefix}${primitive}`;

/** The primitive that such an attribute is about; undefined for any other attribute. */
export const replicaOfAlert = (name: string): string | undefined =>
  name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
