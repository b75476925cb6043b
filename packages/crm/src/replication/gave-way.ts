/**
 * Two parts of a cluster may both have acknowledged changes without the other: with `two_node`, or after an operator had one of
 * them go on. When they meet, one configuration counts, and the other gives way. It is not lost: the member that had it tells it
 * to all, and it becomes one of the earlier configurations, which `systole history restore` brings back.
 */
import { changesMissingIn, type Replica, type ReplicaState } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import type { LastCommit } from '../context/contract.ts';
import { clusterAuthor, type GaveWay } from '../context/messages.ts';

/** Characters of a command; some hold a whole configuration. */
const commandMax = 200;

/** How the change back begins, by which status finds that nothing has been changed since. */
const backMark = 'on as before: ';

/** The message that keeps `ours`, which `theirs` is about to replace; undefined if `theirs` has all changes of it. */
export function gaveWay(ours: ReplicaState, theirs: ReplicaState): GaveWay | undefined {
  const missing = changesMissingIn(theirs, ours, clusterAuthor);
  const last = missing.at(-1);
  if (last === undefined) return undefined;
  const count = missing.length === 1 ? 'a change' : `${missing.length} changes`;
  const command = last.command === undefined ? '' : `, the last: ${last.command.slice(0, commandMax)}`;
  const what = `${count} that another part of the cluster had made, and that gave way${command}`;
  return { type: 'gaveWay', configuration: ours.cib.configuration, what, at: last.at };
}

/**
 * Whether the changes that `theirs` lacks are only the unacknowledged end of a view that both sides shared, which is no split
 * brain. `successors`: the nodes that have been in a later quorate view than this one.
 */
export const wasInterrupted = (
  ours: ReplicaState,
  theirs: ReplicaState,
  lastCommit: LastCommit | undefined,
  successors: readonly string[],
): boolean =>
  lastCommit !== undefined &&
  successors.some((name) => lastCommit.members.includes(name)) &&
  changesMissingIn(theirs, ours, clusterAuthor).every(({ version }) => version.epoch > lastCommit.epoch);

/** As it is delivered, alike at all members. False if another member has told it already, or it cannot be kept. */
export function keepGaveWay(replica: Replica, { configuration, what, at }: GaveWay): boolean {
  if (replica.state.records.some(({ command, user }) => user === clusterAuthor && command === what)) return false;
  const author = { at: at as Epoch, user: clusterAuthor };
  return replica.keep(configuration, { ...author, command: what }, { ...author, command: `${backMark}${what}` }).ok;
}

/** The number under which the configuration that gave way last is kept, as long as nothing has been changed since. */
export function unseenGaveWay({
  records,
}: ReplicaState): { readonly epoch: number; readonly what: string } | undefined {
  const [there, back] = records.slice(-2);
  if (there?.command === undefined || back?.command !== `${backMark}${there.command}`) return undefined;
  return { epoch: there.version.epoch, what: there.command };
}
