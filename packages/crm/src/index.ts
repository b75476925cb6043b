/** The cluster resource manager: replicates the CIB to all members, selects the DC, and runs the DC's control loop. */
export { previousRelease, sharesRollouts, storesCopiesInStatus, verifiesDefinitions } from './contract/feature-set.ts';
export type { AlertEvent } from './contract/alert-event.ts';
export type {
  Answer,
  ClientRequest,
  CrmEffect,
  CrmInput,
  DepartedMember,
  KeepInput,
  LastCommit,
  RemoteCommand,
  ScheduleOutcome,
  ViewMember,
} from './contract/contract.ts';
export { authorOf, checkMessage, type ControllerMessage, type Relayed } from './contract/messages.ts';
export { Controller } from './controller.ts';
export { asIfPresent, withConstraints } from './dc/grace-plan.ts';
export { movingResources } from './dc/moving-resources.ts';
export { recordSuperseded, lastSuperseded } from './replication/superseded.ts';
export { clusterAuthor } from './contract/messages.ts';
export { isActive, isPending, mayRun, newestOf } from './status/may-run.ts';
export { mayReceive } from './status/open-migrations.ts';
export { leadsToFencing } from './status/fencing-failures.ts';
export { absenceCause, notedCause } from './status/fencing-causes.ts';
export {
  hasHistory,
  isInMaintenance,
  isJoined,
  isLost,
  knownIncarnation,
  lost,
  nodesGoneDown,
  nodeState,
  transientAttributes,
} from './status/node-state.ts';
export { lastFailureId } from './status/operations.ts';
export { holderOf, type RemoteTerm, remoteTerm } from './status/remote-nodes.ts';
export { degradedResources } from './status/degraded-resources.ts';
export { futureFailures } from './status/future-failures.ts';
export { failureAttributes } from './status/operations.ts';
export { notedCopies, secondCopies } from './status/second-copies.ts';
export { type Ordered, withCommandsPending } from './dc/in-flight.ts';
export { removedNodes } from './status/removed-nodes.ts';
export { isUnguarded, persistentNodeStates } from './status/unguarded.ts';
export { compareRanks, type Rank, rankIn } from './contract/rank.ts';
export { runsWithoutQuorum } from './status/watchdogs.ts';
export { hasStandingRefusal } from './status/refused-stops.ts';
export { leasesOf } from './status/leases.ts';
