/** The agent of a replicated database or volume records in the configuration which copies are current, whenever one is lost. */
import type { LossProblem } from '@systole/api';
import { listed, type LossFacts } from './loss-facts.ts';
import { diskProblemOf, whyNotStorable } from './storable.ts';

/** The problem, if the `remaining` members could not store that record. */
export function storageProblems(facts: LossFacts, lost: string, remaining: readonly string[]): readonly LossProblem[] {
  const { cib, report, isQuorum } = facts;
  const hasDeviceVote = report.quorum.device !== undefined;
  const canStore = (members: readonly string[]): boolean => members.length > 0 && isQuorum(members, hasDeviceVote);
  // A loss of quorum is reported as such.
  if (!canStore(remaining) || whyNotStorable(cib, remaining, canStore) === undefined) return [];
  const replicas = report.resources.filter(
    ({ role, nodes }) => (role === 'Promoted' || role === 'Unpromoted') && nodes.includes(lost),
  );
  const resources = [...new Set(replicas.map(({ id }) => id))];
  if (resources.length === 0) return [];
  const failing = listed(remaining.filter((node) => diskProblemOf(cib, node) !== undefined));
  const text = `${listed(resources)} could not fail over, because ${failing} cannot store configuration changes`;
  return [{ kind: 'placement', text, fix: `free some space on the state disk of ${failing}, or repair it`, resources }];
}
