/**
 * Every other heartbeat of a quiet node is sealed together with the one before it, and only sent when its time comes.
 *
 * Code that has not run for 50 ms is in no cache of the processor, and the second heartbeat of a turn costs a fourth of the
 * first. So a node reads its peers' heartbeats and builds its own half as often, and its peers get as many as ever: one that
 * is prepared is what the node would say if nothing had reached it meanwhile.
 *
 * Any other step of the engine discards it. Its number is then given to the next heartbeat; its nonce is never used again.
 */
import type { EngineContext } from '../context/engine-context.ts';
import type { Peers } from '../peers/peers.ts';
import type { Outbox, Transmission } from '../transport/outbox.ts';
import type { HeartbeatFrame } from '../wire/frames.ts';

export interface PreparedHeartbeat {
  readonly datagrams: readonly Transmission[];
  /** When it is to be sent. */
  readonly due: number;
  /** When the engine has something else to do. */
  readonly until: number;
}

/** None is prepared while a peer has been silent for more than so many heartbeats. */
const silenceBeats = 1.5;
/**
 * A witness has heard a node lately for half of `suspect` (`membership/evaluation.ts`). That must hold what was allowed above, one
 * heartbeat for which this one is held, and one for which it is the newest.
 */
const suspectBeatsMin = 2 * (silenceBeats + 2);

/** Whether each peer that is heard is punctual, and has been of late. */
export function arePeersPunctual({ timing }: EngineContext, peers: Peers): boolean {
  const { heartbeatMs, suspectMs } = timing;
  if (suspectMs < suspectBeatsMin * heartbeatMs) return false;
  for (const peer of peers.all) {
    if (!peers.isHeard(peer)) continue;
    if (peers.silence(peer) > silenceBeats * heartbeatMs || peers.limit(peer) > suspectMs) return false;
  }
  return true;
}

/** The heartbeat after `sent`, as it will be `aheadMs` from now. */
export function sealNext(outbox: Outbox, sent: HeartbeatFrame, aheadMs: number): readonly Transmission[] {
  return outbox.sealForAll({
    ...sent,
    number: sent.number + 1,
    wall: sent.wall === 0 ? 0 : sent.wall + aheadMs,
    echoes: sent.echoes.map((echo) => ({ ...echo, silenceMs: Math.min(65535, echo.silenceMs + aheadMs) })),
  });
}
