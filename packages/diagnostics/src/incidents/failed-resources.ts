/** One incident for resources that failed in the same way, together with the services that are stopped because of it. */
import type { FailureRow, Incident, StatusFinding } from '@systole/api';
import { commandFor, isCheckFailure, isRollingBackChange, resourceIdOf, type ResourceNames } from '@systole/cib';
import { isRefusedStop, sh } from '@systole/kernel';
import { cleanUp, start } from '@systole/language/edits/remedies';
import { slowCheckHints } from '../findings/health-checks.ts';
import { aboutToStart, failCountInfinity, logCommand } from '../findings/resources.ts';
import { formatSpan } from '../text/time.ts';
import { type Failure, failureReason, failureTitle } from './failure-headlines.ts';
import { firstCause, hasTimedOut, lastLine } from './first-cause.ts';
import { are, distinct, instruction, inWords } from './phrases.ts';
import {
  dependentsText,
  isAllInStandby,
  isOutage,
  isStopped,
  namesOf,
  probeFailuresOf,
  type Service,
} from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

const failureCodes: ReadonlySet<string> = new Set([
  'resource.failed',
  'resource.failures',
  'resource.blocked',
  'resource.crashLoop',
]);

/** Failures that precede the latest one by more than this belong to an earlier incident. */
const incidentS = 300;

const recovering = 'The cluster is recovering it.';

interface Failed {
  readonly service: Service;
  readonly findings: readonly StatusFinding[];
  /** Causes before their consequences. */
  readonly failures: readonly Failure[];
}

export function failedResources(situation: Situation): readonly Incident[] {
  const { services, report } = situation;
  const rows = Map.groupBy(report.failures, ({ resource }) => resourceIdOf(resource));
  const { restarted, recovered } = situation.facts;
  // A service that recovered, and later was moved or stopped or lost its node, is not down because of its failures.
  const isUnrelated = (service: Service): boolean => {
    const { name, state } = service;
    if (restarted?.has(name) !== true) return false;
    if (state === 'unknown') return service.rows.some(({ flags }) => flags.includes('unclean'));
    if (report.transition.state === 'idle') return isStopped(service) && rows.get(name)?.some(isBan) !== true;
    const isFailing = state === 'crash-loop' || service.rows.some(({ failed }) => failed);
    // A ban may be why a service stays stopped while the cluster is busy with others.
    const mayBeBanned =
      isStopped(service) && rows.get(name)?.some(isBan) === true && !aboutToStart(report).includes(name);
    return recovered?.has(name) === true && isOutage(service) && !isFailing && !mayBeBanned;
  };
  const serviceOf = ({ about }: StatusFinding): Service | undefined => services.named(about.resource ?? '');
  const found = situation.claimFindings((finding) => {
    const service = serviceOf(finding);
    return failureCodes.has(finding.code) && service !== undefined && !isUnrelated(service);
  });
  const failed = [...Map.groupBy(found, serviceOf)].flatMap(([service, findings]): readonly Failed[] => {
    if (service === undefined) return [];
    const own = distinct([service.name, ...service.rows.flatMap(({ id, parts = [] }) => [id, ...parts])]);
    const failures = current(
      own.flatMap((part) => rows.get(part) ?? []),
      service,
    ).map((row) => explained(row, service, situation));
    return [{ service, findings, failures: failures.toSorted((a, b) => rank(a) - rank(b) || a.last - b.last) }];
  });
  if (!isAllInStandby(report)) situation.claimStopped((service) => failed.some((one) => one.service === service));
  return [...Map.groupBy(failed, signature).values()].map((alike) => incidentOf(alike as [Failed], situation));
}

const isBan = ({ count }: FailureRow): boolean => count >= failCountInfinity;

/** An old failure matters only while it keeps a stopped service off a node. */
function current(failures: readonly FailureRow[], service: Service): readonly FailureRow[] {
  const latest = Math.max(...failures.map(({ last }) => last));
  return failures.filter((one) => one.last >= latest - incidentS || (isBan(one) && isStopped(service)));
}

