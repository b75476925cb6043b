/** `systole cluster stop`. With `--wait`, the services move before the daemon stops, while the node can still take them back. */
import type { StatusReport } from '@systole/api';
import { clusterOption } from '@systole/cib';
import type { PlannedChange } from '@systole/diagnostics/outcome/verdict';
import { emptied, unspecific } from '@systole/diagnostics/outcome/wanted-state';
import { sh, SystoleError } from '@systole/kernel';
import { type AttributeUpdate, withAttributeUpdate } from '@systole/language/edits/operation';
import { awaitRuns, runsOn } from '@systole/procedures/job-runs';
import { noWayOutWarning } from '@systole/procedures/watchdog';
import type { Context } from '../../shell/context.ts';
import { killsDuring, needNoKills } from '../../shell/kills.ts';
import { confirmDeparture, execute, startRun, warnOfQuorumLoss } from '../../shell/procedure.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';
import { planChange } from '../../shell/unasked-stops.ts';
import { until } from '../../shell/until.ts';
import { waitForResult } from '../../shell/wait.ts';
import { statusIfRunning } from './cluster.ts';

export async function stop(context: Context): Promise<void> {
  const report = await context.client.status();
  const here = report.resources.filter((row) => row.nodes.includes(report.node)).map((row) => row.id);
  const mustMove = here.length > 0 && !context.options.isForced && hasPeers(report);
  if (mustMove) await planDrain(context, report.node);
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
  const { node } = report;
  // A run also ends with the last node, and may have begun during the prompt.
  if (report.jobs !== undefined)
    await execute(
      context,
      awaitRuns(startRun(context), (cib) => runsOn(cib, node)),
    );
  const { waitMs } = context.options;
  if (waitMs === undefined) {
    await context.client.shutDown();
    return context.answer({ node }, `${node} is leaving the cluster`);
  }
  const killed = await shutDownAndWait(context, report, waitMs, async () => {
    if (mustMove) await drain(context, node, waitMs);
    await context.client.shutDown();
  });
  needNoKills(killed, `${node} has left the cluster`);
  context.answer({ node }, `${node} has left the cluster`);
}

/** Stopping the last node asks to stop its services. */
const hasPeers = ({ node, nodes, quorate }: StatusReport): boolean =>
  quorate && nodes.some(({ name, kind, state }) => name !== node && kind === 'member' && state === 'online');

/** This standby ends when the node leaves. */
const standbyOf = (node: string): AttributeUpdate => ({ node, values: { standby: 'on' } });

/** @throws SystoleError `refused` if a standby of this node would be refused. */
async function planDrain(context: Context, node: string): Promise<PlannedChange> {
  const cib = await context.client.cib();
  return await planChange(context, cib, withAttributeUpdate(cib, standbyOf(node)), false);
}

/** @throws SystoleError if the daemon must keep running, as when a service has not started elsewhere and was moved back. */
async function drain(context: Context, node: string, waitMs: number): Promise<void> {
  const planned = await planDrain(context, node);
  // With `shutdown-lock`, the services are meant to wait for their node.
  if (planned.forecast.touched.length === 0 || clusterOption(planned.after.configuration, 'shutdown-lock')) return;
  await context.client.setAttributes(standbyOf(node));
  try {
    const change = { ...planned, command: 'cluster stop', isForced: false };
    await waitForResult(context, waitMs, { wanted: unspecific, change }).catch((error: unknown) => {
      // The services have moved, so the command continues, and reports the kill at its end.
      if (!(error instanceof SystoleError) || error.details['isOnlyKilled'] !== true) throw error;
    });
    // Another node may have left in the meantime.
    await warnOfQuorumLoss(context, node, 'stop');
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const { code, message, details } = error;
    const standby =
      details['isRolledBack'] === true ? '' : ` To end its standby, run: ${sh`systole node online ${node}`}`;
    const state = `The daemon on ${node} is still running. To stop it anyway, use --force.${standby}`;
    throw new SystoleError(code, `${message}\n${state}`, { details, cause: error });
  }
}

/**
 * Calls `begin`, and waits until the daemon has exited. Returns a description of each program that was killed meanwhile.
 *
 * @throws SystoleError `timedOut`, listing the resources that are still running.
 */
export async function shutDownAndWait(
  context: Context,
  before: StatusReport,
  timeoutMs: number,
  begin: () => Promise<unknown>,
): Promise<readonly string[]> {
  return await killsDuring(context, { cib: await context.client.cib(), status: before }, async () => {
    await begin();
    await untilGone(context, before.node, timeoutMs);
  });
}

async function untilGone(context: Context, node: string, timeoutMs: number): Promise<void> {
  const what = `${node} to leave the cluster`;
  await until({ what, timeoutMs }, async () => (await statusIfRunning(context)) === undefined);
  const report = await statusIfRunning(context);
  if (report === undefined) return;
  const running = emptied([node]).unmet(report);
  const why = running.length === 0 ? '' : `: ${running.join('; ')}`;
  throw new SystoleError('timedOut', `timed out after ${Math.round(timeoutMs / 1000)} s waiting for ${what}${why}`);
}
