/** The transient node attributes that record how often an operation has failed on a node, and when it last did. */

export const failCountName = (resource: string, operation: string, intervalMs: number): string =>
  `fail-count-${resource}#${operation}_${intervalMs}`;

export const lastFailureName = (resource: string, operation: string, intervalMs: number): string =>
  `last-failure-${resource}#${operation}_${intervalMs}`;
