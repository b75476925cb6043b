/** The metrics reference, from the daemon's Prometheus registries. */
import { Registry } from 'prom-client';
import { createClusterMetrics } from '../../packages/daemon/src/http/cluster-metrics.ts';
import { ownMetrics } from '../../packages/daemon/src/http/metrics.ts';
import { code, plain, type Sections, sentence, table } from './markdown.ts';

interface Metric {
  readonly name: string;
  readonly type: unknown;
  readonly help: string;
  readonly labelNames?: readonly string[];
}

export function metricSections(): Sections {
  // The data sources are used only during a scrape, so registering the metrics does not need them.
  const node = ownMetrics({} as Parameters<typeof ownMetrics>[0]);
  const cluster = new Registry();
  const sources = { own: new Registry(), listen: () => undefined };
  createClusterMetrics(sources as unknown as Parameters<typeof createClusterMetrics>[0], cluster);
  return {
    cluster: metricTable(metricsOf(cluster)),
    node: metricTable(metricsOf(node)),
  };
}

const metricsOf = (registry: Registry): readonly Metric[] =>
  registry.getMetricsAsArray().filter(({ name }) => name.startsWith('systole_'));

const metricTable = (metrics: readonly Metric[]): string =>
  table(
    ['Metric', 'Type', 'Labels', 'Description'],
    metrics.map(({ name, type, labelNames = [], help }) => [
      code(name),
      String(type),
      labelNames.map(code).join(', '),
      sentence(plain(help)),
    ]),
  );
