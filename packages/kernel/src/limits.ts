/** Maximum number of cluster members. Messaging represents sets of members as 32-bit masks. */
export const clusterMembersMax = 32;
