/**
 * Decides what to do about members that are older than the previous release. Feature set 15 has the same protocol version
 * as those before it, so only their `hello` identifies them, and they share a view with this node by then.
 */
import { featureSet, previousRelease } from '../contract/feature-set.ts';
import { type Candidate, newestCibHolderOf } from './newest-cib-and-dc.ts';

export interface OutdatedMembers {
  readonly nodes: readonly string[];
  /**
   * - `exclude`: the members of this release form a view without them.
   * - `wait`: without the others, they might have quorum and fence them. They stay in the view, and nobody gets a CIB to act on.
   * - `leave`: the cluster runs on other releases, which accept them. This node shuts down gracefully, so it is not fenced.
   */
  readonly response: 'exclude' | 'wait' | 'leave';
  readonly text: string;
}

const isOutdated = (member: Candidate): boolean => member.featureSet < previousRelease.featureSet;
const refuses = (member: Candidate): boolean => member.featureSet >= featureSet;

/** `members` are all those of the view. */
export function outdatedMembers(members: readonly Candidate[]): OutdatedMembers | undefined {
  const nodes = members.filter(isOutdated).map(({ name }) => name);
  if (nodes.length === 0) return undefined;
  const names = nodes.toSorted().join(', ');
  const { version } = previousRelease;
  const problem = `the release of Systole on ${names} is older than ${version}, and cannot share a cluster with this one`;
  const holder = newestCibHolderOf(members);
  if (!isOutdated(holder) && 2 * members.filter(refuses).length > members.length)
    return { nodes, response: 'exclude', text: `${problem}: install this release on ${names}` };
  if (refuses(holder)) {
    const text = `${problem}. Resources keep running, but are not recovered until you install this release on ${names}, and restart the daemon there: systemctl kill --signal=KILL systoled`;
    return { nodes, response: 'wait', text };
  }
  return { nodes, response: 'leave', text: `${problem}: install ${version} on all nodes first` };
}
