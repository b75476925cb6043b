/**
 * Copies of a DRBD device whose data are behind. DRBD's own handler says so to the cluster, by a constraint that lets only the others
 * be promoted, and takes it away after the resync.
 */
import type { OutdatedCopies } from '@systole/api';
import type { Configuration } from '@systole/cib';

/** What the handler's constraints begin with (`crm-fence-peer.sh`, `crm-fence-peer.9.sh`). */
const prefix = 'drbd-fence-by-handler-';

export const outdatedCopies = ({ constraints }: Configuration): readonly OutdatedCopies[] =>
  constraints.flatMap((constraint) => {
    const { id } = constraint;
    if (constraint.kind !== 'location' || constraint.resource === undefined || !id.startsWith(prefix)) return [];
    const current = constraint.rules.flatMap(({ expressions }) =>
      expressions.flatMap((one) =>
        one.type === 'attribute' && one.operation === 'ne' && one.value !== undefined ? [one.value] : [],
      ),
    );
    return [{ resource: constraint.resource, current: [...new Set(current)], constraint: id }];
  });
