/** The transient node attributes that record how often an operation has failed on a node, and when it last did. */

export const failCountName = (resource: string, operation: string, intervalMs: number): string =>
  `fail-count-${resource}#${operation}_${intervalMs}`;

export const lastFailureName = (resource: string, operation: string, intervalMs: number): string =>
  `last-failure-${resource}#${operation}_${intervalMs}`;

/** A self-healing resource without a `migration-threshold` leaves a node after this many failures. */
export const quickFailuresMax = 3;

/**
 * The notes that self-healing keeps about a resource on a node. They are stored as the `last-failure` of these
 * pseudo-operations, so every release removes them in a cleanup, and none counts them as failures.
 */
export const healingNotes = {
  /** How many more starts have failed since the fail count reached INFINITY. */
  retries: 'retries',
  /** When the resource last failed, if its failures have been forgotten but it must not fail back. */
  moved: 'moved',
  /** The fail count of the stop counts refusals by a working program. 1 while the latest one applies, and then 0. */
  refused: 'refused',
} as const;
