/** Defines this daemon's metrics. Values are read at each scrape. */
import type { DiskHealth } from '@systole/cib';
import { collectDefaultMetrics, Counter, Gauge, Registry } from 'prom-client';
import type { ClusterNode } from '@systole/node';
import type { Instant } from '@systole/kernel';

interface Sources {
  readonly node: ClusterNode;
  readonly now: () => Instant;
  readonly disk: { readonly health: DiskHealth | undefined; readonly flushMs: number };
  readonly unresolvedNames: () => number;
  readonly counters: () => Readonly<Record<string, number>>;
}

type SetDuration = (labels: Readonly<Record<string, string>>, ms: number) => void;

/**
 * Sampling interval for the event loop delay. The library's default of 10 ms would wake an idle daemon 100 times a
 * second.
 */
const loopWatchMs = 1000;

/** Configuration of a metric whose values are kept elsewhere and read at each scrape. */
const collected = <Metric extends Gauge | Counter>(
  registry: Registry,
  name: string,
  help: string,
  labels: readonly string[],
  read: (metric: Metric) => void,
) => ({
  name: `systole_${name}`,
  help,
  labelNames: [...labels],
  registers: [registry],
  collect(this: Metric): void {
    this.reset();
    read(this);
  },
});

export function ownMetrics({ node, now, disk, unresolvedNames, counters }: Sources): Registry {
  const nameOf = (id: number): string => node.nodeName(id) ?? String(id);
  const messaging = () => node.messagingStatus(now());
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: loopWatchMs });
  // These gauges break Prometheus's naming rules, and are the sums of others.
  for (const what of ['handles', 'requests', 'resources']) registry.removeSingleMetric(`nodejs_active_${what}_total`);
  const gauge = (name: string, help: string, labels: readonly string[], read: (gauge: Gauge) => void): void =>
    void new Gauge(collected(registry, name, help, labels, read));
  const counter = (name: string, help: string, labels: readonly string[], read: (counter: Counter) => void): void =>
    void new Counter(collected(registry, name, help, labels, read));
  const simple = (name: string, help: string, read: () => number): void =>
    gauge(name, help, [], (one) => one.set(read()));
  /** Registers `NAME_seconds`, for a value in milliseconds. */
  const duration = (name: string, help: string, labels: readonly string[], read: (set: SetDuration) => void): void => {
    gauge(`${name}_seconds`, help, labels, (one) => read((values, ms) => one.set(values, ms / 1000)));
  };

  simple('quorate', '1 if this node has quorum', () => Number(node.controller.state.quorum === 'held'));
  simple('is_dc', '1 if this node is the designated controller', () => Number(node.controller.state.dc === node.self));
  simple('settled', '1 if the cluster is idle', () => Number(node.isClusterIdle));
  simple('members', 'number of members in the current view', () => node.controller.state.members.length);
  simple('view', 'number of the current view', () => node.controller.state.viewNumber ?? 0);
  simple('cib_epoch', 'epoch of the configuration, which increases with each change', () => node.cib.version.epoch);
  const transitions = (): number => node.controller.transitions.records.at(-1)?.number ?? 0;
  counter('dc_transitions_total', 'transitions executed by this node as DC', [], (one) => one.inc(transitions()));
  const messagingCounts = () => Object.entries(messaging().counters);
  counter('messaging_events_total', 'events counted by messaging', ['event'], (one) => {
    for (const [event, value] of messagingCounts()) one.inc({ event }, value);
  });
  duration('peer_silence', 'time since a peer was last heard from', ['peer'], (set) => {
    for (const peer of messaging().peers) {
      if (peer.silenceMs !== undefined) set({ peer: nameOf(peer.node) }, peer.silenceMs);
    }
  });
  duration('link_rtt', 'smoothed round-trip time to a peer on a link', ['peer', 'link'], (set) => {
    for (const peer of messaging().peers) {
      for (const { link, rttMs } of peer.links) {
        if (rttMs !== undefined) set({ peer: nameOf(peer.node), link: String(link) }, rttMs);
      }
    }
  });
  gauge('link_loss_ratio', 'fraction of a peer’s heartbeats lost on a link', ['peer', 'link'], (one) => {
    for (const peer of messaging().peers) {
      for (const { link, loss } of peer.links) one.set({ peer: nameOf(peer.node), link: String(link) }, loss);
    }
  });

  gauge('messaging_queue_entries', 'messages from this node that are waiting to be ordered', [], (one) =>
    one.set(messaging().order.pendingEntries),
  );
  gauge('messaging_queue_bytes', 'size of the messages from this node that are waiting to be ordered', [], (one) =>
    one.set(messaging().order.pendingBytes),
  );
  gauge('messaging_unstable_entries', 'ordered messages that some member has not received yet', [], (one) => {
    const { highest, stable } = messaging().order;
    one.set(highest - stable);
  });
  simple('messaging_log_entries', 'messages retained for retransmission', () => messaging().order.logEntries);
  duration('messaging_stall', 'longest stall of the messaging thread in the last minute', [], (set) =>
    set({}, messaging().stallMs),
  );
  duration('peer_silence_limit', 'current heartbeat timeout for a peer', ['peer'], (set) => {
    for (const peer of messaging().peers) set({ peer: nameOf(peer.node) }, peer.limitMs);
  });
  duration('peer_clock_skew', 'a peer’s wall clock minus this node’s', ['peer'], (set) => {
    for (const peer of messaging().peers) {
      if (peer.clockSkewMs !== undefined) set({ peer: nameOf(peer.node) }, peer.clockSkewMs);
    }
  });
  gauge('link_up', '1 if a peer is reachable on a link', ['peer', 'link'], (one) => {
    for (const peer of messaging().peers) {
      for (const { link, up } of peer.links) one.set({ peer: nameOf(peer.node), link: String(link) }, Number(up));
    }
  });
  gauge('own_link_up', '1 if this node’s end of a link is up', ['link'], (one) => {
    for (const { link, up } of messaging().links) one.set({ link: String(link) }, Number(up));
  });
  gauge('state_disk_problem', '1 if the disk under the state directory is in this state', ['state'], (one) => {
    for (const state of ['slow', 'hung', 'failed', 'full']) one.set({ state }, Number(disk.health?.state === state));
  });
  simple('state_disk_flush_seconds', 'duration of the last test write to the state disk', () => disk.flushMs / 1000);
  simple('unresolved_names', 'host names whose last lookup failed', unresolvedNames);
  const isDuration = (name: string): boolean => name.endsWith('Ms');
  counter('host_events_total', 'events counted by the daemon', ['event'], (one) => {
    for (const [event, value] of Object.entries(counters())) if (!isDuration(event)) one.inc({ event }, value);
  });
  gauge('host_duration_seconds', 'durations measured by the daemon, such as its longest turn', ['measure'], (one) => {
    for (const [name, ms] of Object.entries(counters()))
      if (isDuration(name)) one.set({ measure: name.slice(0, -2) }, ms / 1000);
  });
  return registry;
}
