/**
 * The metrics on the monitoring port: this daemon's own, plus cluster-wide ones. Only a DC with quorum exports the
 * cluster-wide metrics. Otherwise each series would appear once per node, with stale values next to current ones. All
 * metrics have a `cluster` label.
 */
import { replicationStates, resourceIdOf } from '@systole/cib';
import { replicasIn } from '@systole/diagnostics/findings/replicas';
import { isFailureIgnored } from '@systole/diagnostics/findings/running';
import { silenceOf } from '@systole/diagnostics/history/logged-outages';
import {
  type EventRow,
  backupProblemKinds,
  type BackupRow,
  jobProblemKinds,
  type JobRow,
  type Resilience,
  type ResourceRow,
  type ServiceRow,
  type StatusReport,
} from '@systole/api';
import { clientStates, dataStorages, instanceStates, serviceStates } from '@systole/api/service-rows';
import { isMeantToRun, isUnavailable, servicesOf } from '@systole/pe/services';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { ConfiguredPrimitive } from '@systole/status/configured-resources';
import { isAlreadyDegraded } from '@systole/status/resilience/summary';

interface Sources {
  /** This daemon's own metrics. */
  readonly own: Registry;
  readonly cluster: () => string;
  readonly status: () => Promise<StatusReport>;
  readonly resilience: () => Promise<Resilience>;
  /** The configured primitives, because the status omits clones without running instances. */
  readonly configured: () => readonly ConfiguredPrimitive[];
  /** Whether this node is the DC and has quorum. */
  readonly isLeading: () => boolean;
  /** Subscribes to events. */
  readonly listen: (listener: (row: EventRow) => void) => void;
}

/** Maximum number of findings exported, to bound the number of series. */
const findingsMax = 200;

/** Histogram buckets in seconds, from a quick failover after a power loss to an agent that is slow to stop. */
const recoveryBuckets = [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300];

export function createClusterMetrics(sources: Sources, registry = new Registry()): () => Promise<string> {
  for (const metric of sources.own.getMetricsAsArray()) registry.registerMetric(metric as never);
  countEvents(registry, sources);
  const gauge = (name: string, help: string, labelNames: readonly string[]): Gauge =>
    new Gauge({ name: `systole_${name}`, help, labelNames: [...labelNames], registers: [registry] });
  const findings = gauge('trouble', '1 for each finding that systole status reports', [
    'code',
    'level',
    'resource',
    'node',
  ]);
  const online = gauge('node_online', '1 if the node is online', ['node']);
  const running = gauge('resource_running', 'number of running instances on all nodes', ['resource']);
  const wanted = gauge('resource_wanted', '0 if the resource is deliberately stopped, or another site has its ticket', [
    'resource',
  ]);
  const unavailable = gauge(
    'service_unavailable',
    '1 if the resource should be up but is not, which includes a crash loop, a missing primary, and an address that has stopped answering',
    ['resource'],
  );
  const failures = gauge('resource_failures', 'fail count of the resource on the node', ['resource', 'node']);
  const survives = gauge('survives_loss', '1 if all services would survive the loss of the component', [
    'kind',
    'name',
  ]);
  const standby = gauge('standby_check_failed', '1 if a standby check of the resource fails on the node', [
    'resource',
    'node',
  ]);
  const exportServices = serviceMetrics(gauge);
  const exportJobs = jobMetrics(gauge);
  const exportBackups = backupMetrics(gauge);
  const exportReplicas = replicaMetrics(gauge);
  return async () => {
    const report = sources.isLeading() ? await sources.status() : undefined;
    const resilience = report && (await sources.resilience());
    for (const one of [findings, online, running, wanted, unavailable, failures, survives, standby]) one.reset();
    for (const { resource, node } of resilience?.standbyProblems ?? []) standby.set({ resource, node }, 1);
    for (const { kind, name, isSurvived } of resilience ? confirmedLosses(resilience) : [])
      survives.set({ kind, name }, Number(isSurvived));
    exportServices(report?.services ?? []);
    exportJobs(report?.jobs ?? []);
    exportBackups(report?.backups ?? []);
    exportReplicas(report?.resources ?? []);
    if (report !== undefined) {
      for (const { code, level, about } of (report.troubles ?? []).slice(0, findingsMax))
        findings.set({ code, level, resource: about.resource ?? '', node: about.node ?? '' }, 1);
      for (const { name, state } of report.nodes) online.set({ node: name }, Number(state === 'online'));
      const stopsAll = report.modes?.includes('stop-all') === true;
      for (const { name: resource, isWanted } of sources.configured()) {
        running.set({ resource }, 0);
        wanted.set({ resource }, Number(isWanted && !stopsAll));
      }
      for (const [resource, rows] of byName(report.resources)) {
        running.set(
          { resource },
          rows.filter(isRunning).reduce((sum, { nodes }) => sum + nodes.length, 0),
        );
        wanted.set({ resource }, Number(!stopsAll && rows.some(isMeantToRun)));
      }
      const unreached = new Set(
        report.services?.flatMap((one) =>
          one.state === 'down' && one.clients?.state === 'unreachable' ? one.resources : [],
        ),
      );
      for (const service of servicesOf(report).values())
        if (!service.isFenceDevice)
          unavailable.set({ resource: service.name }, Number(isUnavailable(service) || unreached.has(service.name)));
      for (const { resource, node, count } of report.failures)
        failures.inc({ resource: resourceIdOf(resource), node }, count);
    }
    registry.setDefaultLabels({ cluster: sources.cluster() });
    return await registry.metrics();
  };
}

