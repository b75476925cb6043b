/** The decisions of `ocf:systole:volume`. `test/simulation/volume-rules.test.ts` compares them with the agent's `decisions.sh`. */
import type { DeviceState } from './drbd.ts';

export interface VolumeFacts extends Readonly<DeviceState> {
  /** Who has the only current copy, according to the cluster's record. */
  readonly holder: 'self' | 'peer' | 'none';
  /** A command has written that record, for a new volume or to promote an outdated copy. */
  readonly isForced: boolean;
  /** The parameters name another disk than the attached one. */
  readonly isReplaced: boolean;
}

export type VolumeStep =
  | 'release'
  | 'claim'
  | 'claim_and_resume'
  | 'connect'
  | 'connect_discarding'
  | 'grow'
  | 'reattach'
  | 'outdate';

export const isPeerCurrent = ({ replication, peerDisk }: DeviceState): boolean =>
  replication === 'Established' && peerDisk === 'UpToDate';

export class VolumeRules {
  hasCurrentData({ holder, disk, isForced }: VolumeFacts): boolean {
    if (disk === 'UpToDate') return holder !== 'peer';
    return holder === 'self' && isForced && (disk === 'Consistent' || disk === 'Outdated');
  }

  mayBePrimary(facts: VolumeFacts): boolean {
    const { role, holder, isReplaced } = facts;
    if (role === 'Primary' && holder === 'self' && isPeerCurrent(facts)) return true;
    return !(isReplaced && holder === 'none' && isPeerCurrent(facts)) && this.hasCurrentData(facts);
  }

  mustClaimForPromotion(facts: VolumeFacts): boolean {
    return facts.peerDisk !== 'DUnknown' && !isPeerCurrent(facts);
  }

  mayRelease(facts: VolumeFacts): boolean {
    const { holder, role, disk, isForced } = facts;
    if (holder !== 'self') return false;
    if (role === 'Secondary' && disk === 'Outdated' && !isForced) return true;
    return isPeerCurrent(facts) && (disk === 'UpToDate' || role === 'Primary');
  }

  /** What the monitor does next. */
  chooseStep(facts: VolumeFacts): VolumeStep | undefined {
    if (this.mayRelease(facts)) return 'release';
    return facts.role === 'Primary' ? this.#primaryStep(facts) : this.#secondaryStep(facts);
  }

  #primaryStep(facts: VolumeFacts): VolumeStep | undefined {
    const { isSuspended, connection, holder } = facts;
    if (!this.hasCurrentData(facts)) return undefined;
    if (isSuspended && connection !== 'Connected') return 'claim_and_resume';
    if (holder === 'none' && !isPeerCurrent(facts)) return 'claim';
    if (connection === 'StandAlone') return 'connect';
    return isPeerCurrent(facts) ? 'grow' : undefined;
  }

  #secondaryStep(facts: VolumeFacts): VolumeStep | undefined {
    const { disk, peerDisk, holder, connection, isReplaced } = facts;
    if (disk === 'Diskless') return 'reattach';
    if (isReplaced && holder !== 'self' && (peerDisk === 'UpToDate' || !this.hasCurrentData(facts))) return 'reattach';
    if (holder === 'peer' && connection !== 'Connected' && (disk === 'UpToDate' || disk === 'Consistent'))
      return 'outdate';
    if (connection !== 'StandAlone') return undefined;
    return holder === 'peer' ? 'connect_discarding' : 'connect';
  }
}
