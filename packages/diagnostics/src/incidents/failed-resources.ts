/** One incident for resources that failed in the same way, together with the services that are stopped because of it. */
import type { FailureRow, Incident, StatusFinding } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { sh } from '@systole/kernel';
import { cleanUp } from '@systole/language/edits/remedies';
import { failCountInfinity } from '../findings/resources.ts';
import { firstCause } from './first-cause.ts';
import { are, distinct, instruction, inWords, they } from './phrases.ts';
import { isAllInStandby, isDown, namesOf, type Service } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

const failureCodes: ReadonlySet<string> = new Set(['resource.failed', 'resource.failures', 'resource.blocked']);

interface Failure extends FailureRow {
  readonly output: readonly string[];
  readonly cause: string | undefined;
}

interface Failed {
  readonly service: Service;
  readonly findings: readonly StatusFinding[];
  /** Causes before their consequences. */
  readonly failures: readonly Failure[];
}

export function failedResources(situation: Situation): readonly Incident[] {
  const { services, report } = situation;
  const found = situation.claimFindings(
    ({ code, about: { resource = '' } }) => failureCodes.has(code) && services.named(resource) !== undefined,
  );
  const rows = Map.groupBy(report.failures, ({ resource }) => resourceIdOf(resource));
  const failed = [...Map.groupBy(found, ({ about }) => about.resource ?? '')].flatMap(
    ([name, findings]): readonly Failed[] => {
      const service = services.named(name);
      if (service === undefined) return [];
      const own = distinct([name, ...service.rows.flatMap(({ parts = [], inside }) => [...parts, inside])]);
      const failures = own.flatMap((part) => rows.get(part) ?? []).map((row) => explained(row, situation));
      return [{ service, findings, failures: failures.toSorted((a, b) => rank(a) - rank(b) || a.last - b.last) }];
    },
  );
  if (!isAllInStandby(report)) situation.claimStopped((service) => failed.some((one) => one.service === service));
  return [...Map.groupBy(failed, signature).values()].map((alike) => incidentOf(alike as [Failed], situation));
}

function explained(row: FailureRow, { facts }: Situation): Failure {
  const output = facts.outputOf?.(row)?.split('\n') ?? [];
  return { ...row, output, cause: firstCause(row.reason, output) };
}

/** A failed start explains why a service stays down better than the crash before it, or the stop after it. */
const rank = ({ operation }: FailureRow): number => (operation === 'stop' ? 2 : operation === 'monitor' ? 1 : 0);

/** Resources share an incident only if an agent has named the same cause for them. */
function signature({ service, findings, failures: [first] }: Failed): string {
  const isBlocked = findings.some(({ code }) => code === 'resource.blocked');
  return first?.cause === undefined || isBlocked
    ? service.name
    : JSON.stringify([service.state, service.isFenceDevice, first.operation, first.cause]);
}

function incidentOf(alike: readonly [Failed, ...Failed[]], situation: Situation): Incident {
  const [{ service: own }] = alike;
  // With all nodes in standby, the failures are not the reason why the service is stopped.
  const service: Service =
    own.state === 'stopped' && isAllInStandby(situation.report) ? { ...own, state: 'unwanted' } : own;
  const names = alike.map((one) => one.service.name);
  const findings = alike.flatMap((one) => one.findings);
  const failures = alike.flatMap((one) => one.failures);
  const blocked = findings.filter(({ code }) => code === 'resource.blocked');
  const dependents = !isDown(service)
    ? []
    : situation.claimStopped((one) => situation.services.prerequisitesOf(one).some(({ name }) => names.includes(name)));
  const [first] = failures;
  const isOver = service.state === 'up' && findings.every(({ code }) => code === 'resource.failures');
  const summary = summaryOf(findings);
  const times = failures.filter(({ last }) => last > 0).map(({ last }) => last * 1000);
  const remedies = distinct(alike.map((one) => one.failures[0]?.resource ?? one.service.name)).map((id) => cleanUp(id));
  const nodes = distinct([...failures.map(({ node }) => node), ...summary.nodes]).toSorted();
  // A failed probe has no fail count, so only its finding names the node.
  const uncounted = blocked.length > 0 || nodes.length === 0 ? undefined : `it failed on ${inWords(nodes)}`;
  const reason = first === undefined ? uncounted : `${they(names)} ${whatFailed(first, failures)}`;
  return {
    ...summary,
    key: `resource ${service.name}`,
    level: isDown(service) ? 'down' : isOver || service.state === 'unwanted' ? 'warning' : 'error',
    title: titleOf(service, names, distinct(blocked.map(({ about }) => about.node))),
    ...(reason === undefined ? {} : { reason }),
    ...(times.length === 0 ? {} : { since: isOver ? Math.max(...times) : Math.min(...times) }),
    ...(service.state === 'up' || service.state === 'unwanted' ? { isPast: true } : {}),
    details: [
      ...causesOf(failures),
      ...consequencesOf(service, failures, blocked, situation),
      ...(dependents.length === 0 ? [] : [`As a result, ${are(namesOf(dependents))} stopped too.`]),
    ],
    ...(first === undefined || first.output.length === 0 ? {} : { output: first.output }),
    next: nextStep(service, { failures, nodes, isBlocked: blocked.length > 0, isOver }, remedies),
    remedies,
    resources: [...names, ...namesOf(dependents)],
    nodes,
  };
}

