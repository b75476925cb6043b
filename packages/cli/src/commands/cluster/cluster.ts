/** `systole cluster`: starts, restarts and waits for the local daemon, and reports the cluster's status. */
import type { StatusReport } from '@systole/api';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { formatStatusFinding } from '@systole/diagnostics/findings/format';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { durationArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { killsDuring, needNoKills } from '../../shell/kills.ts';
import { until } from '../../shell/until.ts';
import { controlDaemon, type ServiceAction } from './daemon-service.ts';

export async function service(context: Context, action: ServiceAction): Promise<void> {
  const killed: string[] = [];
  const control = async (): Promise<void> => {
    if (action === 'restart') killed.push(...(await restartDaemon(context)));
    else await controlDaemon(action, context.options.config);
  };
  if (action === 'restart' && !context.options.isForced) {
    const [{ execute, startRun }, { restartNode }] = await Promise.all([
      import('../../shell/procedure.ts'),
      import('@systole/procedures/restart'),
    ]);
    const run = startRun(context);
    await execute(context, restartNode(run), control);
    killed.push(...run.killed);
  } else await control();
  const { waitMs } = context.options;
  if (waitMs !== undefined && (action === 'start' || action === 'restart'))
    await waitForStartup(context, [`${Math.ceil(waitMs / 1000)}s`]);
  needNoKills(killed, 'The daemon was restarted.');
  context.answer({ service: 'systoled', action }, '');
}

/** Returns the programs that the daemon has killed as it shut down. One that does not respond must still be restarted. */
async function restartDaemon(context: Context): Promise<readonly string[]> {
  const { client, options } = context;
  const restart = (): Promise<void> => controlDaemon('restart', options.config);
  const [cib, status] = (await Promise.all([client.cib(), client.status()]).catch(ignoreRequestError)) ?? [];
  if (cib !== undefined && status !== undefined) return await killsDuring(context, { cib, status }, restart);
  await restart();
  return [];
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
