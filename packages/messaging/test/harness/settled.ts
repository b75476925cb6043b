/** Helpers to start a cluster with a stable view and to count later view changes. */
import { Cluster, type ClusterOptions } from './cluster.ts';

export function settledCluster(options: ClusterOptions): Cluster {
  const cluster = new Cluster(options).startAll();
  if (cluster.runUntil(() => cluster.isSettled(), 6000) === undefined) throw new Error('the cluster did not settle');
  cluster.run(300);
  return cluster;
}

/** The total number of view installations on all nodes since `at`. */
export function changesSince(cluster: Cluster, at: number): number {
  return [...cluster.machines.values()].reduce(
    (sum, { views }) => sum + views.filter((entry) => entry.at > at).length,
    0,
  );
}

export const membersAt = (cluster: Cluster, id: number): number[] =>
  (cluster.machine(id).view?.members ?? []).map(({ node }) => node).toSorted((a, b) => a - b);
