/** Copies of a DRBD device whose data are behind: until they have caught up, a failover finds nobody to promote. */
import { sh } from '@systole/kernel';
import type { StatusReport, Trouble } from '@systole/api';

export const outdatedTroubles = ({ outdatedCopies = [] }: StatusReport): readonly Trouble[] =>
  outdatedCopies.map(({ resource, current, constraint }) => ({
    code: 'copies.outdated',
    level: 'warning',
    text: `DRBD lets ${resource} be promoted only on ${current.join(' and ')}: the data of the others are behind`,
    advice: `it ends with their resync: drbdadm status; if it stays after that: ${sh`systole configure delete ${constraint}`}`,
    about: { resource },
    cures: [],
  }));