function titleOf(
  { state, isFenceDevice, runsOn, rows }: Service,
  names: readonly string[],
  blockedOn: readonly string[],
): string {
  const subject = `${isFenceDevice ? `fence device${names.length === 1 ? '' : 's'} ` : ''}${are(names)}`;
  if (blockedOn.length > 0) return `${subject} blocked on ${inWords(blockedOn)}`;
  if (state === 'up')
    return names.length === 1
      ? `${subject} running on ${inWords(runsOn)} after a failure`
      : `${subject} running after a failure`;
  if (state === 'unwanted') return `${subject} stopped on request`;
  if (state === 'changing' && !isFenceDevice) {
    const { role = '', nodes = [] } = rows.find((row) => row.role.endsWith('ing')) ?? {};
    return `${subject} ${role.toLowerCase()} on ${inWords(nodes)}`;
  }
  return `${subject} not ${isFenceDevice || state === 'failed' ? 'working' : 'running'}`;
}

const verbs: Readonly<Record<string, string>> = {
  monitor: 'failed its monitor',
  asyncmon: 'was marked as failed',
  promote: 'could not be promoted',
  demote: 'could not be demoted',
  migrate_to: 'failed to migrate',
  migrate_from: 'failed to migrate',
};

/** `failed to start on n1 and n2`, with the result if the agent has not explained it. */
function whatFailed(first: Failure, failures: readonly Failure[]): string {
  const same = failures.filter(({ operation }) => operation === first.operation);
  const count = same.reduce((sum, one) => sum + (one.count >= failCountInfinity ? 1 : one.count), 0);
  const hasExited = first.operation === 'monitor' && first.reason?.startsWith('not running') === true;
  const verb = hasExited ? 'stopped unexpectedly' : (verbs[first.operation] ?? `failed to ${first.operation}`);
  const result = first.reason?.replace(/ \(.*/su, '');
  const isTelling = result !== undefined && !hasExited && (first.cause === undefined || result !== 'error');
  const nodes = inWords(distinct(same.map(({ node }) => node)).toSorted());
  return `${verb} on ${nodes}${count > same.length ? ` ${count} times` : ''}${isTelling ? ` (${result})` : ''}`;
}

/** The first cause, and at most one different cause from other nodes. */
function causesOf(failures: readonly Failure[]): readonly string[] {
  const operation = failures.find(({ cause }) => cause !== undefined)?.operation;
  const telling = failures.filter((one) => one.cause !== undefined && one.operation === operation);
  // Messages that differ only in process IDs, times and node names are the same.
  const groups = [
    ...Map.groupBy(telling, ({ cause = '', node }) => cause.replaceAll(node, '').replaceAll(/\d+/gu, '')).values(),
  ];
  return groups.slice(0, 2).map((group) => {
    const where = groups.length === 1 ? '' : `${inWords(distinct(group.map(({ node }) => node)))}: `;
    return `${where}${group[0]?.cause}`;
  });
}

function consequencesOf(
  { name, state, isFenceDevice, rows }: Service,
  failures: readonly Failure[],
  blocked: readonly StatusFinding[],
  { report }: Situation,
): readonly string[] {
  const stop = failures.find(({ operation }) => operation === 'stop');
  const isIgnored = rows.some(({ flags }) => flags.includes('failure-ignored'));
  if (stop !== undefined && (blocked.length > 0 || isIgnored)) {
    const isWithheld = report.withheldFencing?.some(({ resource }) => resourceIdOf(resource) === name) === true;
    const what = stop === failures[0] ? 'It' : 'Its stop failed too, so it';
    return [`${what} may still be running on ${stop.node}${isWithheld ? '; fencing would not fix this' : ''}.`];
  }
  if (blocked.length > 0) return ['The cluster does not restart it automatically.'];
  if (isIgnored && state !== 'up') return ['It is not restarted, because of on-fail=ignore.'];
  const untried = report.nodes.filter(
    (node) => node.state === 'online' && !failures.some((one) => one.node === node.name),
  );
  if (state === 'stopped' && !isFenceDevice && untried.length > 0 && report.transition.state === 'idle') {
    const others = untried.map((node) => node.name);
    return untried.every(({ standby }) => standby === true)
      ? [`${are(others)} in standby.`]
      : [`It is not allowed on ${inWords(others)}; for the reason: ${sh`systole explain ${name}`}`];
  }
  return isFenceDevice && state !== 'up' ? ['Fencing will probably fail, and a lost node would block recovery.'] : [];
}

interface Circumstances {
  readonly failures: readonly Failure[];
  readonly nodes: readonly string[];
  readonly isBlocked: boolean;
  readonly isOver: boolean;
}

function nextStep(
  { name, state, isFenceDevice, rows }: Service,
  { failures, nodes, isBlocked, isOver }: Circumstances,
  [remedy, ...others]: Incident['remedies'],
): string {
  if (state === 'changing' && !isBlocked && !isFenceDevice)
    return 'No action is needed yet: the cluster is recovering it.';
  const command = others.length > 0 || remedy === undefined ? 'systole resource cleanup' : remedy.command;
  const where = nodes.length === 1 ? inWords(nodes) : 'the nodes';
  const isBanned = failures.some(({ count }) => count >= failCountInfinity);
  if (isOver && !isBanned) return `To clear this warning, run: ${command}`;
  if (isBlocked && failures.some(({ operation }) => operation === 'stop'))
    return `Fix this and stop it manually on ${where}, then run: ${command}`;
  if (failures.some(({ cause }) => cause !== undefined)) return `Fix this on ${where}, then run: ${command}`;
  const unit = /^(?:systemd|service|lsb):(.+)$/u.exec(rows[0]?.agent ?? '')?.[1];
  const log = unit === undefined ? sh`systole history resource ${name}` : sh`journalctl -u ${unit}`;
  return instruction(`find the cause with ${log}, fix it, then run: ${command}`);
}
