/** The decisions of `ocf:systole:volume`. `test/simulation/volume-rules.test.ts` compares them with the agent's `decisions.sh`. */
import type { DeviceState } from './drbd.ts';
import { judgeCopy, type ProofFacts, type Verdict } from './volume-proof.ts';

export interface VolumeFacts extends Readonly<DeviceState> {
  /** Who has the only current copy, according to the cluster's record. */
  readonly holder: 'self' | 'peer' | 'none';
  /** A command has written that record, for a new volume or to promote an outdated copy. */
  readonly isForced: boolean;
  /** The parameters name another disk than the attached one. */
  readonly isReplaced: boolean;
  /** What `judgeCopy` has decided, for a secondary that has a disk and is not connected. */
  readonly verdict: Verdict | undefined;
  /** The disk has been attached, and `judgeCopy` has not accepted it yet. */
  readonly isUnproven?: boolean;
  /** The metadata of a Consistent copy shows that it has written without its peer. */
  readonly hasContinuedAlone?: boolean;
  /** A position that both copies had is waiting to be stored in the record. */
  readonly hasSharedPosition?: boolean;
  /** The last writes before the peer left have not been compared with its copy yet. */
  readonly isUnconfirmed?: boolean;
  /** This node has claimed the record or lost its peer, and has not begun a resynchronization or been in sync since. */
  readonly isPeerStale?: boolean;
  readonly isComparing?: boolean;
  /** DRBD knows of blocks that differ from the peer's. */
  readonly hasDifferences?: boolean;
  /** A complete comparison has found those blocks, and this copy is known to be the right one. */
  readonly isSource?: boolean;
  /** Both nodes have kept their versions of them. */
  readonly isKeptByBoth?: boolean;
  /** The copy is Outdated, but marked as Inconsistent for DRBD. */
  readonly isWithheld?: boolean;
  /** The peer reports that it is the primary, or has not noticed the disconnect yet. */
  readonly isPeerServing?: boolean;
  /** The peer has no report, because its daemon or its instance is down. */
  readonly isPeerSilent?: boolean;
  /** The peer has not reported that it is ready to connect under the current record. */
  readonly isUnacknowledged?: boolean;
  /** The volume requires two copies. */
  readonly isStrict?: boolean;
  /** The disk has not responded for longer than the limit, while the peer's has. */
  readonly isHungAlone?: boolean;
}

export type VolumeStep =
  | 'release'
  | 'claim'
  | 'claim_and_resume'
  | 'connect'
  | 'connect_discarding'
  | 'grow'
  | 'reattach'
  | 'outdate'
  | 'disconnect'
  | 'reset'
  | 'yield'
  | 'suspend'
  | 'withhold'
  | 'restore'
  | 'confirm'
  | 'repair';

export const isPeerCurrent = ({ replication, peerDisk }: DeviceState): boolean =>
  replication === 'Established' && peerDisk === 'UpToDate';

const peerDiffers = (facts: VolumeFacts): boolean =>
  facts.disk === 'UpToDate' && facts.hasDifferences === true && isPeerCurrent(facts);

const isSourceOfRepair = (facts: VolumeFacts): boolean =>
  peerDiffers(facts) &&
  facts.isSource === true &&
  (facts.holder === 'self' || (facts.role === 'Primary' && facts.holder === 'none'));

const mustConfirmPeer = (facts: VolumeFacts): boolean =>
  (facts.isUnconfirmed === true || peerDiffers(facts)) && facts.holder === 'self' && facts.disk === 'UpToDate';

const hasOnlyStalePeer = ({ isPeerStale = false, holder, disk }: VolumeFacts): boolean =>
  isPeerStale && holder === 'self' && disk === 'Diskless';

export class VolumeRules {
  hasLostTarget({ disk, connection, peerDisk }: DeviceState): boolean {
    return disk === 'UpToDate' && (connection !== 'Connected' || peerDisk === 'Diskless');
  }

  judgeCopy(facts: ProofFacts): Verdict {
    return judgeCopy(facts);
  }

  hasCurrentData({ holder, disk, isForced, isUnproven = false, hasContinuedAlone = false }: VolumeFacts): boolean {
    if (disk === 'UpToDate') return holder !== 'peer' && !isUnproven;
    if (holder !== 'self') return false;
    return isForced
      ? disk === 'Consistent' || disk === 'Outdated'
      : disk === 'Consistent' && hasContinuedAlone && !isUnproven;
  }

