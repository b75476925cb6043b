/**
 * Sends an idle node's prepared heartbeats without running the engine. After a sleep of 50 ms, no code is left in the
 * CPU caches, so a wake-up costs in proportion to the amount of code that it runs.
 */
import type { Instant } from '@systole/kernel';
import type { PreparedHeartbeats } from '@systole/messaging';

export type Transmission = PreparedHeartbeats['remaining'][number][number];

/** After a later wake-up, the sockets must be read before anything is sent. */
export const onTimeMs = 2;

interface Host {
  readonly now: () => Instant;
  /** Blocks for up to `ms`. Returns true if no event arrived. */
  readonly staysIdle: (ms: number) => boolean;
  /** Returns false if the event loop has to finish sending. */
  readonly send: (datagram: Transmission) => boolean;
}

interface Sent {
  /** When each heartbeat was sent. The engine has yet to be told. */
  readonly sentAt: readonly Instant[];
  /** Whether the event loop has work to do. Otherwise the engine's next tick, or `deadline`, is due. */
  readonly isInterrupted: boolean;
}

/** Blocks until all heartbeats are sent and the next one is due, or until `deadline`, a late wake-up or an event. */
export function sendPrepared(prepared: PreparedHeartbeats, firstAt: number, deadline: number, host: Host): Sent {
  const until = Math.min(prepared.until, deadline);
  const sentAt: Instant[] = [];
  let dueAt = Math.min(firstAt, until);
  let now = host.now();
  while (host.staysIdle(dueAt - now)) {
    const datagrams = prepared.remaining[sentAt.length];
    now = host.now();
    if (datagrams === undefined || now < dueAt || now > dueAt + onTimeMs || now >= until)
      return { sentAt, isInterrupted: false };
    sentAt.push(now);
    let hasLeft = true;
    for (const datagram of datagrams) hasLeft = host.send(datagram) && hasLeft;
    if (!hasLeft) break;
    dueAt = Math.min(now + prepared.intervalMs, until);
  }
  return { sentAt, isInterrupted: true };
}
