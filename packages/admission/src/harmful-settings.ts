/** Settings that can lose data or run a service twice. A change that introduces one must be forced. */
import type { Configuration } from '@systole/cib';
import { unconfirmedCycles } from './lint/fence-parameters.ts';
import { addedFindings, type Finding } from './lint/finding.ts';
import { suspicious, type Violation } from './lint/violation.ts';
import { harmfulVolumeSettings } from './lint/volumes.ts';

const harmOf = (configuration: Configuration): readonly Finding[] => [
  ...unconfirmedCycles(configuration),
  ...harmfulVolumeSettings(configuration),
];

export function addedHarm(before: Configuration, after: Configuration): readonly Violation[] {
  const found = harmOf(after);
  return (found.length === 0 ? [] : addedFindings(harmOf(before), found)).map(({ code, id = '', text, advice }) => ({
    ...suspicious([code, id], text, advice),
    isAcceptedByPacemaker: true,
  }));
}
