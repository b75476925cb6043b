/** Finds the names that `cluster add` or `cluster replace` has prepared for a new machine. */
import type { Cib, ProcedureOutcome } from '@systole/cib';

/** The node's last procedure, if that was a successful `cluster add` or `cluster replace`. */
export const preparationOf = ({ status }: Cib, node: string): ProcedureOutcome | undefined =>
  status.outcomes?.find(
    (one) => one.node === node && ['add', 'replace'].includes(one.kind) && one.result === 'succeeded',
  );
