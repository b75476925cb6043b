/**
 * The requests and results of predictions. `stranded-services.ts` computes them with the policy engine, which the daemon's main
 * thread must not load.
 */
import type { Cib, Location } from '@systole/cib';
import type { Replica } from '../findings/replicas.ts';

export type Prediction =
  | { readonly type: 'nodeLoss'; readonly node: string }
  /** The CIB after the cluster has done everything that is pending. By default, no retry of a failed resource succeeds. */
  | { readonly type: 'settle'; readonly countsOnRetries?: boolean };

export type Predicted<Query extends Prediction> = { nodeLoss: StrandedServices; settle: Cib }[Query['type']];

export interface StrandedServices {
  /** Resources that would run nowhere, or would be left without a promoted instance that has the current data. */
  readonly resources: readonly string[];
  /** For the first few of them. */
  readonly causes: readonly StrandedCause[];
  /** Resources that would be recovered only by a retry, on nodes where they have failed although they work on the lost one. */
  readonly retried?: { readonly resources: readonly string[]; readonly nodes: readonly string[] };
  /** Resources that follow a role check. The role moves if its node fails, but not if the node is drained. */
  readonly followingRole?: { readonly check: string; readonly resources: readonly string[] };
}

export interface StrandedCause {
  readonly resource: string;
  /** Instances would still run, but none would be promoted. */
  readonly isUnpromoted: boolean;
  /** The replica that would be promoted although it is out of sync. */
  readonly staleSuccessor?: Replica;
  /** Conditions that prevent its recovery on any node. */
  readonly held: readonly string[];
  readonly obstacles: readonly Obstacle[];
}

/** Why one of the remaining nodes does not take a resource. */
export interface Obstacle {
  readonly node: string;
  readonly text: string;
  /** The source of the negative score, if there is one. */
  readonly type?: string;
  readonly constraint?: string;
  /** The node check that the constraint tests. */
  readonly check?: string;
}

export const noneStranded: StrandedServices = { resources: [], causes: [] };

const banScore = -1_000_000;
const banPrefix = 'resilience-';

/** Whether `withBans` has added the constraint. */
export const isPredictionBan = (id: string): boolean => id.startsWith(banPrefix);

/** A ban without a resource applies to all resources. */
export function withBans(cib: Cib, bans: readonly (Pick<Location, 'resource'> & { readonly node: string })[]): Cib {
  const added = bans.map(({ node, resource }): Location => ({
    kind: 'location',
    id: `${banPrefix}${resource ?? 'all'}-on-${node}`,
    ...(resource === undefined ? { pattern: '.*' } : { resource }),
    node,
    score: banScore,
    rules: [],
  }));
  const { configuration } = cib;
  return { ...cib, configuration: { ...configuration, constraints: [...configuration.constraints, ...added] } };
}
