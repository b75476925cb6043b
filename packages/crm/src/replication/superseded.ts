/**
 * Preserves the losing configuration after a split brain. Two partitions may both have acknowledged changes, with
 * `two_node` or after an operator forced one to proceed. When they merge, one configuration wins and the other is
 * superseded. It is not lost: a member that had it broadcasts it, and it becomes one of the earlier configurations,
 * which `systole history restore` can bring back.
 */
import { changesMissingIn, type Replica, type ReplicaState } from '@systole/cib';
import type { Epoch } from '@systole/kernel';
import type { LastCommit } from '../contract/contract.ts';
import { clusterAuthor, type SupersededMessage } from '../contract/messages.ts';

/** Maximum length of a quoted command. Some commands contain a whole configuration. */
const commandMax = 200;

/**
 * The prefix of the history entry that returns to the winning configuration. It is stored on disk and matched, so it
 * must not change.
 */
const backMark = 'on as before: ';

/**
 * Builds the message that preserves `ours`, which `theirs` is about to replace. Undefined if `theirs` contains all its
 * changes.
 */
export function gaveWay(ours: ReplicaState, theirs: ReplicaState): SupersededMessage | undefined {
  const missing = changesMissingIn(theirs, ours, clusterAuthor);
  const last = missing.at(-1);
  if (last === undefined) return undefined;
  const count = missing.length === 1 ? 'a change' : `${missing.length} changes`;
  const command = last.command === undefined ? '' : `; last command: ${last.command.slice(0, commandMax)}`;
  const what = `${count} made in another partition and superseded when the partitions merged${command}`;
  return { type: 'gaveWay', configuration: ours.cib.configuration, what, at: last.at };
}

/**
 * Whether the changes missing from `theirs` are only the unacknowledged tail of a view that both sides shared, which is
 * not a split brain. `successors` are the nodes that have been in a later quorate view than this one.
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

/**
 * Adds a superseded configuration to the history, identically on all members. Returns false if it is already there or
 * cannot be kept.
 */
export function recordSuperseded(replica: Replica, { configuration, what, at }: SupersededMessage): boolean {
  if (replica.state.records.some(({ command, user }) => user === clusterAuthor && command === what)) return false;
  const author = { at: at as Epoch, user: clusterAuthor };
  return replica.keep(configuration, { ...author, command: what }, { ...author, command: `${backMark}${what}` }).ok;
}

/** The epoch and description of the last superseded configuration, provided that nothing has been changed since. */
export function lastSuperseded({
  records,
}: ReplicaState): { readonly epoch: number; readonly what: string } | undefined {
  const [there, back] = records.slice(-2);
  if (there?.command === undefined || back?.command !== `${backMark}${there.command}`) return undefined;
  return { epoch: there.version.epoch, what: there.command };
}
