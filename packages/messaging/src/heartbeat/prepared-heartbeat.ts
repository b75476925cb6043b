/**
 * On an idle node, three of every four heartbeats are encrypted in advance, and merely transmitted when they are due.
 *
 * Code that has not run for 50 ms is no longer in the CPU caches, so each further heartbeat in the same turn costs a
 * quarter of the first. The node reads and builds heartbeats less often, while its peers receive as many as before.
 * A prepared heartbeat confirms nothing that the previous one did not.
 *
 * Any other engine step discards the prepared heartbeats. Their numbers are then reused, but their nonces never are.
 */
import type { PreparedHeartbeats } from '../context/contract.ts';
import { type EngineContext, preparedBeatsMax } from '../context/engine-context.ts';
import type { Peers } from '../peers/peers.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';

/** No heartbeat is prepared while a peer has been silent for more than this many intervals. */
const silenceBeats = 1.5;
/**
 * Minimum `suspect`, in heartbeat intervals. A node counts as recently heard for half of `suspect`
 * (`membership/evaluation.ts`). That must cover `silenceBeats`, one interval that a prepared heartbeat adds to it, and
 * one during which that heartbeat is the newest.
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

/**
 * Builds and encrypts the successors of `sent`. They report each peer as silent for one more interval, but no longer: the
 * peer's later heartbeats have most likely arrived, and are only unread. Such a report is too old to make a peer seem
 * recently heard by the time that it is suspected.
 */
export function sealSuccessors(
  { timing: { heartbeatMs } }: EngineContext,
  outbox: Outbox,
  sent: HeartbeatFrame,
): PreparedHeartbeats['remaining'] {
  const echoes = sent.echoes.map((echo) => ({ ...echo, silenceMs: Math.min(65535, echo.silenceMs + heartbeatMs) }));
  const sealed: PreparedHeartbeats['remaining'] = [];
  for (let ahead = 1; ahead <= preparedBeatsMax; ahead++) {
    const wall = sent.wall === 0 ? 0 : sent.wall + ahead * heartbeatMs;
    sealed.push(outbox.sealForAll({ ...sent, number: sent.number + ahead, wall, echoes }));
  }
  return sealed;
}
