/** `systole cluster`: starts, stops and waits for the local daemon, and reports the cluster's status. */
import type { StatusReport } from '@systole/api';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { formatStatusFinding } from '@systole/diagnostics/findings/format';
import { statusFindings } from '@systole/diagnostics/findings/findings';
import { noWayOutWarning } from '@systole/procedures/watchdog';
import { durationArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';
import { emptied } from '@systole/diagnostics/outcome/wanted-state';
import { controlDaemon, type ServiceAction } from './daemon-service.ts';

export async function service(context: Context, action: ServiceAction): Promise<void> {
  const control = (): void => controlDaemon(action, context.options.config);
  if (action === 'restart' && !context.options.isForced) {
    const [{ execute, startRun }, { restartNode }] = await Promise.all([
      import('../../shell/procedure.ts'),
      import('@systole/procedures/restart'),
    ]);
    await execute(context, restartNode(startRun(context)), control);
  } else control();
  const { waitMs } = context.options;
  if (waitMs !== undefined && (action === 'start' || action === 'restart'))
    await waitForStartup(context, [`${Math.ceil(waitMs / 1000)}s`]);
  context.answer({ service: 'systoled', action }, '');
}

export async function stop(context: Context): Promise<void> {
  const report = await context.client.status();
  const here = report.resources.filter((row) => row.nodes.includes(report.node)).map((row) => row.id);
  if (here.length > 0 && !context.options.isForced) await needTakeover(context, report);
  const { confirmDeparture, warnOfQuorumLoss } = await import('../../shell/procedure.ts');
  if (report.messages.length > 0) await (await import('../../shell/ticket-warnings.ts')).warnOfTickets(context);
  await warnOfLowerResilience(context, { stoppedNode: report.node });
  const reset = noWayOutWarning(report);
  if (reset !== undefined) context.remark(reset);
  if (context.options.isDryRun) {
    await warnOfQuorumLoss(context, report.node, 'stop');
    const resources = here.length === 0 ? '' : `move or stop ${here.join(', ')}, and `;
    const facts = { node: report.node, resources: here, isDryRun: true };
    return context.answer(facts, `would ${resources}stop the daemon on ${report.node}`);
  }
  const moved = here.length === 0 ? '' : `${here.join(', ')} will be moved or stopped. `;
  const prompt = {
    question: `${moved}Stop the daemon on ${report.node}?`,
    isAlwaysAsked: here.length > 0 || reset !== undefined,
  };
  if (!(await confirmDeparture(context, report.node, 'stop', prompt))) return;
  await context.client.shutDown();
  const { waitMs } = context.options;
  if (waitMs !== undefined) await untilGone(context, report.node, waitMs);
  context.answer(
    { node: report.node },
    `${report.node} ${waitMs === undefined ? 'is leaving the cluster' : 'has left the cluster'}`,
  );
}

/** @throws SystoleError `refused` if a standby of this node would be refused. Stopping the last node asks to stop its services. */
async function needTakeover(context: Context, { node, nodes, quorate }: StatusReport): Promise<void> {
  if (!quorate || !nodes.some(({ name, kind, state }) => name !== node && kind === 'member' && state === 'online'))
    return;
  const [{ planChange }, { withAttributeUpdate }] = await Promise.all([
    import('../../shell/unasked-stops.ts'),
    import('@systole/language/edits/operation'),
  ]);
  const cib = await context.client.cib();
  await planChange(context, cib, withAttributeUpdate(cib, { node, values: { standby: 'on' } }), false);
}

/** Waits until the daemon has exited. @throws SystoleError `timedOut`, listing the resources that are still running. */
export async function untilGone(context: Context, node: string, timeoutMs: number): Promise<void> {
  const what = `${node} to leave the cluster`;
  await until({ what, timeoutMs }, async () => (await statusIfRunning(context)) === undefined);
  const report = await statusIfRunning(context);
  if (report === undefined) return;
  const running = emptied([node]).unmet(report);
  const why = running.length === 0 ? '' : `: ${running.join('; ')}`;
  throw new SystoleError('timedOut', `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${what}${why}`);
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
