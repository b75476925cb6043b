/**
 * Reports DRBD replicas with outdated data. Until they have resynchronized, there is no replica to promote in a
 * failover.
 */
import { sh } from '@systole/kernel';
import type { StatusReport, StatusFinding } from '@systole/api';

export const outdatedFindings = ({ outdatedCopies = [] }: StatusReport): readonly StatusFinding[] =>
  outdatedCopies.map(({ resource, current, constraint }) => ({
    code: 'copies.outdated',
    level: 'warning',
    text: `DRBD allows ${resource} to be promoted only on ${current.join(' and ')}: the other replicas are outdated`,
    advice: `wait for the resync; only if drbdadm status shows every replica as UpToDate and this warning remains: ${sh`systole configure delete ${constraint}`}`,
    about: { resource },
    cures: [],
  }));
