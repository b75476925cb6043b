/** The safety laws of a run. */
import { type ClusterSettings, guestMachines, hasDevice } from '../plan/settings.ts';
import { recoversIndependently } from './l3-independent-recovery.ts';
import type { Law } from './law.ts';
import { keepsPrerequisites } from './s35-prerequisites.ts';
import { sparesWhoIsBack } from './s14-spared.ts';
import { toldOnce } from './s17-alerts.ts';
import { locksAreShared } from './s23-locks.ts';
import { mistakesAreContained } from './s27-mistakes.ts';
import { restsWhenDone } from './s24-rest.ts';
import { nothingWaitsNeedlessly } from './s29-no-waiting.ts';
import { refusedIsAbsent } from './s30-refused.ts';
import { keepsDeadlines } from './s31-deadlines.ts';
import { graceLaws } from './s26-grace.ts';
import { slownessIsHarmless } from './s25-slowness.ts';
import { fencesOneAtMost } from './s28-fencing-limit.ts';
import { oneMachineAName } from './s16-one-name.ts';
import { exclusive } from './s1-exclusive.ts';
import { exclusiveWithoutFencing } from './s1-without-fencing.ts';
import { oneDc } from './s10-one-dc.ts';
import { bounds } from './s11-bounds.ts';
import { noException } from './s12-no-exception.ts';
import { rotIsNoticed } from './s13-rot.ts';
import { asStarted } from './s15-as-started.ts';
import { obeysNewest, sparesReachable, staysOnItsNode, stopsWhenOrdered } from './s18-remote-nodes.ts';
import { oneQuorum, quorumToStart } from './s2-quorum-to-start.ts';
import { chain } from './s4-chain.ts';
import { order } from './s5-order.ts';
import { kept } from './s6-kept.ts';
import { same } from './s6-same.ts';
import { fencedMeansOff, fencingNeedsQuorum } from './s7-fencing.ts';
import { obeysPolicy } from './s9-policy.ts';

/**
 * Whether two quorate views always share a member. Both halves of two may hold quorum, and fencing decides which of them
 * goes on; an arbiter may give its vote to those who were not there when the others died.
 */
const isMajority = (settings: ClusterSettings): boolean => settings.quorum !== 'twoNode' && !hasDevice(settings);

export const safetyLaws = (settings: ClusterSettings): readonly Law[] => [
  noException(),
  settings.fencing ? exclusive(settings) : exclusiveWithoutFencing(settings),
  quorumToStart(),
  oneQuorum(settings),
  ...(isMajority(settings) ? [chain()] : []),
  kept(settings),
  order(),
  same(),
  fencingNeedsQuorum(),
  fencedMeansOff(),
  obeysPolicy(settings),
  oneDc(),
  bounds(),
  rotIsNoticed(),
  sparesWhoIsBack(),
  asStarted(),
  restsWhenDone(),
  fencesOneAtMost(),
  ...graceLaws(settings),
  slownessIsHarmless(settings),
  recoversIndependently(),
  keepsPrerequisites(settings),
  nothingWaitsNeedlessly(),
  refusedIsAbsent(),
  mistakesAreContained(),
  keepsDeadlines(),
  ...(settings.fencing ? [oneMachineAName()] : []),
  ...(settings.alerts === true ? [toldOnce()] : []),
  ...((settings.remotes ?? 0) + guestMachines(settings).length > 0
    ? [obeysNewest(), stopsWhenOrdered(), sparesReachable(), staysOnItsNode()]
    : []),
  ...(settings.locks === true ? [locksAreShared()] : []),
];