/** A loss counts as survived only if the summary that `status` shows does not contradict that. */
function confirmedLosses(resilience: Resilience): Resilience['losses'] {
  const { state, losses } = resilience;
  if (state === 'unknown') return losses.filter(({ isSurvived }) => !isSurvived);
  if (!isAlreadyDegraded(resilience)) return losses;
  return losses.map((loss) => (loss.kind === 'node' ? { ...loss, isSurvived: false } : loss));
}

type CreateGauge = (name: string, help: string, labelNames: readonly string[]) => Gauge;

/** Alerts treat `unknown` as an outage, so planned maintenance has a label of its own. */
const stateLabel = ({ state, isUnmonitored }: ServiceRow | ServiceRow['instances'][number]): string =>
  isUnmonitored === true ? 'unmonitored' : state;
const serviceLabels = [...serviceStates, 'unmonitored'];
const instanceLabels = [...instanceStates, 'unmonitored'];

function serviceMetrics(gauge: CreateGauge): (rows: readonly ServiceRow[]) => void {
  const labels = ['service', 'state'];
  const states = gauge('service_state', `1 for the state of a service: ${serviceLabels.join(', ')}`, labels);
  const counts = gauge('service_instances', `instances of a service by state: ${instanceLabels.join(', ')}`, labels);
  const places = gauge('service_data', `1 for where a service keeps its data: ${dataStorages.join(', ')}`, [
    'service',
    'storage',
  ]);
  const access = gauge('service_clients', `1 for the result of the client probes: ${clientStates.join(', ')}`, labels);
  return (rows) => {
    for (const one of [states, counts, places, access]) one.reset();
    for (const row of rows) {
      const { name: service, instances, data, clients } = row;
      if (clients !== undefined)
        for (const state of clientStates) access.set({ service, state }, Number(state === clients.state));
      if (data !== undefined)
        for (const storage of dataStorages) places.set({ service, storage }, Number(storage === data.storage));
      for (const state of serviceLabels) states.set({ service, state }, Number(state === stateLabel(row)));
      for (const state of instanceLabels)
        counts.set({ service, state }, instances.filter((one) => stateLabel(one) === state).length);
    }
  };
}

function jobMetrics(gauge: CreateGauge): (rows: readonly JobRow[]) => void {
  // Prometheus reserves the label `job`.
  const labels = ['service', 'resource'];
  const problems = gauge('job_problem', `1 for the problem of a job: ${jobProblemKinds.join(', ')}`, [
    ...labels,
    'kind',
  ]);
  const running = gauge('job_running', '1 while a run of the job is in progress', labels);
  const succeeded = gauge(
    'job_last_success_timestamp_seconds',
    'when the last successful run of the job ended',
    labels,
  );
  const duration = gauge('job_last_duration_seconds', 'duration of the last run of the job that has ended', labels);
  return (rows) => {
    for (const one of [problems, running, succeeded, duration]) one.reset();
    for (const { service, resource, problem, lastSuccessAt, runs } of rows) {
      const job = { service, resource };
      const last = runs.find(({ endedAt }) => endedAt !== undefined);
      for (const kind of jobProblemKinds) problems.set({ ...job, kind }, Number(kind === problem?.kind));
      running.set(job, Number(runs[0] !== last));
      if (lastSuccessAt !== undefined) succeeded.set(job, lastSuccessAt);
      if (last?.endedAt !== undefined) duration.set(job, Math.max(0, last.endedAt - last.startedAt));
    }
  };
}

