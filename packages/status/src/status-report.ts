/** Builds the response to `GET /v1/status` from the node's state and the policy engine's evaluation of the CIB. */
import type { StatusReport } from '@systole/api';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import {
  type Cib,
  describeAddressHold,
  describeLinkProblem,
  formatVersion,
  isHarmlessTwice,
  nodeFacts,
  parseBoolean,
  policyInput,
  proceduresIn,
  readFacts,
  resourceIdOf,
  storedProcedures,
  unmetChecks,
  withoutInput,
  withQuorum,
} from '@systole/cib';
import { degradedResources, movingResources, notedCopies, lastSuperseded } from '@systole/crm';
import { nodeChecks } from '@systole/diagnostics/decision/node-checks';
import { withPartNames } from '@systole/diagnostics/findings/part-names';
import { defined, printable, sh } from '@systole/kernel';
import { version } from '@systole/kernel/version';
import { type ClusterState, hotStandbysIn, impairedStandbysIn, readClusterState, reportRolls } from '@systole/pe';
import { backupRows } from '@systole/services/backups/rows';
import { jobRows } from '@systole/services/jobs/job-rows';
import { alertFailures } from './alert-failures.ts';
import { changesRefused } from './disk-problems.ts';
import { interruptedMigrations } from './interrupted-migrations.ts';
import { fencingRow, fencingRows } from './fencing-rows.ts';
import { lockspaceRows } from './lockspace-rows.ts';
import { deviceProblems, peerFacts, quorumReport } from './messaging-facts.ts';
import { publishedProblemsOf } from './node-problems.ts';
import { asObserved, ticketMessages } from './observed.ts';
import { outdatedCopies } from './outdated-copies.ts';
import { serviceVersions } from './service-versions.ts';
import { policyMessages } from './policy-problems.ts';
import { reachabilityRows } from './reachability.ts';
import { readinessIn } from './resilience/readiness.ts';
import { failureRows, nodeRows } from './status-rows.ts';
import type { StatusSources } from './status-sources.ts';
import { watchdogProblemOf } from './watchdog-problems.ts';
import { withheldFencing } from './withheld-fencing.ts';

const fencingRowsMax = 20;

/** The policy engine's evaluation of a CIB, which is the expensive part of a status. */
export interface CibReading extends Pick<
  StatusReport,
  | 'nodes'
  | 'resources'
  | 'failures'
  | 'messages'
  | 'ranTwice'
  | 'degraded'
  | 'moving'
  | 'hotStandbys'
  | 'rollingRestarts'
  | 'impairedStandbys'
  | 'reachability'
  | 'modes'
  | 'cibVersion'
  | 'withheldFencing'
> {
  readonly cib: Cib;
}

/** Evaluates a CIB. `at` is in milliseconds since the Unix epoch. */
export function readCib(
  given: Cib,
  { isQuorate, dc, at, timeZone }: { isQuorate: boolean; dc: string | undefined; at: number; timeZone: string },
): CibReading {
  const cib = withQuorum(given, isQuorate);
  const clusterState = readClusterState(policyInput(cib, isQuorate), { now: at, timeZone });
  const moving = movingResources(cib);
  const [hotStandbys, rollingRestarts] = [hotStandbysIn(clusterState), reportRolls(clusterState)];
  const impairedStandbys = impairedStandbysIn(clusterState);
  const { isMaintenance, stopsAll } = clusterState.options;
  const readiness = readinessIn(cib);
  const rows = asObserved(
    { clusterState, cib, at },
    nodeRows(clusterState, dc, (name) => {
      const { outdatedUnits, isRebootRequired, unitHazards } = readiness.get(name) ?? {};
      return defined({
        outdatedUnits,
        unitHazards,
        isRebootRequired,
        ...publishedProblemsOf(cib, name),
        watchdogProblem: watchdogProblemOf(cib, name),
      });
    }),
  );
  const resources = withPartNames(rows.resources, cib.configuration);
  const names = namesIn({ resources });
  const degraded = degradedResources(cib, rows.resources, at);
  const reachability = reachabilityRows(cib, rows.resources);
  return {
    cib,
    cibVersion: formatVersion(cib.version),
    ...rows,
    resources,
    ...(degraded.length === 0 ? {} : { degraded }),
    ranTwice: splitBrains(cib, at).filter(({ resource }) => isConfigured(clusterState, resource)),
    ...(moving.length === 0 ? {} : { moving }),
    ...(hotStandbys.length === 0 ? {} : { hotStandbys }),
    ...(rollingRestarts.length === 0 ? {} : { rollingRestarts }),
    ...(impairedStandbys.length === 0 ? {} : { impairedStandbys }),
    ...(reachability.length === 0 ? {} : { reachability }),
    modes: [...(isMaintenance ? ['maintenance' as const] : []), ...(stopsAll ? ['stop-all' as const] : [])],
    failures: failureRows(clusterState, cib),
    messages: [
      ...clusterState.messages,
      ...stoppedDevices(clusterState),
      ...linkProblems(clusterState, names),
      ...yieldedAddresses(clusterState, names),
      ...failedChecks(clusterState),
      ...interruptedMigrations(cib),
      ...ticketMessages({ clusterState, cib, at }),
      ...policyMessages(cib, dc),
    ],
    ...withheldFencing(clusterState),
  };
}

