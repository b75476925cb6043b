/**
 * Identifies a membership view to an arbiter or witness: its number, and a hash that distinguishes views with the same
 * number.
 */
export interface ViewName {
  readonly number: number;
  readonly hash: number;
}

export const sameView = (a: ViewName, b: ViewName): boolean => a.number === b.number && a.hash === b.hash;

export const viewKey = ({ number, hash }: ViewName): string => `${number}/${hash}`;