function backupMetrics(gauge: CreateGauge): (rows: readonly BackupRow[]) => void {
  const kinds = backupProblemKinds.join(', ');
  const problems = gauge('backup_problem', `1 for each problem of a service's backups: ${kinds}`, ['service', 'kind']);
  const end = gauge(
    'backup_restorable_until_timestamp_seconds',
    'the latest time to which the service can be restored',
    ['service'],
  );
  const taken = gauge('backup_last_success_timestamp_seconds', 'when the last full backup was complete', ['service']);
  const tested = gauge('backup_last_test_timestamp_seconds', 'when a restore test last succeeded', ['service']);
  return (rows) => {
    for (const one of [problems, end, taken, tested]) one.reset();
    for (const { service, periods, lastBackupAt = 0, lastTestAt = 0, problems: found } of rows) {
      for (const kind of backupProblemKinds)
        problems.set({ service, kind }, Number(found.some((one) => one.kind === kind)));
      end.set({ service }, periods.at(-1)?.to ?? 0);
      taken.set({ service }, lastBackupAt);
      tested.set({ service }, lastTestAt);
    }
  };
}

function replicaMetrics(gauge: CreateGauge): (rows: readonly ResourceRow[]) => void {
  const labels = ['resource', 'node'];
  const states = gauge(
    'replica_state',
    '1 for the state of a replica: in-sync, asynchronous, catching-up, broken, invalid or unknown',
    [...labels, 'state'],
  );
  const seconds = gauge('replica_lag_seconds', 'lag of a replica, while its agent reports one in seconds', labels);
  const bytes = gauge('replica_lag_bytes', 'lag of a replica, while its agent reports one in bytes', labels);
  return (rows) => {
    for (const one of [states, seconds, bytes]) one.reset();
    for (const { resource, node, replication } of replicasIn(rows)) {
      for (const state of replicationStates) states.set({ resource, node, state }, Number(state === replication.state));
      if (replication.lagSeconds !== undefined) seconds.set({ resource, node }, replication.lagSeconds);
      if (replication.lagBytes !== undefined) bytes.set({ resource, node }, replication.lagBytes);
    }
  };
}

/** Each event is counted by the DC at the time, so that the sum over all nodes is correct. */
function countEvents(registry: Registry, { listen, isLeading }: Sources): void {
  const registers = [registry];
  const fencing = new Counter({
    name: 'systole_fencing_total',
    help: 'successful and failed fencing operations while this node was the DC',
    labelNames: ['outcome'],
    registers,
  });
  // Initialize the series, because Prometheus sees no increase in one that starts with its first event.
  for (const outcome of ['ok', 'failed']) fencing.inc({ outcome }, 0);
  const recovery = new Histogram({
    name: 'systole_recovery_seconds',
    help: 'time from the last heartbeat of a lost node until the cluster was idle again, while this node was the DC',
    buckets: recoveryBuckets,
    registers,
  });
  let lostAt: number | undefined;
  listen((row) => {
    const { event, at } = row;
    if (event === 'node.lost') lostAt ??= at - silenceOf(row);
    if (event === 'cluster.settled') {
      if (lostAt !== undefined && isLeading()) recovery.observe((at - lostAt) / 1000);
      lostAt = undefined;
    }
    if (event === 'node.fenced' && isLeading()) fencing.inc({ outcome: 'ok' });
    // The requester's controller logs the fencer's failure a second time.
    if (event === 'fencing.failed' && row.subsystem === 'stonith') fencing.inc({ outcome: 'failed' });
  });
}

const isRunning = (row: ResourceRow): boolean => row.role !== 'Stopped' && !isFailureIgnored(row);

/** A bundle replica's row also stands for the primitive inside it. */
const byName = (rows: readonly ResourceRow[]): ReadonlyMap<string, readonly ResourceRow[]> =>
  Map.groupBy(
    [...rows, ...rows.flatMap((row) => (row.inside === undefined ? [] : { ...row, id: row.inside }))],
    ({ id }) => resourceIdOf(id),
  );
