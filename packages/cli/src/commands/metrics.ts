/**
 * `systole metrics`: enables and disables this node's metrics endpoint, and prints the matching Prometheus
 * configuration.
 */
import type { MetricsAccess, MetricsRequest, OpenToAll } from '@systole/api';
import { readCommandOptions } from '../shell/command-options.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { enableMetricsOptions } from '../options/network.ts';

const directory = '/etc/prometheus';

export async function enableMetrics(context: Context, args: readonly string[]): Promise<void> {
  const access = await context.client.enableMetrics(readRequest(args));
  context.answer(access, () => instructions(access));
}

export async function disableMetrics(context: Context): Promise<void> {
  await context.client.disableMetrics();
  context.answer({}, 'the metrics endpoint is disabled on this node');
}

function readRequest(args: readonly string[]): MetricsRequest {
  const { listen, open } = readCommandOptions(args, enableMetricsOptions).values;
  return { ...(listen === undefined ? {} : { listen }), ...(open === undefined ? {} : { open: readOpen(open) }) };
}

const canBeOpen: readonly string[] = ['here', 'health'] satisfies readonly OpenToAll[];

/** Parses `--open`. An empty value makes all endpoints require the token again. */
function readOpen(written: string): readonly OpenToAll[] {
  const words = written.split(',').filter((word) => word !== '');
  const unknown = words.find((word) => !canBeOpen.includes(word));
  if (unknown !== undefined) throw new UsageError(`--open accepts ${canBeOpen.join(' and ')}, not "${unknown}"`);
  return words as readonly OpenToAll[];
}

/** Setup instructions that can be pasted unchanged. */
function instructions({ node, url, targets, token, authority, isUp, start }: MetricsAccess): string {
  const file = (name: string, text: string): string => `cat >${directory}/${name} <<'END'\n${text.trim()}\nEND`;
  const state = isUp
    ? `${node} serves /metrics, /health and /here/RESOURCE at ${url}`
    : `${node} will serve metrics at ${url} once systole-console is running: ${start ?? 'check systemctl status systole-console'}`;
  const tls = authority === undefined ? '' : `    tls_config: { ca_file: ${directory}/systole.pem }\n`;
  return `${state}
Run this command on the other nodes too. The configuration below is the same for all nodes.

On the Prometheus server, run as root:

${[file('systole.token', token), ...(authority === undefined ? [] : [file('systole.pem', authority)])].join('\n')}

Then add to ${directory}/prometheus.yml:

rule_files: [systole-alerts.yaml]   # copy /usr/share/systole/monitoring/alerts.yaml from a node; grafana.json is in the same directory
scrape_configs:
  - job_name: systole
    scheme: https
    authorization: { credentials_file: ${directory}/systole.token }
${tls}    static_configs: [{ targets: [${targets.map((target) => `'${target}'`).join(', ')}] }]
`;
}
