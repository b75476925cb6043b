/**
 * The cluster's configuration and status: the model, versions, changes, and Pacemaker's XML. Schema validation of
 * external input is exported separately as `@systole/cib/schema`, because the schemas take longer to load than
 * everything else and most programs do not need them.
 */
export { type AccessRequest, checkAccess, isAclEnabled, refusalText } from './acl/check-access.ts';
export { type AclUser, hasWritePermission } from './acl/rights.ts';
export { readableCib } from './acl/view.ts';
export {
  applyChange,
  type Change,
  type Conflict,
  diff,
  formatPath,
  invertChange,
  isEqual,
  touchesConfiguration,
  touchesCopies,
} from './changes/change.ts';
export type { Edit, Json } from './changes/edit.ts';
export { changedElements } from './changes/changed-elements.ts';
export { cibDigest, md5 } from './changes/digest.ts';
export { originOf, mayWriteAgentState, type Origin, type ProcedureRun, type ServiceOrigin } from './changes/origin.ts';
export {
  isCheckFailure,
  isCheckTimeout,
  reasonCodeName,
  reasonCodeOf,
  reasonCodes,
  recordsRefusedStop,
} from './model/reason-code.ts';
export { digestOf, digestOfPairs, digestWithout, operationDigest } from './changes/parameter-digest.ts';
export {
  type Author,
  changesMissingIn,
  type ConfigurationRecord,
  earlierConfigurations,
  earlierConfigurationsMax,
  Replica,
  type ReplicaState,
} from './changes/replica.ts';
export {
  configuredRemotes,
  type ConnectedNode,
  connectedNodes,
  connectedNodesMax,
  type ConnectionKind,
  guestAddress,
  isRemoteAgent,
  isReplicaAddress,
  nodesOutside,
  type RemoteAddress,
  remoteAddress,
  remotePort,
  replicaAddress,
  replicaMeta,
  replicaNames,
  resourcesPreferring,
  writtenParameters,
} from './configuration/connections.ts';
export { emptyCib, emptyConfiguration } from './configuration/empty.ts';
export * from './configuration/facts.ts';
export { readFenceDelays } from './configuration/fence-delays.ts';
export * from './configuration/fencing-limit.ts';
export { isFenceHost, readHostList, readHostMap } from './configuration/fence-hosts.ts';
export { nodelistIndexOf, withNodelistIndexes } from './configuration/nodelist-index.ts';
export { namedResources } from './configuration/named-resources.ts';
export * from './configuration/pending-operations.ts';
export { isTemporary, temporaryConstraint } from './configuration/temporary-constraints.ts';
export * from './configuration/primitives.ts';
export * from './changes/restart-checks.ts';
export * from './configuration/rolling-restart.ts';
export * from './secrets/command-line.ts';
export * from './secret-echoes.ts';
export { maskEdits } from './changes/masked-edits.ts';
export * from './secrets/kept.ts';
export { hidden, type Mask, reveal, type Secret } from './secret-values/secret.ts';
export { maskCib, maskRecipient, maskSecrets, secretsIn } from './secrets/structure.ts';
export {
  isSecretName,
  isSecretSetting,
  maskSetting,
  maskValue,
  maskVariable,
  settingsMetaName,
} from './secret-values/values.ts';
export { quotedWord, shellWords, writtenWords } from './secret-values/words.ts';
export type { AttributeSet, DateExpression, Expression, Pair, Role, Rule } from './model/attributes.ts';
export { dateUnits, valueLengthMax } from './model/attributes.ts';
export { parseBoolean } from './model/boolean.ts';
export { type Cib, withQuorum } from './model/cib.ts';
export * from './model/member-state.ts';
export { asFencedCopy, isFencedCopy } from './model/fenced-copy.ts';
export { failCountName, healingNotes, lastFailureName, quickFailuresMax } from './model/failure-attributes.ts';
export { resourceIdOf } from './model/instance-name.ts';
export type {
  AclPermission,
  AclRole,
  AclSubject,
  Alert,
  AlertRecipient,
  Configuration,
  ConfiguredNode,
  FencingLevel,
  FencingTarget,
  Tag,
} from './model/configuration.ts';
export type * from './model/constraints.ts';
export { followsDeparture, isSimulated, transitionsBetween } from './model/record-order.ts';
export * from './model/resources.ts';
export { addScores, formatScore, INFINITY, parseScore, type Score } from './model/score.ts';
export {
  type NodeState,
  type OperationRecord,
  type OperationResult,
  type ResourceHistory,
  cancelledName,
  impliedMonitorName,
  startCallsName,
  isReloadRecord,
  machineName,
  reloadName,
  statelessName,
  stopTimeoutName,
  type TicketState,
} from './model/status.ts';
export * from './model/tickets.ts';
export * from './model/version.ts';
export { clusterOptions } from './options/cluster-options.ts';
export {
  findOption,
  offeredNames,
  type OptionDefinition,
  type OptionTable,
  type OptionValue,
} from './options/definition.ts';
export { fenceParameters } from './options/fence-parameters.ts';
export { withFencingAlias } from './options/fencing-alias.ts';
export * from './options/fencing-grace.ts';
export { hasSelfHealingDefault, withDefaultSelfHealing } from './options/self-healing.ts';
export { unfencedWaitMs } from './configuration/unfenced-wait.ts';
export { alertMeta, cloneMeta, nodeAttributes, operationAttributes, resourceMeta } from './options/meta-attributes.ts';
export { optionProblems } from './options/problems.ts';
export {
  clusterOption,
  type ClusterOptions,
  metaAttribute,
  optionValue,
  OptionValues,
  readClusterOptions,
  unconditionalValues,
  watchdogTimeoutMs,
} from './options/read.ts';
export { withAssignment, withPairsChanged } from './options/write.ts';
export { addDuration, dateFields, parseDateTime } from './rules/calendar.ts';
export { compareValues, compareVersionTexts } from './rules/compare.ts';
export { specificationProblem } from './rules/date-specification.ts';
export { evaluateRule, type RuleContext } from './rules/evaluate.ts';
export { mergeSets, valuesOf } from './rules/merge-sets.ts';
export { references } from './rules/references.ts';
export { editCib, editCibTree, expandIncrement, type XmlEdit, type XmlEditProblem } from './xml/edit.ts';
export { exportCib, exportConfiguration, pacemakerFeatureSet, schemaWritten, treeOf } from './xml/export.ts';
export { importCib, type Imported, lossesOf } from './xml/import.ts';
export { parseRole } from './xml/reading.ts';
export { newStrictViolation } from './xml/strict-rules.ts';
export { applyPatch, patchChanges } from './xml/patch.ts';
export { findSection, sectionPath, unknownSection } from './xml/sections.ts';
export { pathsIn, selectXml } from './xml/select.ts';
export type { Element } from './xml/element.ts';
export { parseTree } from './xml/tree.ts';
export { insteadOfOption, presentOptionName } from './xml/upgrade.ts';
export { escapeXml, type Output as XmlOutput, writeXml } from './xml/writer.ts';
export { checkXPath, selectNodes } from './xml/xpath.ts';
export { clusterStopAttribute, requestsClusterStop } from './configuration/cluster-stop.ts';
export * from './configuration/backups.ts';
export * from './configuration/jobs.ts';
export * from '@systole/ra/copy-record';
export { configuredValues, namesInConfiguration, recordInConfiguration } from './copies/configuration-form.ts';
export {
  claimIdOf,
  soleCopyConstraint,
  soleCopyId,
  soleCopyInConfiguration,
  volumeOfSoleCopyId,
} from './copies/constraint-form.ts';
export * from './copies/keepers.ts';
export * from './copies/records.ts';
export {
  afterClaim,
  declaredSoleCopy,
  recordOfSoleCopy,
  type SoleCopy,
  soleCopyIn,
  volumeOfRecordKey,
  volumeRecordKey,
} from './copies/sole-copy.ts';
export { promotionBansOf, soleCopyOf, withSoleCopy } from './copies/volume-records.ts';
export * from './outcomes.ts';
export type { JobRecord, JobRun, Procedure, ProcedureOutcome, Unmanaged } from './model/status.ts';
export * from './changes/turn.ts';
export { leftRunning, mayLeaveServices, mayStillRun } from './configuration/may-still-run.ts';
export { copiedMachineAttribute } from './configuration/copied-machine.ts';
export { unmetChecks } from './configuration/check-results.ts';
export {
  clusterRecoveryClass,
  fastFailoversOf,
  mustRunOnce,
  type Recovery,
  type RecoveryClass,
  recoveryClass,
  recoveryClasses,
  recoveryOf,
} from './configuration/recovery-class.ts';
export { type FastFailover, fastFailoverMinMs } from './configuration/fast-failover.ts';
export * from './model/leases.ts';
export {
  type AgentTraits,
  coreDatabaseNames,
  type DatabaseName,
  defaultProvider,
  isBundled,
  publishesScore,
  traitsOf,
} from '@systole/ra/traits';
export { isServiceManaged, serviceFlags } from './configuration/service-flags.ts';
export { statesIn } from './configuration/agent-state.ts';
export * from './configuration/floating-addresses.ts';
export * from './configuration/certificates.ts';
export * from './configuration/local-data.ts';
export * from './changes/unfinished-once.ts';
export * from './configuration/versions.ts';
export * from './configuration/preparation.ts';
export * from './configuration/server-settings.ts';
export * from './configuration/reachability.ts';
export * from './configuration/constraint-purpose.ts';
export { isUnmarkedAddressGroup } from './configuration/service-inference.ts';
export * from './configuration/node-facts.ts';
export * from './configuration/published-facts.ts';
export * from './configuration/service-marks.ts';
export { attractionsOf } from './configuration/service-members.ts';
export {
  type ConstraintMeaning,
  plainIds,
  type ResourceNames,
  type ServicePart,
} from './configuration/resource-names.ts';
export * from './configuration/service-parts.ts';
export * from './configuration/service-sockets.ts';
export * from './configuration/services.ts';
export * from './configuration/volumes.ts';
export * from './model/replication.ts';
export * from './model/volume-verification.ts';
export { healthCheckMeta, healthChecks } from './configuration/health-checks.ts';
export { standbyMeta, checkSettings } from './configuration/check-settings.ts';
export { withClusterOptions } from './options/override.ts';
export {
  asUnhealthyStart,
  formatRepeatedFailure,
  type Health,
  healthName,
  healthOf,
  isUnhealthyStart,
  repeatedFailureName,
  repeatedFailureOf,
  usualStartName,
  usualStartOf,
} from './model/health-records.ts';
export { isCrashLooping, withCrashCount } from './model/crash-loop.ts';
export { externalStartIn, externalStartOf } from './model/external-start.ts';
export { isForcedStop } from './model/forced-stop.ts';
export * from './configuration/recovery-reasons.ts';
export * from './model/recommended-timeouts.ts';