function explained(row: FailureRow, { rows }: Service, { facts }: Situation): Failure {
  const output = facts.outputOf?.(row)?.split('\n') ?? [];
  const { agent = '' } = rows.find(({ id }) => id === row.resource) ?? rows[0] ?? {};
  const isWrapped = /^(?:systemd|service|lsb|stonith):/u.test(agent);
  return { ...row, output, cause: firstCause(row, output, isWrapped) };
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
  let service: Service = isStopped(own) && isAllInStandby(situation.report) ? { ...own, state: 'unwanted' } : own;
  if (own.state === 'unwanted' && isRollingBackChange(situation.report, situation.names.serviceOf(own.name)))
    service = { ...own, state: 'down' };
  // Only a failed promotion explains a missing primary. Otherwise, that is an incident of its own.
  if (
    own.state === 'no-primary' &&
    situation.report.transition.state === 'idle' &&
    alike[0].failures[0]?.operation !== 'promote'
  )
    service = { ...own, state: 'up' };
  const names = alike.map((one) => one.service.name);
  const findings = alike.flatMap((one) => [
    ...one.findings,
    ...(one.failures[0]?.operation === 'promote'
      ? situation.claimFindings(
          ({ code, about }) => code === 'resource.unpromoted' && about.resource === one.service.top,
        )
      : []),
  ]);
  const failures = alike.flatMap((one) => one.failures);
  const blocked = findings.filter(({ code }) => code === 'resource.blocked');
  const dependents = !isOutage(service)
    ? []
    : situation.claimStopped((one) => situation.services.prerequisitesOf(one).some(({ name }) => names.includes(name)));
  const [first] = failures;
  const isOver = service.state === 'up' && findings.every(({ code }) => code === 'resource.failures');
  const { since: foundAt, ...summary } = summaryOf(findings);
  const times = failures.filter(({ last }) => last > 0).map(({ last }) => last * 1000);
  const since = times.length === 0 ? foundAt : isOver ? Math.max(...times) : Math.min(...times);
  const isRepeating =
    service.state === 'crash-loop' ||
    (isOutage(service) && blocked.length === 0 && failures.some((one) => one.isSelfHealing === true && one.count > 1));
  const culprits = alike.map((one) => one.failures[0]?.resource ?? one.service.name);
  const remedies = distinct(culprits.map((id) => situation.names.serviceOf(id))).map((name) =>
    cleanUp(situation.names, name),
  );
  const nodes = distinct([...failures.map(({ node }) => node), ...summary.nodes]).toSorted();
  const blockedOn = distinct(blocked.map(({ about }) => about.node));
  const subject = { service, ids: names, failures, nodes, blockedOn };
  const reason = failureReason(subject, situation.names);
  const isEverywhere = situation.report.nodes.every(
    ({ name, state, standby }) => state !== 'online' || standby === true || nodes.includes(name),
  );
  const step = nextStep(
    service,
    { failures, nodes, isEverywhere, isBlocked: blocked.length > 0, isOver },
    remedies,
    situation.names,
  );
  const need = stoppedNeedOf(service, situation);
  return {
    ...summary,
    key: `resource ${service.name}`,
    level: isOutage(service) ? 'down' : isOver || service.state === 'unwanted' ? 'warning' : 'error',
    title: failureTitle(subject, situation.names),
    ...(reason === undefined ? {} : { reason }),
    // Only the latest of repeated failures has a time, which is not when the outage began.
    ...(since === undefined || isRepeating ? {} : { since }),
    ...(service.state === 'up' || service.state === 'unwanted' ? { isPast: true } : {}),
    details: [
      ...(failures.some(({ operation }) => operation !== 'stop') ? [] : probeFailuresOf(service, situation.names)),
      ...causesOf(failures),
      ...diskStallsDuring(failures, situation),
      ...(first === undefined ? [] : hintsFor(first, service)),
      ...(need === undefined
        ? consequencesOf(service, failures, blocked, situation)
        : [`It cannot start again, because it needs ${need}, which was stopped on request.`]),
      ...dependentsText(namesOf(dependents), names, situation.names),
    ],
    ...(first === undefined || first.output.length === 0 ? {} : { output: first.output }),
    next: [...nextAttemptOf(failures, situation.now), step].join(' '),
    // A cleanup would only disturb the recovery.
    remedies: step === recovering ? [] : remedies,
    ...(need !== undefined && {
      next: `Start ${need}: ${start(situation.names, need).command}`,
      remedies: [start(situation.names, need)],
    }),
    resources: [...names, ...namesOf(dependents)],
    nodes,
  };
}

