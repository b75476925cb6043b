/** Selects the safety laws that apply to a run. */
import { type ClusterSettings, hasDevice, hasOutsideMachines } from '../plan/settings.ts';
import { recoversIndependently } from './l3-independent-recovery.ts';
import type { Law } from './law.ts';
import { keepsPrerequisites } from './s35-prerequisites.ts';
import { sparesReturnedNodes } from './s14-returned-nodes.ts';
import { alertsSentOnce } from './s17-alerts.ts';
import { locksAreShared } from './s23-locks.ts';
import { mistakesAreContained } from './s27-mistakes.ts';
import { idleOnlyWhenDone } from './s24-idle.ts';
import { nothingWaitsNeedlessly } from './s29-no-waiting.ts';
import { refusedIsAbsent } from './s30-refused.ts';
import { keepsDeadlines } from './s31-deadlines.ts';
import { graceLaws } from './s26-grace.ts';
import { slownessIsHarmless } from './s25-slowness.ts';
import { fencesOneAtMost } from './s28-fencing-limit.ts';
import { oneMachinePerName } from './s16-one-name.ts';
import { exclusive } from './s1-exclusive.ts';
import { exclusiveWithoutFencing } from './s1-without-fencing.ts';
import { oneDc } from './s10-one-dc.ts';
import { bounds } from './s11-bounds.ts';
import { noException } from './s12-no-exception.ts';
import { corruptionIsDetected } from './s13-corruption.ts';
import { asStarted } from './s15-as-started.ts';
import { acceptsNewestTerm, sparesReachable, staysOnItsNode, stopsWhenOrdered } from './s18-remote-nodes.ts';
import { oneQuorum, quorumToStart } from './s2-quorum-to-start.ts';
import { quorumSurvivesChanges } from './s36-one-quorum.ts';
import { witnessHasOneHolder } from './s47-one-holder.ts';
import { removedNodesStayRemoved } from './s37-removed-nodes.ts';
import { changesAreHarmless } from './s38-online-changes.ts';
import { clusterStopsCleanly } from './s39-cluster-stop.ts';
import { oneOperationPerResource } from './s45-one-operation.ts';
import { sparesBootingNodes } from './s46-booting-nodes.ts';
import { chain } from './s4-chain.ts';
import { oncePerPartition, withoutDuplicates } from './s40-duplicates.ts';
import { commandsAreHarmless } from './s41-careless-commands.ts';
import { configurationStaysValid } from './s48-valid-configurations.ts';
import { neededNodesServe } from './l8-needed-nodes.ts';
import { rebootsInTurn } from './s42-rolling-reboots.ts';
import { currentCopyStays } from './s43-only-current-copy.ts';
import { order } from './s5-order.ts';
import { fencingEndsWhenOff, miswiredDeviceIsExposed, rebootIsCompleted } from './s50-power.ts';
import { changesAreDurable } from './s6-durable-changes.ts';
import { cibsAreIdentical } from './s6-identical-cibs.ts';
import { dampensAttributes, recoversDespiteAttributes } from './s60-attributes.ts';
import { fencedMeansOff, fencingNeedsQuorum } from './s7-fencing.ts';
import { followsNoQuorumPolicy } from './s9-policy.ts';
import { selfHealingLaws } from './l7-self-healing.ts';
import { deploysKeepServing } from './s74-deploys.ts';
import { addressFollowsService } from './s73-hot-standby.ts';
import { joinKeepsQuorum } from './s80-joins.ts';
import { oldMachinesStayOut } from './s81-restore.ts';

/**
 * Whether any two quorate views share a member. With `two_node` both halves can hold quorum, and fencing decides which
 * survives. A quorum device can give its vote to nodes that were absent when the others died.
 */
const isMajority = (settings: ClusterSettings): boolean => settings.quorum !== 'twoNode' && !hasDevice(settings);

/** S1 cannot hold if a device reports an unreachable node as off while it is running. */
export const safetyLaws = (settings: ClusterSettings): readonly Law[] =>
  settings.isMiswired === true
    ? [...lawsFor(settings).filter(({ id }) => id !== 'S1'), miswiredDeviceIsExposed()]
    : lawsFor(settings);

const lawsFor = (settings: ClusterSettings): readonly Law[] => [
  noException(),
  withoutDuplicates(settings, settings.fencing ? exclusive(settings) : exclusiveWithoutFencing(settings)),
  withoutDuplicates(settings, quorumToStart()),
  withoutDuplicates(settings, oneQuorum(settings)),
  ...oncePerPartition(settings),
  ...addressFollowsService(settings),
  ...deploysKeepServing(settings),
  quorumSurvivesChanges(),
  joinKeepsQuorum(),
  oldMachinesStayOut(),
  witnessHasOneHolder(settings),
  ...(isMajority(settings) ? [chain()] : []),
  changesAreDurable(settings),
  order(),
  cibsAreIdentical(),
  fencingNeedsQuorum(),
  withoutDuplicates(settings, fencedMeansOff()),
  fencingEndsWhenOff(),
  rebootIsCompleted(),
  withoutDuplicates(settings, followsNoQuorumPolicy(settings)),
  oneDc(),
  bounds(),
  corruptionIsDetected(),
  sparesReturnedNodes(),
  asStarted(),
  idleOnlyWhenDone(),
  fencesOneAtMost(),
  ...graceLaws(settings),
  slownessIsHarmless(settings),
  recoversIndependently(),
  keepsPrerequisites(settings),
  nothingWaitsNeedlessly(),
  refusedIsAbsent(),
  configurationStaysValid(),
  mistakesAreContained(),
  keepsDeadlines(),
  clusterStopsCleanly(),
  oneOperationPerResource(),
  sparesBootingNodes(),
  rebootsInTurn(),
  currentCopyStays(),
  neededNodesServe(),
  dampensAttributes(),
  recoversDespiteAttributes(),
  ...(settings.spares === undefined ? [] : [removedNodesStayRemoved(), changesAreHarmless()]),
  ...(settings.selfHealing === true ? selfHealingLaws() : []),
  ...(settings.careless === true ? [commandsAreHarmless()] : []),
  ...(settings.fencing ? [oneMachinePerName()] : []),
  ...(settings.alerts === true ? [alertsSentOnce()] : []),
  ...(hasOutsideMachines(settings)
    ? [acceptsNewestTerm(), stopsWhenOrdered(), sparesReachable(), staysOnItsNode()]
    : []),
  ...(settings.locks === true ? [locksAreShared()] : []),
];
