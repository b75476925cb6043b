/** Whether `fencing-grace` applies to a configuration. The cluster and `verify` both use this rule. */
import { formatDuration } from '@systole/kernel';
import type { Configuration } from '../model/configuration.ts';
import { clusterOptions } from './cluster-options.ts';
import { bootstrapSetId, clusterOption, optionValue, readClusterOptions } from './read.ts';

/**
 * - `fencingDisabled`: a node without quorum must stop its resources immediately, because nothing else will.
 * - `tickets`: another site starts resources a fixed time after the ticket is lost, so this site must not delay recovery.
 */
export type GraceObstacle = 'fencingDisabled' | 'tickets';

export function graceObstacle(configuration: Configuration): GraceObstacle | undefined {
  if (!clusterOption(configuration, 'fencing-enabled')) return 'fencingDisabled';
  return configuration.constraints.some(({ kind }) => kind === 'ticket') ? 'tickets' : undefined;
}

/** The effective grace period; 0 if it is turned off or cannot apply. */
export function fencingGraceMs(configuration: Configuration): number {
  const graceMs = clusterOption(configuration, 'fencing-grace');
  return graceMs === 0 || graceObstacle(configuration) !== undefined ? 0 : graceMs;
}

export const defaultGraceMs = optionValue(clusterOptions['fencing-grace'], undefined);

/**
 * How long a node that is heard again within its grace period may take to rejoin. The merge waits 250 ms for other nodes,
 * and the kernel may take a second to repeat an ARP request.
 */
export const rejoinMaxMs = 2000;

/**
 * How long a node may take to rejoin if its restarted daemon is in the membership, and is still probing its resources. That takes
 * seconds for fifty services on a busy machine, and one probe may use up its default timeout of 20 s.
 */
export const probingMaxMs = 60_000;

/** What the default grace period leaves of the shortest recommended watchdog timeout, 5 s. */
const stopTimeMinMs = 1750;

/**
 * How long a node without quorum may postpone `no-quorum-policy`, while its watchdog is not fed. It keeps half of the
 * timeout to stop its resources, or less if that is needed to outlast a short network outage.
 */
export const quorumWaitMaxMs = (watchdogMs: number): number =>
  Math.max(Math.floor(watchdogMs / 2), Math.min(defaultGraceMs, watchdogMs - stopTimeMinMs));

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
