/** Whether `fencing-grace` applies to a configuration. The cluster and `verify` both use this rule. */
import { formatDuration } from '@systole/kernel';
import type { Configuration } from '../model/configuration.ts';
import { bootstrapSetId, clusterOption, readClusterOptions } from './read.ts';

/**
 * - `fencingDisabled`: a node without quorum must stop its resources immediately, because nothing else will.
 * - `tickets`: another site starts resources a fixed time after the ticket is lost, so this site must not delay recovery.
 */
export type GraceObstacle = 'fencingDisabled' | 'tickets';

export function graceObstacle(configuration: Configuration): GraceObstacle | undefined {
  if (!clusterOption(configuration, 'fencing-enabled')) return 'fencingDisabled';
  return configuration.constraints.some(({ kind }) => kind === 'ticket') ? 'tickets' : undefined;
}

/** The effective grace period; 0 if none is set or it cannot apply. */
export function fencingGraceMs(configuration: Configuration): number {
  const graceMs = clusterOption(configuration, 'fencing-grace');
  return graceMs === 0 || graceObstacle(configuration) !== undefined ? 0 : graceMs;
}

/** Whether the operator has set `fencing-grace` to any value, including 0. */
export const hasGraceSetting = (configuration: Configuration): boolean =>
  readClusterOptions(configuration).written('fencing-grace') !== undefined;

/** The configuration with this grace period, unless it already has a setting. */
export function withDefaultGrace(configuration: Configuration, graceMs: number): Configuration {
  if (hasGraceSetting(configuration)) return configuration;
  const { options } = configuration;
  const pair = { id: `${bootstrapSetId}-fencing-grace`, name: 'fencing-grace', value: formatDuration(graceMs) };
  const index = options.findIndex(({ id }) => id === bootstrapSetId);
  const set = options[index];
  return {
    ...configuration,
    options:
      set === undefined
        ? [...options, { id: bootstrapSetId, pairs: [pair] }]
        : options.with(index, { ...set, pairs: [...set.pairs, pair] }),
  };
}
