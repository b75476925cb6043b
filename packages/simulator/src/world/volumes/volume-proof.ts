/** Whether a copy is the one that left: `judge_copy` in the agent's `decisions.sh`, with which `volume-rules.test.ts` compares it. */
import type { DeviceState } from './drbd.ts';

export type Verdict = 'connect' | 'wait' | 'reset' | 'yield';

export interface CopyEvidence {
  /** Twice the number of the journal's last transaction, plus one if that is committed. Undefined if it is unreadable. */
  readonly position: number | undefined;
  /** DRBD's current generation, the base of its bitmap, and its history. 0 is none. */
  readonly generations: readonly number[];
}

export interface PeerReport extends CopyEvidence {
  readonly state: 'primary' | 'proven' | 'unproven' | 'incomplete' | 'diskless' | 'connected';
}

export interface ProofFacts extends CopyEvidence, Pick<DeviceState, 'disk'> {
  readonly holder: 'self' | 'peer' | 'none';
  readonly isForced: boolean;
  /** The position that both copies had when the record was claimed. */
  readonly witness: number | undefined;
  readonly isUnproven: boolean;
  readonly hasContinuedAlone: boolean;
  /** It is the second entry of the parameter `copies`. */
  readonly isSecond: boolean;
  readonly peer: PeerReport | undefined;
}

/** A write that was in flight at a power cut explains a difference of one. */
const isBehind = (position: number | undefined, other: number | undefined): boolean =>
  position !== undefined && other !== undefined && other - position >= 2;

const has = ({ generations }: CopyEvidence, id = 0): boolean => id !== 0 && generations.includes(id);

const hasMovedOn = (one: CopyEvidence, other: CopyEvidence): boolean =>
  !has(other, one.generations[0]) && (has(one, other.generations[0]) || has(other, one.generations[1]));

const isUnrelated = (own: ProofFacts): boolean => {
  const { peer, generations } = own;
  return (
    peer !== undefined &&
    has(own, generations[0]) &&
    has(peer, peer.generations[0]) &&
    !generations.some((id) => has(peer, id))
  );
};

const isPeerProven = ({ peer }: ProofFacts): boolean => peer?.state === 'primary' || peer?.state === 'proven';

export function judgeCopy(own: ProofFacts): Verdict {
  const { holder, disk, position, witness } = own;
  if (holder === 'self' && own.isForced) return 'connect';
  if (disk === 'Inconsistent') return isPeerProven(own) && isUnrelated(own) ? 'reset' : 'connect';
  if (holder === 'peer') {
    const isOld = isBehind(position, witness) || (witness !== undefined && position === undefined) || isUnrelated(own);
    return isOld ? (isPeerProven(own) ? 'reset' : 'wait') : 'connect';
  }
  const isSole = holder === 'self' && (disk === 'UpToDate' || own.hasContinuedAlone);
  return isSole && !isBehind(position, witness) ? 'connect' : judgeByPeer(own);
}

function judgeByPeer(own: ProofFacts): Verdict {
  const { peer, holder, position } = own;
  if (peer?.state === 'incomplete') return 'connect';
  if (peer?.state !== 'proven' && peer?.state !== 'unproven') return 'wait';
  if (isBehind(position, peer.position) && !hasMovedOn(own, peer)) return holder === 'self' ? 'yield' : 'reset';
  if (holder === 'self' || position === undefined || peer.position === undefined) return 'connect';
  if (isBehind(peer.position, position)) return hasMovedOn(peer, own) ? 'connect' : 'wait';
  return own.isUnproven && isUnrelated(own) && (isPeerProven(own) || own.isSecond) ? 'reset' : 'connect';
}
