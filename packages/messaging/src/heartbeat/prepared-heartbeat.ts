/**
 * On an idle node, every second heartbeat is encrypted together with the previous one, and merely transmitted when it
 * is due.
 *
 * Code that has not run for 50 ms is no longer in the CPU caches, so a second heartbeat in the same turn costs a
 * quarter of the first. The node reads and builds heartbeats half as often, while its peers receive as many as before.
 * A prepared heartbeat equals the one that the node would build if it had received nothing in between.
 *
 * Any other engine step discards the prepared heartbeat. Its number is then reused, but its nonce never is.
 */
import type { EngineContext } from '../context/engine-context.ts';
import type { Peers } from '../peers/peers.ts';
import type { Outbox, Transmission } from '../transport/outbox.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';

export interface PreparedHeartbeat {
  readonly datagrams: readonly Transmission[];
  /** When to send the heartbeat. */
  readonly due: number;
  /** The engine's next deadline other than a heartbeat. */
  readonly until: number;
}

/** No heartbeat is prepared while a peer has been silent for more than this many intervals. */
const silenceBeats = 1.5;
/**
 * Minimum `suspect`, in heartbeat intervals. A node counts as recently heard for half of `suspect`
 * (`membership/evaluation.ts`). That must cover `silenceBeats`, one interval before the prepared heartbeat is sent, and
 * one during which it is the newest.
 */
const suspectBeatsMin = 2 * (silenceBeats + 2);

/** Whether every reachable peer's heartbeats are on time, and have been recently. */
export function arePeersPunctual({ timing }: EngineContext, peers: Peers): boolean {
  const { heartbeatMs, suspectMs } = timing;
  if (suspectMs < suspectBeatsMin * heartbeatMs) return false;
  for (const peer of peers.all) {
    if (!peers.isHeard(peer)) continue;
    if (peers.silence(peer) > silenceBeats * heartbeatMs || peers.limit(peer) > suspectMs) return false;
  }
  return true;
}

/** Builds and encrypts the successor of `sent`, with its timestamps advanced by `aheadMs`. */
export function sealNext(outbox: Outbox, sent: HeartbeatFrame, aheadMs: number): readonly Transmission[] {
  return outbox.sealForAll({
    ...sent,
    number: sent.number + 1,
    wall: sent.wall === 0 ? 0 : sent.wall + aheadMs,
    echoes: sent.echoes.map((echo) => ({ ...echo, silenceMs: Math.min(65535, echo.silenceMs + aheadMs) })),
  });
}
