/** Describes an event in one short line, for logs and notifications. */
import type { ResourceNames } from '@systole/api/resource-names';
import { declaredDown, describeOutcome, isOnlyByWatchdog } from '@systole/kernel';
import {
  maskValue,
  type NodeFact,
  nodeFacts,
  outcomeResults,
  parseReplication,
  plainIds,
  subjectOfFact,
} from '@systole/cib';
import type { NotifiableEvent } from './notifiable-event.ts';

/** Defined if the event reports that a replica is broken, or in sync again. */
export function replicaChange(
  event: NotifiableEvent,
  names: ResourceNames = plainIds,
): { readonly resource: string; readonly text: string; readonly isOver: boolean } | undefined {
  if (event.kind !== 'attribute') return undefined;
  const resource = subjectOfFact(nodeFacts.replica, event.name);
  const { state, cause } = parseReplication(event.value ?? undefined) ?? {};
  if (resource === undefined || state === undefined) return undefined;
  const problem = `${state === 'invalid' ? 'has an invalid replication report' : 'is broken'}${cause === undefined ? '' : `: ${cause}`}`;
  const isOver = state === 'in-sync';
  return {
    resource,
    isOver,
    text: `the replica of ${names.of(resource)} on ${event.node} ${isOver ? 'is in sync again' : problem}`,
  };
}

interface ResourceChange {
  readonly resource: string;
  readonly text: string;
  readonly isOver: boolean;
}

/** For a fact whose value describes a problem of a resource, and whose removal ends it. */
function factChange(
  event: NotifiableEvent,
  fact: NodeFact<string>,
  describeEnd: (resource: string) => string,
): ResourceChange | undefined {
  if (event.kind !== 'attribute') return undefined;
  const resource = subjectOfFact(fact, event.name);
  if (resource === undefined) return undefined;
  return { resource, text: event.value ?? describeEnd(resource), isOver: event.value === null };
}

/** Defined if the event reports that clients cannot reach an instance, or that this has ended. The instance may have been stopped. */
export const reachabilityChange = (event: NotifiableEvent): ResourceChange | undefined =>
  factChange(event, nodeFacts.unreachable, (id) => `${id} is no longer reported as unreachable on ${event.node}`);

/** Defined if the event reports a problem of a scheduled job, or its end. */
export const jobChange = (event: NotifiableEvent, names: ResourceNames = plainIds): ResourceChange | undefined =>
  factChange(event, nodeFacts.job, (id) => `the problem of job ${names.serviceOf(id)} is resolved`) ??
  factChange(event, nodeFacts.interruptedJob, (id) => `the interruption of job ${names.serviceOf(id)} is resolved`);

/** Defined if the event reports that nodes are unfit for a service, or that this has ended. */
export const fitnessChange = (event: NotifiableEvent): ResourceChange | undefined =>
  factChange(event, nodeFacts.unfit, (id) => `no online node is unfit for ${id} any more`);

/** Defined if the event reports that a service presents an expiring certificate, or that this has ended. */
export const certificateChange = (event: NotifiableEvent): ResourceChange | undefined =>
  factChange(event, nodeFacts.expiringCertificate, (id) => `${id} no longer presents an expiring certificate`);

/** Defined if the event reports a problem of a service's backups, or its end. */
export const backupChange = (event: NotifiableEvent): ResourceChange | undefined =>
  factChange(event, nodeFacts.backupProblem, (id) => `the backups of ${id} work again`);

/** Any of the above. */
export const resourceChange = (event: NotifiableEvent, names: ResourceNames = plainIds) =>
  replicaChange(event, names) ??
  backupChange(event) ??
  reachabilityChange(event) ??
  jobChange(event, names) ??
  fitnessChange(event) ??
  certificateChange(event);

export function describeEvent(event: NotifiableEvent, names: ResourceNames = plainIds): string {
  const { node } = event;
  switch (event.kind) {
    case 'node':
      return event.state === 'member'
        ? `${node} is a member`
        : `${node} ${event.state === 'left' ? 'has left' : 'is lost'}`;
    case 'fencing': {
      const { action, state, reason, devices } = event.fencing;
      if (state === 'ok' && isOnlyByWatchdog(devices)) return `${node} was ${declaredDown}`;
      return state === 'ok' ? `${node} was fenced (${action})` : `fencing of ${node} (${action}) failed: ${reason}`;
    }
    case 'resource': {
      const { operation, intervalMs } = event.record;
      const every = intervalMs > 0 ? ` (every ${intervalMs / 1000} s)` : '';
      return `${operation}${every} of ${event.resource} on ${node}: ${describeOutcome(event.record)}`;
    }
    case 'outage': {
      const name = names.of(event.resource);
      if (names.partOf(event.resource)?.kind === 'data')
        return event.isOver ? `${name} is mounted again` : `${name} is not available on any node`;
      return event.isOver ? `${name} is running again` : `${name} should be running but is not available on any node`;
    }
    case 'procedure': {
      const { command, user, holder, result, cause } = event.outcome;
      const why = cause === undefined ? '' : `: ${cause.split('\n')[0]}`;
      return `"${command}" (${user} on ${holder}) ${outcomeResults[result]}${why}`;
    }
    case 'attribute':
      if (event.name === nodeFacts.procedure.name)
        return event.value ?? 'the stopped procedure was resumed or cancelled';
      if (event.name === nodeFacts.resilience.name)
        return event.value ?? 'the cluster survives the loss of any one node again';
      if (event.name === nodeFacts.diskHealth.name) {
        const health = nodeFacts.diskHealth.schema.decode(event.value ?? '');
        return health === undefined ? `the state disk of ${node} has recovered` : `${node}: ${health.description}`;
      }
      return (
        resourceChange(event, names)?.text ??
        (event.value === null
          ? `attribute ${event.name} of ${node} was removed`
          : `attribute ${event.name} of ${node} is ${maskValue(event.name, event.value)}`)
      );
  }
}
