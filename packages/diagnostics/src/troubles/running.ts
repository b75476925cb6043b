/** What may be said to run. A role in the status is what the policy engine plans with, which is not always what is known. */
import type { ResourceRow } from '@systole/api';

/** Its last operation failed, and `on-fail=ignore` makes the cluster treat it as started. */
export const isFailureIgnored = ({ failed, flags }: ResourceRow): boolean =>
  failed && flags.includes('failure-ignored') && !flags.includes('failed');

/** Not failed, not in the middle of an operation, and not on a node whose state is unknown. */
export const isKnownToRun = ({ role, failed, flags }: ResourceRow): boolean =>
  ['Started', 'Promoted', 'Unpromoted'].includes(role) && !failed && !flags.includes('unclean');
