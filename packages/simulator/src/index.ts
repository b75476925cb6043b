/**
 * The deterministic simulator: runs whole clusters of the production code in one process, on a virtual network, clock,
 * disks and services, driven by a seed.
 */
export { explainFailure } from './failure.ts';
export type { Fault } from './plan/fault.ts';
export { planFor, quickLimits } from './plan/plan-from-seed.ts';
export { mixedLimits, variations } from './plan/variations.ts';
export type { FaultPlan, PlanEntry } from './plan/fault-plan.ts';
export { type ClusterSettings, primitivesOf } from './plan/settings.ts';
export { run, type Subject } from './run.ts';
export { shipped } from './shipped.ts';
export { type MakeRemote, shippedRemote } from './world/daemons/remote-executors.ts';
export type { MakeNode, SimNode } from './world/daemons/daemon-run.ts';
export { quorumChangePlan } from './plan/quorum-changes.ts';
export { databaseSetupPlan } from './plan/database-setups.ts';
export { exclusiveService } from './plan/services.ts';
export { concurrentServicesPlan } from './plan/concurrent-services.ts';
export { serviceChangePlan } from './plan/service-changes.ts';
export { localDataPlan } from './plan/local-data.ts';
export { versionPlan, versionSettings } from './plan/versions.ts';
export { deployPlan } from './plan/deploys.ts';
export { rollingRestartPlan } from './plan/rolling-restarts.ts';
export { hotStandbyPlan, hotStandbyResources, sicknesses } from './plan/hot-standby.ts';
export { failingApplicationsPlan, failingChecksPlan } from './plan/failing-applications.ts';
export { rebootPlan } from './plan/reboots.ts';
export { watchdogFaultPlan } from './plan/watchdog-faults.ts';
export { jobPlan, jobSettings } from './plan/jobs.ts';
export { databasePlan, databaseSettings } from './plan/databases.ts';
export { localDataSettings, volumePlan, volumeSettings } from './plan/volumes.ts';
export type { ProofFacts } from './world/volumes/volume-proof.ts';
export { type VolumeFacts, VolumeRules } from './world/volumes/volume-rules.ts';
export { clientProbePlan, probedResources } from './plan/client-probes.ts';
export { fastFailoverPlan, fastFailoverSettings } from './plan/fast-failover.ts';
