/**
 * Whether a resource can be reported as running. Its role in the status is what the policy engine assumes, which is not
 * always confirmed.
 */
import type { ResourceRow, StatusReport } from '@systole/api';

/** Whether the last operation failed, and `on-fail=ignore` makes the cluster treat the resource as started. */
export const isFailureIgnored = ({ failed, flags }: ResourceRow): boolean =>
  failed && flags.includes('failure-ignored') && !flags.includes('failed');

/** Whether the cluster is idle, or busy only with services that are down after a failure. */
export const isSteady = ({ transition }: Pick<StatusReport, 'transition'>): boolean =>
  transition.state === 'idle' || transition.isOnlyRecovering === true;