const isConfigured = ({ instancesByConfigId }: ClusterState, resource: string): boolean =>
  instancesByConfigId.get(resourceIdOf(resource))?.some(({ isRemoved }) => !isRemoved) === true;

/** How long a harmless second copy is listed. Nobody has to acknowledge it. */
const harmlessListedMs = 3_600_000;

const splitBrains = (cib: Cib, now: number): NonNullable<StatusReport['ranTwice']> =>
  notedCopies(cib).flatMap((copy) => {
    if (!isHarmlessTwice(cib.configuration, copy.resource)) return [copy];
    return now - copy.at * 1000 < harmlessListedMs ? [{ ...copy, isHarmless: true }] : [];
  });

/** One warning for each interface, however many floating addresses use it. */
const linkProblems = ({ nodes }: ClusterState, names: ResourceNames): StatusReport['messages'] =>
  nodes.flatMap((node) => {
    const reported = node.isOnline ? readFacts(node.attributes, nodeFacts.linkProblem) : [];
    return [...Map.groupBy(reported, ([, problem]) => describeLinkProblem(problem))].flatMap(([problem, alike]) => {
      const [first, ...others] = alike.map(([id]) => names.of(id));
      const what = `${first}${others.length === 0 ? '' : ` and ${others.length} more`}`;
      const text = `${node.name} cannot serve ${what}: ${problem}; this clears when the link is back`;
      return [{ level: 'warning', text } as const];
    });
  });

const yieldedAddresses = ({ nodes }: ClusterState, names: ResourceNames): StatusReport['messages'] =>
  nodes.flatMap(({ name, isOnline, attributes }) =>
    readFacts(attributes, nodeFacts.addressHold).flatMap(([resource, hold]) => {
      if (!isOnline || hold.kind !== 'served') return [];
      const text = `${name} does not take ${names.of(resource)}: ${describeAddressHold(hold)}; if clients get no response, check the network and firewall of that host, or power it off`;
      return [{ level: 'warning', text } as const];
    }),
  );

/** A role check is meant to fail on all nodes but one. */
function failedChecks(state: ClusterState): StatusReport['messages'] {
  const failed = state.nodes.flatMap(({ name, isOnline, attributes }) =>
    unmetChecks(attributes).flatMap((check) => (isOnline && check.hasFailed ? { name, ...check } : [])),
  );
  const roles = failed.length === 0 ? [] : nodeChecks(state).filter(({ roleHolder }) => roleHolder !== undefined);
  return failed
    .filter(({ attribute }) => !roles.some((role) => role.attribute === attribute))
    .map(({ name, text }) => ({ level: 'warning', text: printable(`on ${name}, ${text}`) }));
}

/** Warns if all fence devices are stopped. Stopped devices are not used, so a lost node would block all recovery. */
function stoppedDevices({ options, instances }: ClusterState): StatusReport['messages'] {
  if (!options.isFencingEnabled || parseBoolean(options.raw.get('have-watchdog') ?? '') === true) return [];
  const devices = instances.filter(
    (one) => one.kind === 'primitive' && one.agent.class === 'stonith' && !one.isRemoved,
  );
  const [first] = devices;
  if (first === undefined || !devices.every(({ isDisabled }) => isDisabled)) return [];
  const text = `no node can be fenced, because all fence devices are stopped: ${sh`systole resource start ${first.configId}`}`;
  return [{ level: 'warning', text }];
}

