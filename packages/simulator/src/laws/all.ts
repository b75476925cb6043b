/** Selects the safety laws that apply to a run. */
import { volumeRecordKey } from '@systole/cib';
import { databaseIds } from '../plan/databases.ts';
import { volumeIds } from '../plan/volumes.ts';
import { type ClusterSettings, hasDevice, hasOutsideMachines } from '../plan/settings.ts';
import { mistakesAreContained } from './configuration/s27-mistakes.ts';
import { refusedIsAbsent } from './configuration/s30-refused.ts';
import { configurationStaysValid } from './configuration/s48-valid-configurations.ts';
import { changesAreDurable } from './configuration/s6-durable-changes.ts';
import { cibsAreIdentical } from './configuration/s6-identical-cibs.ts';
import { bounds } from './daemon/s11-bounds.ts';
import { noException } from './daemon/s12-no-exception.ts';
import { corruptionIsDetected } from './daemon/s13-corruption.ts';
import { alertsSentOnce } from './daemon/s17-alerts.ts';
import { sparesReturnedNodes } from './fencing/s14-returned-nodes.ts';
import { locksAreShared } from './fencing/s23-locks.ts';
import { slownessIsHarmless } from './fencing/s25-slowness.ts';
import { graceLaws } from './fencing/s26-grace.ts';
import { fencesOneAtMost } from './fencing/s28-fencing-limit.ts';
import { sparesBootingNodes } from './fencing/s46-booting-nodes.ts';
import { fencingEndsWhenOff, miswiredDeviceIsExposed, rebootIsCompleted } from './fencing/s50-power.ts';
import { departureLaws } from './fencing/s53-departures.ts';
import { allowingSuspensions, successorsStay } from './fencing/s54-suspensions.ts';
import { fencedMeansOff, fencingNeedsQuorum } from './fencing/s7-fencing.ts';
import { recoversIndependently } from './liveness/l3-independent-recovery.ts';
import { selfHealingLaws } from './liveness/l7-self-healing.ts';
import { neededNodesServe } from './liveness/l8-needed-nodes.ts';
import { oneDc } from './membership/s10-one-dc.ts';
import { oneMachinePerName } from './membership/s16-one-name.ts';
import { oneQuorum, quorumToStart } from './membership/s2-quorum-to-start.ts';
import { quorumSurvivesChanges } from './membership/s36-one-quorum.ts';
import { chain } from './membership/s4-chain.ts';
import { witnessHasOneHolder } from './membership/s47-one-holder.ts';
import { order } from './membership/s5-order.ts';
import { followsNoQuorumPolicy } from './membership/s9-policy.ts';
import { removedNodesStayRemoved } from './procedures/s37-removed-nodes.ts';
import { changesAreHarmless } from './procedures/s38-online-changes.ts';
import { clusterStopsCleanly } from './procedures/s39-cluster-stop.ts';
import { commandsAreHarmless } from './procedures/s41-careless-commands.ts';
import { rebootsInTurn } from './procedures/s42-rolling-reboots.ts';
import { currentCopyStays } from './procedures/s43-only-current-copy.ts';
import { deploysKeepServing, deploysRestartInPlace } from './procedures/s74-deploys.ts';
import { setupsFinishOrRollBack } from './procedures/s79-database-setups.ts';
import { joinKeepsQuorum } from './procedures/s80-joins.ts';
import { oldMachinesStayOut } from './procedures/s81-restore.ts';
import { serviceChangesAreAtomic } from './procedures/s87-service-changes.ts';
import { outcomesAreStored } from './procedures/s130-outcomes.ts';
import { proceduresAreIndependent } from './procedures/s115-concurrent-procedures.ts';
import { exclusive } from './resources/s1-exclusive.ts';
import { allowingLeases } from './resources/s1-with-leases.ts';
import { exclusiveWithoutFencing } from './resources/s1-without-fencing.ts';
import { asStarted } from './resources/s15-as-started.ts';
import { acceptsNewestTerm, sparesReachable, staysOnItsNode, stopsWhenOrdered } from './resources/s18-remote-nodes.ts';
import { type Engine, idleOnlyWhenDone, idlePlanIsEmpty } from './resources/s24-idle.ts';
import { nothingWaitsNeedlessly } from './resources/s29-no-waiting.ts';
import { keepsDeadlines } from './resources/s31-deadlines.ts';
import { keepsPrerequisites } from './resources/s35-prerequisites.ts';
import { oncePerPartition, withoutDuplicates, withoutStateless } from './resources/s40-duplicates.ts';
import { oneOperationPerResource } from './resources/s45-one-operation.ts';
import { dampensAttributes, recoversDespiteAttributes } from './resources/s60-attributes.ts';
import { addressFollowsService } from './resources/s73-hot-standby.ts';
import { clientsAreTickled } from './resources/s120-connections.ts';
import { refusedStopsKeepServing } from './resources/s125-refused-stops.ts';
import { clientsAreServed } from './resources/s75-clients.ts';
import { restartsRoll } from './resources/s85-rolling-restarts.ts';
import { boundedLoss } from './resources/s140-databases.ts';
import { recordsDescend } from './resources/s141-current-copies.ts';
import { jobsRunOnce } from './resources/s165-jobs.ts';
import { volumeLaws } from './resources/s88-volumes.ts';
import { clientProbeLaws } from './resources/s95-client-probes.ts';
import { outageBudgets } from './resources/s97-outage-budget.ts';
import { staysWithItsData } from './resources/s110-local-data.ts';
import { versionLaws } from './resources/s160-versions.ts';
import { needsAreMet } from './resources/s98-needs.ts';
import type { Law } from './shared/law.ts';
import { whileAdded } from './shared/service-procedures.ts';

