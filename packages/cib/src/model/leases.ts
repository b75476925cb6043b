/** A node's promise to kill a service when it has been without quorum for some time (decision 31). */
import type { NodeState } from './status.ts';

export interface Lease {
  readonly service: string;
  readonly durationMs: number;
  /** The primitives of the service, including its volume. */
  readonly resources: readonly string[];
}

/** The fields of a lost node's state that list its leases, before and after they have expired. */
export const leasesKey = 'systole-leases';
export const expiredLeasesKey = 'systole-expired-leases';

export const formatLeases = (leases: readonly Lease[]): string =>
  leases.map(({ service, durationMs, resources }) => [service, durationMs, ...resources].join(',')).join(' ');

export const parseLeases = (text = ''): readonly Lease[] =>
  text.split(' ').flatMap((word) => {
    const [service = '', duration = '', ...resources] = word.split(',');
    return /^\d+$/u.test(duration) ? { service, durationMs: Number(duration), resources } : [];
  });

export const expiredLeases = (state: NodeState | undefined): readonly Lease[] =>
  parseLeases(state?.other?.[expiredLeasesKey]);

/** Whether a primitive may start elsewhere without waiting for this lost node to be fenced. */
export const hasLeaseExpired = (state: NodeState | undefined, primitive: string): boolean =>
  expiredLeases(state).some(({ resources }) => resources.includes(primitive));
