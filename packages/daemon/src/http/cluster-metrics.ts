/**
 * What Prometheus reads over the network: the metrics of this daemon, and those of the cluster. What is true of the whole
 * cluster only the DC tells, and only with quorum: else each series would be there once for each node, and an old truth
 * beside the new one. All carry the name of the cluster.
 */
import { isFailureIgnored } from '@systole/diagnostics/troubles/running';
import { silenceOf } from '@systole/diagnostics/history/availability';
import { baseOf } from '@systole/diagnostics/troubles/names';
import type { EventRow, Resilience, ResourceRow, StatusReport } from '@systole/api';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { ConfiguredPrimitive } from '@systole/status/configured-resources';

interface Sources {
  /** Of this daemon. */
  readonly own: Registry;
  readonly cluster: () => string;
  readonly status: () => Promise<StatusReport>;
  readonly resilience: () => Promise<Resilience>;
  /** Primitives of the configuration: the status leaves out clones that run nowhere. */
  readonly configured: () => readonly ConfiguredPrimitive[];
  /** This node is the DC, with quorum. */
  readonly isLeading: () => boolean;
  /** Calls back with each event. */
  readonly listen: (listener: (row: EventRow) => void) => void;
}

/** Prometheus must not be flooded by a cluster in which everything is wrong. */
const troublesMax = 200;

/** Seconds from half a second, as after a power cut, to an agent that is slow to stop. */
const recoveryBuckets = [0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300];

export function createClusterMetrics(sources: Sources, registry = new Registry()): () => Promise<string> {
  for (const metric of sources.own.getMetricsAsArray()) registry.registerMetric(metric as never);
  countEvents(registry, sources);
  const gauge = (name: string, help: string, labelNames: readonly string[]): Gauge =>
    new Gauge({ name: `systole_${name}`, help, labelNames: [...labelNames], registers: [registry] });
  const troubles = gauge('trouble', 'what is wrong, as systole status tells it', ['code', 'level', 'resource', 'node']);
  const online = gauge('node_online', '1 if the node takes part in the cluster', ['node']);
  const running = gauge('resource_running', 'instances that run, on all nodes', ['resource']);
  const wanted = gauge('resource_wanted', '0 if the resource is stopped on purpose', ['resource']);
  const failures = gauge('resource_failures', 'failures that are remembered', ['resource', 'node']);
  const survives = gauge('survives_loss', '1 if all services would survive the loss of the component', [
    'kind',
    'name',
  ]);
  return async () => {
    const report = sources.isLeading() ? await sources.status() : undefined;
    const losses = report === undefined ? [] : (await sources.resilience()).losses;
    for (const one of [troubles, online, running, wanted, failures, survives]) one.reset();
    for (const { kind, name, isSurvived } of losses) survives.set({ kind, name }, Number(isSurvived));
    if (report !== undefined) {
      for (const { code, level, about } of (report.troubles ?? []).slice(0, troublesMax))
        troubles.set({ code, level, resource: about.resource ?? '', node: about.node ?? '' }, 1);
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
        wanted.set({ resource }, Number(!stopsAll && rows.some(({ flags }) => !flags.includes('disabled'))));
      }
      for (const { resource, node, count } of report.failures)
        failures.inc({ resource: baseOf(resource), node }, count);
    }
    registry.setDefaultLabels({ cluster: sources.cluster() });
    return await registry.metrics();
  };
}

/** What happened is counted by the node that leads at that moment, so that the sum over all nodes is right. */
function countEvents(registry: Registry, { listen, isLeading }: Sources): void {
  const registers = [registry];
  const fencing = new Counter({
    name: 'systole_fencing_total',
    help: 'nodes that were fenced, and attempts that failed, while this node led',
    labelNames: ['outcome'],
    registers,
  });
  // A series that begins with its first event has no increase.
  for (const outcome of ['ok', 'failed']) fencing.inc({ outcome }, 0);
  const recovery = new Histogram({
    name: 'systole_recovery_seconds',
    help: 'from the last sign of a lost node until the cluster had nothing left to do, while this node led',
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
    if (event === 'fencing.failed') fencing.inc({ outcome: 'failed' });
  });
}

const isRunning = (row: ResourceRow): boolean => row.role !== 'Stopped' && !isFailureIgnored(row);

const byName = (rows: readonly ResourceRow[]): ReadonlyMap<string, readonly ResourceRow[]> =>
  Map.groupBy(rows, ({ id }) => baseOf(id));