/**
 * Whether any two quorate views share a member. With `two_node` both halves can hold quorum, and fencing decides which
 * survives. A quorum device can give its vote to nodes that were absent when the others died.
 */
const isMajority = (settings: ClusterSettings): boolean => settings.quorum !== 'twoNode' && !hasDevice(settings);

/** S1 cannot hold if a device reports an unreachable node as off while it is running. */
export const safetyLaws = (settings: ClusterSettings, engine: Engine): readonly Law[] =>
  settings.isMiswired === true
    ? [...lawsFor(settings, engine).filter(({ id }) => id !== 'S1'), miswiredDeviceIsExposed()]
    : lawsFor(settings, engine);

const lawsFor = (settings: ClusterSettings, engine: Engine): readonly Law[] => [
  noException(),
  withoutDuplicates(
    settings,
    settings.fencing
      ? allowingLeases(settings, allowingSuspensions(exclusive(settings)))
      : exclusiveWithoutFencing(settings),
  ),
  withoutDuplicates(settings, quorumToStart()),
  withoutDuplicates(settings, oneQuorum(settings)),
  ...oncePerPartition(settings),
  ...deploysRestartInPlace(settings),
  ...whileAdded(settings, settings.resources.find(({ follows }) => follows !== undefined)?.follows, [
    ...addressFollowsService(settings),
    ...deploysKeepServing(settings),
    ...restartsRoll(settings),
    ...clientsAreServed(settings),
  ]),
  ...clientsAreTickled(settings),
  ...clientProbeLaws(settings),
  ...outageBudgets(settings),
  ...needsAreMet(settings),
  ...staysWithItsData(settings),
  ...versionLaws(settings),
  refusedStopsKeepServing(settings),
  quorumSurvivesChanges(),
  joinKeepsQuorum(),
  oldMachinesStayOut(),
  witnessHasOneHolder(settings),
  ...(isMajority(settings) ? [chain()] : []),
  changesAreDurable(settings),
  order(),
  cibsAreIdentical(),
  fencingNeedsQuorum(),
  withoutStateless(settings, allowingSuspensions(fencedMeansOff())),
  fencingEndsWhenOff(),
  rebootIsCompleted(),
  ...departureLaws(settings),
  successorsStay(),
  withoutDuplicates(settings, allowingSuspensions(followsNoQuorumPolicy(settings))),
  oneDc(),
  bounds(),
  corruptionIsDetected(),
  sparesReturnedNodes(),
  asStarted(),
  idleOnlyWhenDone(),
  idlePlanIsEmpty(engine),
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
  setupsFinishOrRollBack(),
  serviceChangesAreAtomic(settings),
  proceduresAreIndependent(settings),
  outcomesAreStored(),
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
  ...(settings.volume === undefined
    ? []
    : [...volumeLaws(settings.strictVolume === true), recordsDescend(volumeRecordKey(volumeIds.name))]),
  ...(settings.database === undefined ? [] : [boundedLoss(settings.database), recordsDescend(databaseIds.primitive)]),
  ...(settings.job === undefined ? [] : [jobsRunOnce(settings.job)]),
  ...(settings.locks === true ? [locksAreShared()] : []),
];
