/** Setting this transient node attribute makes all current members shut down gracefully. It is not stored. */
export const clusterStopAttribute = '#stop-cluster';

export const requestsClusterStop = (values: Readonly<Record<string, string | null>>): boolean =>
  typeof values[clusterStopAttribute] === 'string';