function stoppedNeedOf(service: Service, { services, names }: Situation): string | undefined {
  if (!isStopped(service)) return undefined;
  const needed = services.disabledPrerequisitesOf(service).find(({ top }) => top !== service.top);
  return needed && names.serviceOf(needed.name);
}

/** The first cause, and at most one different cause from other nodes. */
function causesOf(failures: readonly Failure[]): readonly string[] {
  const operation = failures[0]?.operation;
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

/** A stall is noticed up to this late, and a check that it has blocked may fail this much after it. */
const stallMarginMs = 10_000;

function diskStallsDuring(failures: readonly Failure[], { report }: Situation): readonly string[] {
  return report.nodes.flatMap(({ name, diskStall: stall }) => {
    const times = failures.filter(({ node }) => node === name).map(({ last }) => last * 1000);
    if (stall === undefined || !times.some((at) => at >= stall.from - stallMarginMs && at <= stall.to + stallMarginMs))
      return [];
    const span = formatSpan(stall.to - stall.from);
    return `Probable cause: the disk of ${name} did not respond for ${span} at that time, as when a backup freezes the file system.`;
  });
}

function hintsFor(failure: Failure, { rows }: Service): readonly string[] {
  const { resource, operation, result, output } = failure;
  if (hasTimedOut(failure)) {
    const edit = sh`systole configure edit ${resourceIdOf(resource)}`;
    const what = instruction(result?.exitReason ?? `${operation} timed out`);
    const part = rows[0]?.partOf;
    if (part?.kind === 'program' && (operation === 'start' || operation === 'stop'))
      return [
        `${what}. If it needs longer, allow more time, for example: ${sh`systole service set ${part.service}`} --${operation}-timeout 10min`,
      ];
    return [`${what}. If it needs longer, raise "op ${operation} timeout" with: ${edit}`];
  }
  const slow = slowCheckHints(resource, rows[0]?.partOf, result?.reasonCode);
  if (slow.length > 0) return slow;
  const line = lastLine(failure, output);
  return line === undefined || failure.cause?.includes(line) === true ? [] : [`Last output: ${line}`];
}

function nextAttemptOf(failures: readonly Failure[], now: number): readonly string[] {
  const at = Math.min(...failures.map(({ nextAttempt = Infinity }) => nextAttempt));
  return at === Infinity ? [] : [`Next attempt in ${Math.max(1, Math.ceil(at - now / 1000))} s.`];
}

function consequencesOf(
  service: Service,
  failures: readonly Failure[],
  blocked: readonly StatusFinding[],
  { report, names }: Situation,
): readonly string[] {
  const { name, state, isFenceDevice, rows } = service;
  const stop = failures.find(({ operation }) => operation === 'stop');
  const isIgnored = rows.some(({ flags }) => flags.includes('failure-ignored'));
  if (stop !== undefined && (blocked.length > 0 || isIgnored)) {
    const isWithheld = report.withheldFencing?.some(({ resource }) => resourceIdOf(resource) === name) === true;
    const what = stop === failures[0] ? 'It' : 'Its stop failed too, so it';
    const why = stop === failures[0] || stop.cause === undefined ? [] : [`The stop reported: ${stop.cause}`];
    return [`${what} may still be running on ${stop.node}${isWithheld ? '; fencing would not fix this' : ''}.`, ...why];
  }
  if (blocked.length > 0) return ['The cluster does not restart it automatically.'];
  if (isIgnored && state !== 'up') return ['It is not restarted, because of on-fail=ignore.'];
  if (state !== 'up' && isUnmanaged(rows)) return ['It is not restarted, because it is unmanaged.'];
  const untried = report.nodes.filter(
    (node) => node.state === 'online' && !failures.some((one) => one.node === node.name),
  );
  if (isStopped(service) && !isFenceDevice && untried.length > 0 && report.transition.state === 'idle') {
    const others = untried.map((node) => node.name);
    return untried.every(({ standby }) => standby === true)
      ? [`${are(others)} in standby.`]
      : [`It is not allowed on ${inWords(others)}; for the reason: ${sh`systole explain ${names.serviceOf(name)}`}`];
  }
  return isFenceDevice && state !== 'up' ? ['Fencing will probably fail, and a lost node would block recovery.'] : [];
}

const isUnmanaged = (rows: Service['rows']): boolean => rows.every(({ flags }) => flags.includes('unmanaged'));

interface Circumstances {
  readonly failures: readonly Failure[];
  readonly nodes: readonly string[];
  /** It has failed on every node that is available. */
  readonly isEverywhere: boolean;
  readonly isBlocked: boolean;
  readonly isOver: boolean;
}

function nextStep(
  { name, top, state, isFenceDevice, rows, runsOn }: Service,
  { failures, nodes, isEverywhere, isBlocked, isOver }: Circumstances,
  [remedy, ...others]: Incident['remedies'],
  names: ResourceNames,
): string {
  const isRetry = failures.some(
    (one) => one.isSelfHealing === true && isBan(one) && rows.some((row) => row.nodes.includes(one.node)),
  );
  if (state === 'changing' && !isBlocked && !isFenceDevice) {
    const owner = rows[0]?.partOf?.service;
    const show = owner === undefined ? sh`systole configure show ${name}` : sh`systole service show ${owner}`;
    const isStarting = rows.some(({ role }) => role === 'Starting');
    if (isStarting && failures.some(({ result }) => isCheckFailure(result?.reasonCode)))
      return isEverywhere
        ? `The start waits until its health check passes. It has failed on every node, so a move would not help; check its dependencies and the check itself: ${show}`
        : `The start waits until its health check passes. To move it now, run: ${commandFor(names, 'move', top)} NODE`;
    if (!isRetry) return recovering;
  }
  const command =
    others.length > 0 || remedy === undefined ? `systole ${names.command('cleanup', name)[0]} cleanup` : remedy.command;
  const where = nodes.length === 1 ? inWords(nodes) : 'the nodes';
  const hasCause = failures.some(({ cause }) => cause !== undefined);
  const log = logCommand(name, rows[0] ?? {});
  if (state === 'down' && isUnmanaged(rows)) return `Start it manually, or run: ${sh`systole resource manage ${name}`}`;
  if (!isBlocked && state === 'up' && failures.some(({ result }) => isRefusedStop(result)))
    return `Fix this on ${where}. To repeat the stop, if the configuration still requires it, run: ${command}`;
  if (
    !isBlocked &&
    state !== 'unwanted' &&
    failures.length > 0 &&
    failures.every((one) => one.isSelfHealing === true)
  ) {
    const retries = failures.some(({ nextAttempt }) => nextAttempt !== undefined) ? '' : 'Retries continue. ';
    if (state !== 'up')
      return retries + (hasCause ? `Fix it on ${where}; to retry now: ${command}` : `To find the cause, run: ${log}`);
    const left = nodes.filter((node) => !runsOn.includes(node));
    return left.length === 0
      ? `It has recovered. To clear this warning now, run: ${command}`
      : `Check that it can run on ${inWords(left)}. To allow it there again, run: ${command}`;
  }
  if (state === 'crash-loop' && nodes.length === 1)
    return `Fix it on ${where}, or move it away: ${names.isOfService(top) ? commandFor(names, 'move', top) : sh`systole resource ban ${top} ${where}`}`;
  if (isOver && !failures.some(isBan)) return `To clear this warning, run: ${command}`;
  // A server that has refused to stop has unsaved data, which a manual stop would lose.
  if (isBlocked && failures.some(({ operation, result }) => operation === 'stop' && !isRefusedStop(result)))
    return `Fix this and stop it manually on ${where}, then run: ${command}`;
  if (hasCause) return `Fix this on ${where}, then run: ${command}`;
  return instruction(`find the cause with ${log}, fix it, then run: ${command}`);
}
