/** `systole cluster stop --all` and `cluster start --all`. */
import type { StatusReport } from '@systole/api';
import { clusterStopAttribute } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { noWayOutWarning } from '@systole/procedures/watchdog';
import type { Context } from '../../shell/context.ts';
import { needNoKills } from '../../shell/kills.ts';
import { until } from '../../shell/until.ts';
import { service } from './cluster.ts';
import { shutDownAndWait } from './stop.ts';

const defaultTimeoutMs = 300_000;

const members = ({ nodes }: StatusReport): StatusReport['nodes'] => nodes.filter(({ kind }) => kind === 'member');

export async function stopAll(context: Context): Promise<void> {
  const report = await context.client.status();
  const online = members(report).flatMap(({ name, state }) => (state === 'online' ? name : []));
  const absent = members(report).flatMap(({ name, state }) => (state === 'online' ? [] : name));
  if (absent.length > 0)
    context.remark(
      `warning: not online, and therefore not stopped: ${absent.join(', ')}. Unless they start with the others, they must be fenced before any resource starts`,
    );
  const reset = noWayOutWarning(report);
  if (reset !== undefined) context.remark(reset);
  const what = `all resources, and the daemons on ${online.join(', ')}`;
  if (context.options.isDryRun) return context.answer({ nodes: online }, `would stop ${what}`);
  if (context.terminal.isInteractive && !(await context.confirm(`Stop ${what}?`))) return;
  const killed = await shutDownAndWait(context, report, context.options.waitMs ?? defaultTimeoutMs, () =>
    context.client.setAttributes({ node: report.node, values: { [clusterStopAttribute]: 'true' } }),
  );
  const text =
    `${report.node} has stopped. The other nodes stop as soon as their resources have.\n` +
    'To start the cluster again, boot the nodes, or run systole cluster start on each.';
  needNoKills(killed, text);
  context.answer({ nodes: online }, text);
}

/** A stopped daemon cannot be reached over the cluster network, so this can only wait for the other nodes. */
export async function startAll(context: Context): Promise<void> {
  const { waitMs = defaultTimeoutMs, ...options } = context.options;
  await service(context.withOptions({ ...options, format: 'text' }), 'start');
  let absent = '';
  const nodes = await until({ what: 'the other nodes', timeoutMs: waitMs }, async () => {
    const report = await context.client.status();
    const missing = members(report).filter(({ state }) => state !== 'online');
    const others = missing.flatMap(({ name }) => (name === report.node ? [] : name)).join(', ');
    if (others !== absent && others !== '')
      context.remark(`waiting for ${others}: boot them, or run systole cluster start there`);
    absent = others;
    const isReady = missing.length === 0 && report.quorate && report.transition.state === 'idle';
    return isReady && members(report).map(({ name }) => name);
  });
  if (nodes === undefined)
    throw new SystoleError('timedOut', `timed out waiting for ${absent || 'the cluster to become idle'}`);
  context.answer({ nodes }, `all nodes are online: ${nodes.join(', ')}`);
}