  mayBePrimary(facts: VolumeFacts): boolean {
    const { role, holder, isReplaced } = facts;
    if (hasOnlyStalePeer(facts) || (role !== 'Primary' && !this.mayWrite(facts))) return false;
    if (role === 'Primary' && holder === 'self' && isPeerCurrent(facts)) return true;
    return !(isReplaced && holder === 'none' && isPeerCurrent(facts)) && this.hasCurrentData(facts);
  }

  mayWrite(facts: DeviceState & Pick<VolumeFacts, 'isStrict'>): boolean {
    return facts.isStrict !== true || isPeerCurrent(facts) || facts.replication === 'SyncSource';
  }

  mustAbandonDisk(facts: VolumeFacts): boolean {
    const { isHungAlone = false, isStrict = false, role, holder } = facts;
    return isHungAlone && role === 'Primary' && holder === 'none' && !isStrict && isPeerCurrent(facts);
  }

  mustClaimForPromotion(facts: VolumeFacts): boolean {
    return facts.peerDisk !== 'DUnknown' && !isPeerCurrent(facts);
  }

  mayRelease(facts: VolumeFacts): boolean {
    const { holder, role, disk, isForced } = facts;
    if (holder !== 'self' || hasOnlyStalePeer(facts)) return false;
    if (role === 'Secondary' && disk === 'Outdated' && !isForced) return true;
    return !mustConfirmPeer(facts) && isPeerCurrent(facts) && (disk === 'UpToDate' || role === 'Primary');
  }

  mayAcknowledgeClaim({ holder, disk, isWithheld = false }: VolumeFacts): boolean {
    return holder === 'peer' && (isWithheld || disk === 'Inconsistent' || disk === 'Diskless');
  }

  mustBlockPort({ role, holder, connection, isStrict = false, isUnacknowledged = false }: VolumeFacts): boolean {
    return role === 'Primary' && holder === 'self' && !isStrict && isUnacknowledged && connection !== 'Connected';
  }

  /** What the monitor does next. */
  chooseStep(facts: VolumeFacts): VolumeStep | undefined {
    if (this.mayRelease(facts)) return 'release';
    if (isSourceOfRepair(facts))
      return facts.isComparing !== true && facts.isKeptByBoth === true ? 'repair' : undefined;
    if (mustConfirmPeer(facts) && isPeerCurrent(facts)) return facts.isComparing === true ? undefined : 'confirm';
    return facts.role === 'Primary' ? this.#primaryStep(facts) : this.#secondaryStep(facts);
  }

  #primaryStep(facts: VolumeFacts): VolumeStep | undefined {
    const { isSuspended, connection, holder } = facts;
    if (hasOnlyStalePeer(facts) && isPeerCurrent(facts)) return 'disconnect';
    if (!this.hasCurrentData(facts)) return undefined;
    if (!isSuspended && !this.mayWrite(facts)) return 'suspend';
    if (isSuspended && connection !== 'Connected' && this.mayWrite(facts)) return 'claim_and_resume';
    if ((holder === 'none' || facts.hasSharedPosition === true) && !isPeerCurrent(facts)) return 'claim';
    if (connection === 'StandAlone') return 'connect';
    return isPeerCurrent(facts) ? 'grow' : undefined;
  }

  #secondaryStep(facts: VolumeFacts): VolumeStep | undefined {
    const { disk, peerDisk, holder, connection, isReplaced, verdict } = facts;
    if (disk === 'Diskless') return 'reattach';
    if (isReplaced && holder !== 'self' && (peerDisk === 'UpToDate' || !this.hasCurrentData(facts))) return 'reattach';
    if (facts.isUnproven === true && connection !== 'StandAlone') return 'disconnect';
    if (verdict === 'reset' || verdict === 'yield') return verdict;
    if (holder === 'peer' && connection !== 'Connected' && (disk === 'UpToDate' || disk === 'Consistent'))
      return 'outdate';
    const { isWithheld = false, isPeerServing = false, isStrict = false } = facts;
    const mustWithhold = holder === 'peer' && !isStrict && isPeerServing;
    if (isWithheld && connection !== 'Connected' && !mustWithhold) return 'restore';
    if (disk === 'Outdated' && !isWithheld && verdict === 'connect' && mustWithhold) return 'withhold';
    if (holder === 'peer' && !isStrict && disk === 'Outdated' && facts.isPeerSilent === true) return undefined;
    if (connection !== 'StandAlone' || verdict !== 'connect') return undefined;
    return holder === 'peer' ? 'connect_discarding' : 'connect';
  }
}
