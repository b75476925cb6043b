/** `systole quorum`: shows votes and missing nodes, and overrides quorum. */
import type { StatusReport } from '@systole/api';
import { defined } from '@systole/kernel';
import { describeDeviceProblems } from '@systole/diagnostics/findings/quorum-device';
import type { Context } from '../../shell/context.ts';

export async function status(context: Context): Promise<void> {
  const [report, facts] = await Promise.all([context.client.status(), context.client.getQuorum()]);
  const missing = await missingNodes(context, report);
  const { device } = report.quorum;
  const lines = [
    `${report.quorate ? 'partition has quorum' : 'NO QUORUM'}: ${report.quorum.reason}`,
    device === undefined ? '' : describeDevice(device),
    missing.length === 0 ? 'all nodes are online' : `missing: ${missing.join(', ')}`,
  ];
  context.answer({ ...facts, ...defined({ device }) }, lines.filter((line) => line !== '').join('\n'));
}

/** Includes the nodes that are only in the configuration file, because a new cluster's CIB lists none until it has quorum. */
async function missingNodes(context: Context, { nodes }: StatusReport): Promise<readonly string[]> {
  const { members } = await context.client.getNetwork();
  const offline = nodes.filter(({ state }) => state !== 'online');
  return [...new Set([...offline, ...members.filter(({ isOnline }) => !isOnline)].map(({ name }) => name))];
}

function describeDevice(device: NonNullable<StatusReport['quorum']['device']>): string {
  const { kind, hasVoted, problems = [] } = device;
  if (problems.length > 0) return describeDeviceProblems(device).join('\n');
  if (kind === 'arbiter')
    return hasVoted ? 'the arbiter votes for this partition' : 'the arbiter is not voting for this partition';
  const name = kind === 'disk' ? 'the witness disk' : 'the HTTP witness';
  return hasVoted
    ? `${name} votes for this partition`
    : `${name} has not voted: its vote is requested only when it is needed`;
}

export async function proceed(context: Context): Promise<void> {
  const missing = await missingNodes(context, await context.client.status());
  if (missing.length > 0) {
    const risk = `Missing nodes: ${missing.join(', ')}. If any of them is running but unreachable, and fencing does not stop it, resources may run twice (split brain). If this is a network problem, fix that instead: see systole status.`;
    // Scripts run this command without --force, so they only get the warning.
    if (!context.terminal.isInteractive || context.options.isForced) context.remark(`warning: ${risk}`);
    else if (!(await context.confirm(`${risk}\nContinue without them?`))) return;
  }
  await context.client.proceedWithoutNodes();
  context.answer(
    { done: true },
    'no longer waiting for all nodes: nodes that do not join within dc-deadtime (20 s) will be considered lost and fenced',
  );
}

export async function force(context: Context): Promise<void> {
  const report = await context.client.status();
  const { quorum, cibVersion } = report;
  const absent = await missingNodes(context, report);
  const stake =
    quorum.loss ??
    `The latest configuration in this partition is ${cibVersion}; any later changes made by other nodes will be lost.`;
  const question = `${quorum.reason === quorum.loss ? '' : `${quorum.reason}. `}${stake}\nMissing nodes: ${absent.length === 0 ? 'none known' : absent.join(', ')}. If any of them is still running resources, those will run twice (split brain). Are they powered off, and will they stay off?`;
  if (!(await context.confirm(question))) return;
  await context.client.forceQuorum();
  context.answer({ absent }, 'quorum forced: this partition now manages resources without the missing nodes');
}
