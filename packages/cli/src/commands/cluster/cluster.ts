/** `systole cluster`: starts, restarts and waits for the local daemon, and reports the cluster's status. */
import type { StatusReport } from '@systole/api';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { formatStatusFinding } from '@systole/diagnostics/findings/format';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { durationArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { needNoKills } from '../../shell/kills.ts';
import { until } from '../../shell/until.ts';
import { controlDaemon, type ServiceAction } from './daemon-service.ts';

export async function service(context: Context, action: ServiceAction): Promise<void> {
  const control = (): void => controlDaemon(action, context.options.config);
  let killed: readonly string[] = [];
  if (action === 'restart' && !context.options.isForced) {
    const [{ execute, startRun }, { restartNode }] = await Promise.all([
      import('../../shell/procedure.ts'),
      import('@systole/procedures/restart'),
    ]);
    const run = startRun(context);
    await execute(context, restartNode(run), control);
    killed = run.killed;
  } else control();
  const { waitMs } = context.options;
  if (waitMs !== undefined && (action === 'start' || action === 'restart'))
    await waitForStartup(context, [`${Math.ceil(waitMs / 1000)}s`]);
  needNoKills(killed, 'The daemon was restarted.');
  context.answer({ service: 'systoled', action }, '');
}

export async function statusIfRunning(context: Context): Promise<StatusReport | undefined> {
  return await context.client.status().catch(ignoreCodes('unavailable'));
}

export async function waitForStartup(context: Context, args: readonly string[]): Promise<void> {
  const [text = '60'] = args;
  const what = 'quorum and a DC';
  let report: StatusReport | undefined;
  const isReady = await until({ what, timeoutMs: durationArgument(text) }, async () => {
    report = await statusIfRunning(context);
    return report?.dc !== undefined && report.quorate;
  });
  if (isReady === true) return;
  const problems = report === undefined ? [] : statusFindings(report, Date.now()).map(formatStatusFinding);
  throw new SystoleError('timedOut', [`timed out after ${text} waiting for ${what}`, ...problems].join('\n'));
}

export async function status(context: Context): Promise<void> {
  const [report, messaging] = await Promise.all([context.client.status(), context.client.getMessaging()]);
  const members = report.nodes.filter((node) => node.state === 'online').map((node) => node.name);
  context.answer(
    { ...report, messaging },
    `daemon on ${report.node}: ${report.transition.controller}\ncluster ${report.cluster}, ${report.quorate ? 'with' : 'WITHOUT'} quorum (${report.quorum.reason})\n` +
      `${report.dc === undefined ? 'no DC' : `DC: ${report.dc}`}\nmembers: ${members.join(', ')}\nconfiguration ${report.cibVersion}`,
  );
}
