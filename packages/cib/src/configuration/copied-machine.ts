/**
 * A transient attribute of a node whose daemon started from a disk that another machine used last. That machine may still
 * run and answer to the node's host name, so a live migration to the name could end up there, unknown to the cluster.
 */
export const copiedMachineAttribute = 'systole-copied-machine';
