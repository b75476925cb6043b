/**
 * Maps the content of this node's mailbox to an action, and tracks which disks were read recently enough to count.
 *
 * A disk counts as reachable while its last successful read *began* less than the watchdog timeout ago, because such a
 * read sees everything written before it began. Without enough reachable disks, the watchdog is fed only while the
 * cluster itself confirms that this node is healthy.
 */
import type { MailboxContent } from './layout.ts';
import { neededToRead } from './majority.ts';

/** The action that a node takes in response to a message. */
export type MailboxAction =
  | { readonly type: 'nothing' }
  /** Clear the mailbox, because the message was a test or is invalid. */
  | { readonly type: 'clear'; readonly reason: string }
  /** Reset immediately, without saving anything. */
  | { readonly type: 'reset'; readonly how: 'reset' | 'off' | 'crashdump'; readonly from: string }
  /** Leave the cluster gracefully. */
  | { readonly type: 'leave'; readonly from: string };

export function actionFor(mailbox: MailboxContent | undefined): MailboxAction {
  if (mailbox === undefined) return { type: 'clear', reason: 'the mailbox contained an invalid message' };
  const { message, from } = mailbox;
  switch (message) {
    case 'clear':
      return { type: 'nothing' };
    case 'test':
      return { type: 'clear', reason: `received a test message from ${from}` };
    case 'exit':
      return { type: 'leave', from };
    case 'reset':
    case 'off':
    case 'crashdump':
      return { type: 'reset', how: message, from };
  }
}

/**
 * The action for a message found at startup. After a reboot the message has taken effect and is cleared, unless `start:
 * clean` keeps the node down until an operator clears it. If there was no reboot, the message must still be obeyed.
 */
export function actionAtStart(
  mailbox: MailboxContent | undefined,
  { hasBooted, start }: { readonly hasBooted: boolean; readonly start: 'always' | 'clean' },
): MailboxAction | { readonly type: 'refuse'; readonly reason: string } {
  const found = actionFor(mailbox);
  if (found.type !== 'reset' || !hasBooted)
    return found.type === 'leave' ? { type: 'clear', reason: 'cleared a stale exit message' } : found;
  if (start === 'always')
    return { type: 'clear', reason: `cleared the completed ${found.how} message from ${found.from}` };
  const reason = `this node was fenced by ${found.from} (${found.how}); clear its disk message to let it start`;
  return { type: 'refuse', reason };
}

export class DiskReachability {
  readonly #watchdogMs: number;
  /** When the last successful read of each disk began. */
  readonly #seen = new Map<string, number>();
  readonly #disks: readonly string[];

  constructor(disks: readonly string[], watchdogMs: number) {
    this.#disks = disks;
    this.#watchdogMs = watchdogMs;
  }

  looked(disk: string, begunAtMs: number): void {
    this.#seen.set(disk, Math.max(begunAtMs, this.#seen.get(disk) ?? 0));
  }

  isSeen(disk: string, nowMs: number): boolean {
    const at = this.#seen.get(disk);
    return at !== undefined && nowMs - at < this.#watchdogMs;
  }

  /** Whether enough disks are reachable that a message would reach this node. */
  isReachable(nowMs: number): boolean {
    return this.#disks.filter((disk) => this.isSeen(disk, nowMs)).length >= neededToRead(this.#disks.length);
  }
}
