/** The title and the reason of an incident about failed resources. The title names the service, and the reason its part that failed. */
import type { FailureRow, ServicePart } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { isCheckFailure } from '@systole/cib';
import { describeOutcome } from '@systole/kernel';
import { exitCode } from '@systole/ra/exit-code';
import { failCountInfinity } from '../findings/resources.ts';
import { hasTimedOut } from './first-cause.ts';
import { are, distinct, inWords, they } from './phrases.ts';
import { isStopped, type Service } from './services.ts';

export interface Failure extends FailureRow {
  readonly output: readonly string[];
  readonly cause: string | undefined;
}

interface Subject {
  /** The first of the resources, which are all in the same state. */
  readonly service: Service;
  readonly ids: readonly string[];
  /** Causes before their consequences. */
  readonly failures: readonly Failure[];
  /** Where they have failed. */
  readonly nodes: readonly string[];
  readonly blockedOn: readonly string[];
}

/** A part that works again, or is not meant to run, says nothing about the rest of its service. */
const isAboutPart = ({ service: { state } }: Subject): boolean => state === 'up' || state === 'unwanted';

const hasFailedCheck = ({ failures: [first] }: Subject): boolean => isCheckFailure(first?.result?.reasonCode);

function subjectsOf(subject: Subject, names: ResourceNames): readonly string[] {
  const partName = (id: string): string => (hasFailedCheck(subject) ? names.checkedBy(id) : names.of(id));
  return distinct(subject.ids.map((id) => (isAboutPart(subject) ? partName(id) : names.serviceOf(id))));
}

export function failureTitle(subject: Subject, names: ResourceNames): string {
  const { service, ids, nodes, blockedOn } = subject;
  const { name, state, isFenceDevice, runsOn, servers, rows } = service;
  const kind = names.partOf(name)?.kind;
  const start = `${isFenceDevice ? `fence device${ids.length === 1 ? '' : 's'} ` : ''}${are(subjectsOf(subject, names))}`;
  if (blockedOn.length > 0) return `${start} blocked on ${inWords(blockedOn)}`;
  if (state === 'up') {
    if (ids.length > 1) return `${start} running after a failure`;
    const where = kind === 'data' ? `mounted on ${inWords(servers) || 'no node'}` : `running on ${inWords(runsOn)}`;
    return `${start} ${where} after a failure${namesFailedNodes(subject, names) ? ` on ${inWords(nodes)}` : ''}`;
  }
  if (state === 'unwanted') return `${start} stopped on request`;
  if (kind === 'data' || kind === 'address') return `${start} down`;
  if (state === 'crash-loop') return `${start} in a crash loop`;
  if (state === 'no-primary') return `${start} running without a primary`;
  if (state === 'changing' && !isFenceDevice) {
    const { role = '', nodes: hosts = [] } = rows.find((row) => row.role.endsWith('ing')) ?? {};
    return `${start} ${role.toLowerCase()} on ${inWords(hosts)}`;
  }
  return `${start} not ${isFenceDevice || !isStopped(service) ? 'working' : 'running'}`;
}

/** Whether the title says where the failure was, which the nodes that run the service now would otherwise obscure. */
const namesFailedNodes = ({ service, ids, nodes, blockedOn }: Subject, names: ResourceNames): boolean =>
  service.state === 'up' &&
  ids.length === 1 &&
  nodes.length > 0 &&
  blockedOn.length === 0 &&
  names.partOf(service.name) !== undefined;

/** `it failed to start on n1 and n2`, with the result if the agent has not explained it. */
export function failureReason(subject: Subject, names: ResourceNames): string | undefined {
  const { service, failures, nodes, blockedOn } = subject;
  const [first] = failures;
  const actor = actorOf(subject, names);
  // A failed probe has no fail count, so only its finding names the node.
  if (first === undefined)
    return blockedOn.length > 0 || nodes.length === 0 ? undefined : `${actor} failed on ${inWords(nodes)}`;
  const kind = names.partOf(service.name)?.kind;
  const same = failures.filter(({ operation }) => operation === first.operation);
  const count = same.reduce((sum, one) => sum + (one.count >= failCountInfinity ? 1 : one.count), 0);
  const hasExited = first.operation === 'monitor' && first.result?.exitCode === exitCode.notRunning;
  const failed =
    (subject.ids.length > 1 && kind === undefined ? pluralVerbs[first.operation] : undefined) ?? verbOf(first, kind);
  const verb = hasExited ? (kind === 'address' ? 'disappeared' : 'stopped unexpectedly') : failed;
  const result = first.result === undefined ? first.reason : describeOutcome({ ...first.result, exitReason: '' });
  // Agents also return "not installed" for a masked unit or a missing user, so their own explanation is better.
  const explained = first.cause === undefined ? [] : [exitCode.installed];
  const vague = [exitCode.generic, ...(kind === undefined ? [] : [exitCode.failedPromoted, ...explained])];
  const isVague = vague.some((code) => code === first.result?.exitCode) && !hasTimedOut(first);
  const isTelling = result !== undefined && !hasExited && (!isVague || (first.cause ?? kind) === undefined);
  const own = distinct(same.map(({ node }) => node)).toSorted();
  const where = namesFailedNodes(subject, names) && own.length === nodes.length ? '' : ` on ${inWords(own)}`;
  const details = `${where}${count > same.length ? ` ${count} times` : ''}${isTelling ? ` (${result})` : ''}`;
  return verb === 'failed' && details === '' ? undefined : `${actor} ${verb}${details}`;
}

function actorOf(subject: Subject, names: ResourceNames): string {
  const { ids, service } = subject;
  if (isAboutPart(subject) || subjectsOf(subject, names).length > 1 || names.partOf(service.name) === undefined)
    return they(ids);
  if (hasFailedCheck(subject) && names.partOf(service.name)?.kind === 'program') return 'it';
  return inWords(ids.map((id) => names.withinService(id, ids.length > 1 ? 'its program' : 'it')));
}

const verbs: Readonly<Record<string, string>> = {
  monitor: 'failed its monitor',
  asyncmon: 'was marked as failed',
  promote: 'could not be promoted',
  demote: 'could not be demoted',
  migrate_to: 'failed to migrate',
  migrate_from: 'failed to migrate',
};

const pluralVerbs: Readonly<Record<string, string>> = {
  monitor: 'failed their monitors',
  asyncmon: 'were marked as failed',
};

const dataVerbs: Readonly<Record<string, string>> = {
  start: 'could not be attached',
  stop: 'could not be detached',
  promote: 'could not be mounted',
  demote: 'could not be unmounted',
};

function verbOf({ operation }: Failure, kind: ServicePart['kind'] | undefined): string {
  if (kind !== undefined && operation === 'monitor') return 'failed';
  return (kind === 'data' ? dataVerbs[operation] : undefined) ?? verbs[operation] ?? `failed to ${operation}`;
}