/** Builds the status without findings, which are derived from the finished report. */
export function statusReport(
  { cluster, node, now, wall, timeZone, selfFencing, site, isQuorum, deviceProblem }: StatusSources,
  {
    cib,
    cibVersion,
    nodes,
    resources,
    ranTwice,
    degraded,
    moving,
    hotStandbys,
    rollingRestarts,
    impairedStandbys,
    reachability,
    modes,
    failures,
    messages,
    withheldFencing: withheld,
  }: CibReading,
): StatusReport {
  const { state, dc, quorum, quorumReason, loss, waitingActions } = node.controller.state;
  const waiting = node.controller.planningWait;
  const messaging = node.messagingStatus(now());
  const facts = peerFacts(messaging, (id) => node.nodeName(id));
  const graces = new Map(
    node.controller.gracePeriods.map(({ node: name, until }) => [name, { graceLeftMs: Math.max(0, until - now()) }]),
  );
  const { progress, current, running } = node.controller.transitions;
  const lost = lastSuperseded(node.controller.replica.state);
  const refused = changesRefused({ node, isQuorum });
  const alerts = alertFailures(node.alertResults);
  const outdated = outdatedCopies(cib.configuration);
  const jobs = jobRows(cib, resources, wall());
  const backups = backupRows(cib, wall());
  const lockspaces = lockspaceRows(node, now());
  return {
    format: 'systole-status/1',
    cluster,
    node: node.self,
    version,
    timeZone,
    ...defined({ dc }),
    quorate: quorum === 'held',
    quorum: {
      ...quorumReport(
        { state: quorum, reason: quorumReason },
        messaging,
        node.quorumSettings,
        now(),
        deviceProblems(node, messaging, deviceProblem?.()),
      ),
      ...defined({ loss }),
    },
    cibVersion,
    nodes: nodes.map((row) => ({ ...row, ...facts.get(row.name), ...graces.get(row.name) })),
    resources,
    ...defined({
      degraded,
      ranTwice,
      withheldFencing: withheld,
      changesRefused: refused,
      gaveWay: lost,
      quorumEnding: node.controller.quorumEnding,
      moving,
      impairedStandbys,
      reachability,
    }),
    ...defined({ hotStandbys, rollingRestarts }),
    ...storedProcedures(proceduresIn(cib.status).map(withoutInput)),
    mayRunProceduresConcurrently: true,
    ...(alerts.length === 0 ? {} : { alertFailures: alerts }),
    ...(outdated.length === 0 ? {} : { outdatedCopies: outdated }),
    ...serviceVersions(cib),
    ...(jobs.length === 0 ? {} : { jobs }),
    ...(backups.length === 0 ? {} : { backups }),
    ...(lockspaces.length === 0 ? {} : { lockspaces }),
    ...defined({ modes }),
    transition: {
      state: node.isClusterIdle ? 'idle' : 'busy',
      controller: state,
      ...(current === undefined ? {} : { id: current.id }),
      ...(progress === undefined
        ? {}
        : { done: progress.counts.done, pending: progress.counts.waiting + progress.counts.running }),
      ...(running.length === 0 ? {} : { running }),
      ...(waitingActions.actions.length === 0 ? {} : { waiting: waitingActions.actions }),
      ...(waitingActions.unlisted === 0 ? {} : { waitingUnlisted: waitingActions.unlisted }),
      ...defined({ remaining: node.remainingActions }),
      ...(node.isOnlyRecovering && { isOnlyRecovering: true }),
      ...(waiting === undefined || waiting.until - now() < 1000
        ? {}
        : { waitsFor: { reason: waiting.reason, until: wall() + Math.max(0, waiting.until - now()) } }),
    },
    fencing: fencingRows({ cib, fencingHistory: node.fencingHistory.slice(0, fencingRowsMax) }).map((row) =>
      fencingRow(row, cib, { node, wall, timeZone }),
    ),
    failures,
    ...(selfFencing === undefined ? {} : { selfFencing: selfFencing() }),
    ...(site === undefined ? {} : { site: site() }),
    messages,
  };
}
