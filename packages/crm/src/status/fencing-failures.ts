/**
 * Records the failures that get nodes fenced, for the rule in `fencing-limit.ts` of package `cib`. Every member does
 * this when the result is delivered, so the record exists before any DC can plan the fencing, and it outlives both the
 * DC and the fenced node.
 */
import {
  type Cib,
  type ConfigurationCause,
  configuredNames,
  definitionOf,
  failureContextName,
  type FencingFailure,
  fencingFailures,
  fencingFailuresAttribute,
  formatFencingFailures,
  membersOf,
  type OperationRecord,
  type Resource,
  resourceIdOf,
  startCallsName,
  whyNotFenced,
} from '@systole/cib';
import type { Report } from '@systole/kernel';
import { report } from '../contract/reports.ts';
import { nodeState, targetIncarnation, withAttributes } from './node-state.ts';
import { lastFailureId, type ResultOnNode, affectsState } from './operations.ts';

/** Enough for two failures on each member of the largest cluster. The oldest are dropped. */
const failuresMax = 64;

/** Invalid parameter, not implemented, insufficient privileges, not installed, not configured. */
const configurationExitCodes: ReadonlySet<number> = new Set([2, 3, 4, 5, 6]);

/** Updates the record for a result. `cib` must already have the result in its history. */
export function withFencingFailure(cib: Cib, { node, resource, record, hasSucceeded }: ResultOnNode): Cib {
  if (!hasSucceeded) {
    if (!leadsToFencing(record)) return cib;
    return withFailures(cib, added(fencingFailures(cib), failureOf(cib, node, resource, record)));
  }
  // An instance that was started and stopped shows that the definition works.
  if (record.operation !== 'stop' || record.other?.[startCallsName] === undefined) return cib;
  const failures = fencingFailures(cib);
  const isOwn = (one: FencingFailure): boolean => definitionOf(one.resource) === definitionOf(resource);
  const own = failures.filter(isOwn);
  if (own.length === 0 || own.some((one) => one.operation !== 'stop' || isUnresolved(cib, one))) return cib;
  return withFailures(
    cib,
    failures.filter((one) => !isOwn(one)),
  );
}

/**
 * Copies the cluster's record to a joining node, and adds the failures in its history. `before` is the CIB before the
 * join.
 */
export function withJoinedFailures(before: Cib, after: Cib, node: string): Cib {
  const known = fencingFailures(before);
  const brought = (nodeState(after, node)?.history ?? []).flatMap(({ id, operations }) => {
    const record = openFailure(id, operations);
    return record === undefined ? [] : [failureOf(after, node, id, record)];
  });
  const isNew = ({ resource, at }: FencingFailure): boolean =>
    !known.some((one) => one.node === node && one.resource === resource && one.at === at);
  const failures = brought.filter(isNew).reduce(added, known.length > 0 ? known : fencingFailures(after));
  return failures.length === 0 ? after : withFailures(after, failures);
}

/** The log event for a recorded failure that blocks its resource instead of getting the node fenced. */
export function fencingWithheld(
  cib: Cib,
  node: string,
  { resource, record }: Omit<ResultOnNode, 'node'>,
): Report | undefined {
  const reason = leadsToFencing(record) ? whyNotFenced(fencingFailures(cib), resource, node) : undefined;
  if (reason === undefined) return undefined;
  const text = `${configuredNames(cib.configuration).of(resource)} is blocked on ${node}, which is not fenced because ${reason}`;
  return report('error', 'resource.blocked', text, { resource, node });
}

export const leadsToFencing = (record: OperationRecord): boolean =>
  affectsState(record) && (record.operation === 'stop' || record.other?.[failureContextName] !== undefined);

/** The last failure of the resource, if it leads to fencing and no other operation has followed. */
function openFailure(resource: string, operations: readonly OperationRecord[]): OperationRecord | undefined {
  const failure = operations.find(({ id }) => id === lastFailureId(resource));
  if (failure === undefined || !leadsToFencing(failure)) return undefined;
  return operations.some(({ callId, intervalMs }) => intervalMs === 0 && callId > failure.callId) ? undefined : failure;
}

/** Whether the node has been neither fenced nor cleaned up since the failure. */
const isUnresolved = (cib: Cib, { node, resource }: FencingFailure): boolean =>
  openFailure(resource, nodeState(cib, node)?.history.find(({ id }) => id === resource)?.operations ?? []) !==
  undefined;

const added = (failures: readonly FencingFailure[], failure: FencingFailure): readonly FencingFailure[] => {
  const isSame = ({ resource, node, incarnation }: FencingFailure): boolean =>
    resource === failure.resource && node === failure.node && incarnation === failure.incarnation;
  return [...failures.filter((one) => !isSame(one)), failure].slice(-failuresMax);
};

function withFailures(cib: Cib, failures: readonly FencingFailure[]): Cib {
  const values = { [fencingFailuresAttribute]: failures.length === 0 ? null : formatFencingFailures(failures) };
  return cib.status.nodes
    .filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true)
    .reduce((after, { id, name = id }) => withAttributes(after, name, values), cib);
}

function failureOf(cib: Cib, node: string, resource: string, record: OperationRecord): FencingFailure {
  const cause = causeOf(cib, resource, record);
  const failure = {
    resource,
    operation: record.operation,
    node,
    incarnation: targetIncarnation(cib, node),
    at: record.lastChange ?? 0,
  };
  return cause === undefined ? failure : { ...failure, cause };
}

function causeOf({ configuration }: Cib, resource: string, record: OperationRecord): ConfigurationCause | undefined {
  const context = record.other?.[failureContextName];
  if (context === 'rejected') return context;
  if (configurationExitCodes.has(record.exitCode)) return context === 'not-started' ? 'rejected' : 'exit-code';
  const lineage = lineageOf(configuration.resources, resource);
  if (lineage.length === 0) return 'deleted';
  if (lineage.some(isDisabled)) return 'disabled';
  if (context === 'changed') return 'changed';
  return context === 'not-started' || context === 'start-failed' ? 'not-started' : undefined;
}

/**
 * The configured resource for a name in the history, preceded by its ancestors. A bundle stands for its implicit
 * resources.
 */
function lineageOf(resources: readonly Resource[], name: string): readonly Resource[] {
  const id = resourceIdOf(name);
  for (const resource of resources) {
    const inner = lineageOf(membersOf(resource), name);
    const isImplied = resource.kind === 'bundle' && id.startsWith(`${resource.id}-`);
    if (inner.length > 0 || resource.id === id || isImplied) return [resource, ...inner];
  }
  return [];
}

const isDisabled = ({ meta }: Resource): boolean =>
  meta.some(({ pairs }) =>
    pairs.some(({ name, value }) => name === 'target-role' && value?.toLowerCase() === 'stopped'),
  );
