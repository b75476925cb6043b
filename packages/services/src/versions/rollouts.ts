/** How a procedure asks nodes to try a version. The request is part of its progress, so it cannot outlive it. */
import { type Cib, hasEnded, proceduresIn, type VersionKind } from '@systole/cib';
import { type Progress, progressOf } from '@systole/procedures/driven-record';

/** For `--run`, `--once` and `--undo`, which may download and build a release. */
export const releaseCommandTimeoutMs = 1_800_000;

export const releaseSteps = ['run', 'once', 'test', 'undo'] as const;

/** The file in a node's state directory that has the output of a command. */
export const releaseLogName = (service: string, step: (typeof releaseSteps)[number]): string =>
  `deploy-${service}-${step}.log`;

export interface Rollout {
  readonly service: string;
  readonly kind: VersionKind;
  readonly version: string;
  /** The nodes that are going to install it. Every other member only stores it. */
  readonly planned: readonly string[];
  /** The nodes that must have it now, in the order in which they were added. */
  readonly nodes: readonly string[];
  /** Those of them that may also reload their instance. */
  readonly loading: readonly string[];
  /** The node that runs the release's `--once` command. */
  readonly onceOn?: string;
}

/** The part of a procedure's memory that the members read. */
export interface RolloutMemory {
  /** The version that nodes are asked to install. */
  readonly rollout?: Rollout;
  /** Those of the other services that the procedure changes. */
  readonly otherRollouts?: readonly Rollout[];
}

export const rolloutsOf = ({ rollout, otherRollouts = [] }: RolloutMemory): readonly Rollout[] =>
  rollout === undefined ? [] : [rollout, ...otherRollouts];

export const rolloutsIn = ({ status }: Cib): readonly Rollout[] =>
  proceduresIn(status).flatMap((procedure) => {
    const progress: Progress<RolloutMemory> | undefined = progressOf(procedure);
    return hasEnded(procedure) ? [] : rolloutsOf(progress?.memory ?? {});
  });
