/** CIB versions: how they are compared, and how a change increments them. */

/** Versions are compared field by field, in this order. */
export interface CibVersion {
  /** Incremented only manually, to make one copy take precedence over all others. */
  readonly adminEpoch: number;
  /** Incremented by every change of the configuration or of a record of current copies, which also resets `updates` to 0. */
  readonly epoch: number;
  /** Incremented by every status change. */
  readonly updates: number;
}

/** Negative if `a` is older than `b`, 0 if they are the same, positive if it is newer. */
export const compareVersions = (a: CibVersion, b: CibVersion): number =>
  a.adminEpoch - b.adminEpoch || a.epoch - b.epoch || a.updates - b.updates;

/** The part of a version that changes with the configuration. */
export type CibEpochs = Pick<CibVersion, 'adminEpoch' | 'epoch'>;

export const compareEpochs = (a: CibEpochs, b: CibEpochs): number => a.adminEpoch - b.adminEpoch || a.epoch - b.epoch;

/** Formats a version as `0.12.3`. */
export const formatVersion = (version: CibVersion): string =>
  `${version.adminEpoch}.${version.epoch}.${version.updates}`;

export const afterConfigurationChange = (version: CibVersion): CibVersion => ({
  adminEpoch: version.adminEpoch,
  epoch: version.epoch + 1,
  updates: 0,
});

export const afterStatusChange = (version: CibVersion): CibVersion => ({ ...version, updates: version.updates + 1 });
