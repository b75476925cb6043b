/**
 * Finds DRBD devices with outdated replicas. DRBD's fence-peer handler adds a constraint that allows promotion only on
 * the other nodes, and removes it after the resync.
 */
import type { OutdatedCopies } from '@systole/api';
import type { Configuration } from '@systole/cib';

/** The id prefix of the constraints that `crm-fence-peer.sh` and `crm-fence-peer.9.sh` create. */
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
