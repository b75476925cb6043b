/**
 * Decides when a reset message confirms that the target is down. Writing it proves nothing: the target must have read
 * it, or its watchdog must have fired. All of the following must hold:
 *
 * 1. The message is on a majority of the disks.
 * 2. On each of those disks, the target's watcher has noted that the node has a watchdog, and its maximum time to
 *    reset. A watcher that cannot read or act then also causes a reset. Another watcher (sbd itself) writes no note, so
 *    the configuration must vouch for it. A disk without a note, which was unwritable while the node ran, does not
 *    count. A note that says "no watchdog" overrides all others, because a revocation may reach only some disks.
 * 3. The longest of those times has passed since the last disk was written.
 * 4. The message has not been replaced by a harmless one, which the target might have read instead. Only the target may
 *    clear its mailbox. It does so on its first start after a reboot, which shows that it was down.
 */
import type { DiskMessage, MailboxContent } from './layout.ts';
import { neededToWrite } from './majority.ts';
import type { TakenSlot } from './procedures.ts';

/** A disk that holds the message, with the target's slot on it. */
export interface WrittenMessage {
  readonly disk: string;
  readonly taken: TakenSlot;
  readonly msgwaitS: number;
}

export type ConfirmationEstimate =
  /** The reset is confirmed after waiting this long. */
  { readonly type: 'wait'; readonly ms: number } | { readonly type: 'useless'; readonly reason: string };

/** Whether this disk's note, or failing that the configuration, says that the target has a watchdog. */
export const hasWatchdog = ({ taken: { watcher } }: WrittenMessage, isAssumed: boolean): boolean =>
  watcher?.isArmed ?? isAssumed;

/** Checks rules 1 and 2. `isAssumed` is true if the configuration vouches for the watchdog (`watcher=assumed`). */
export function estimateConfirmation(
  written: readonly WrittenMessage[],
  disks: number,
  isAssumed: boolean,
): ConfirmationEstimate {
  const needed = neededToWrite(disks);
  if (written.length < needed) {
    const reason = `the message can be written to only ${written.length} of ${disks} disks, and ${needed} are needed`;
    return { type: 'useless', reason };
  }
  const isRevoked = written.some(({ taken }) => taken.watcher?.isArmed === false);
  const guarded = written.filter((one) => hasWatchdog(one, isAssumed));
  if (isRevoked || guarded.length < needed) {
    const what = isRevoked
      ? 'it has no watchdog, or its disk watcher has stopped'
      : `its watchdog is recorded on only ${guarded.length} of ${disks} disks, and ${needed} are needed (set watcher=assumed if sbd provides the watchdog)`;
    return { type: 'useless', reason: `${written[0]?.taken.node} may survive the message: ${what}` };
  }
  const seconds = Math.max(...guarded.map(({ msgwaitS, taken }) => Math.max(msgwaitS, taken.watcher?.deathS ?? 0)));
  return { type: 'wait', ms: seconds * 1000 };
}

const resetting: readonly DiskMessage[] = ['reset', 'off', 'crashdump'];

/**
 * Checks rule 4 for one disk, given its mailbox after the wait. A Systole watcher signs a cleared mailbox with its
 * node's name only on the first start after a reboot (`mailboxAfterBoot`). sbd never signs.
 */
export function isStillValid(stands: MailboxContent | undefined, { node, watcher }: TakenSlot): boolean {
  if (stands === undefined) return false;
  const { message, from } = stands;
  if (message !== 'clear') return resetting.includes(message);
  return watcher === undefined ? from === '' : from.toLowerCase() === node.toLowerCase();
}

/** The signed, cleared mailbox that a watcher writes on its first start after a reboot. */
export const mailboxAfterBoot = (node: string): MailboxContent => ({ message: 'clear', from: node });
/** The unsigned, cleared mailbox, written on any other start and in place of a harmless message. */
export const clearedMailbox: MailboxContent = { message: 'clear', from: '' };
