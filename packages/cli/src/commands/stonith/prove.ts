/** `systole stonith prove`: moves a node's resources away, fences it, and waits until it returns with a new boot. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { FencingProof, StatusReport } from '@systole/api';
import { sh, SystoleError } from '@systole/kernel';
import { noNode } from '@systole/language/edits/operation';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { interruptible } from '../../shell/interrupt.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import { emptied } from '../../shell/wanted-state.ts';

/** The default limit for moving the resources, and again for the boot, which can take minutes. */
const waitMs = 900_000;
const pollMs = 500;
/** How long after the node has rejoined its verdict may still arrive. */
const verdictMs = 10_000;

export async function proveFencing(context: Context, args: readonly string[]): Promise<number> {
  const [target = ''] = args;
  const report = await context.client.status();
  const before = await checkPreconditions(context, report, target);
  const question =
    `Move all resources off ${target}, then reboot it by fencing? ` +
    'If its fence device controls another machine, that machine is reset instead.';
  if (!(await context.confirm(question))) return exitStatus.failed;
  await drainAndFence(context, report, target);
  context.remark(`${target} was fenced; if it stays off, run: ${sh`systole node power on ${target}`}`);
  const proof = await awaitProof(context, target, before);
  if (proof === undefined)
    throw new SystoleError(
      'failed',
      `${target} has rejoined, but its fencing is not proven; see: systole status, and systole stonith history`,
    );
  // A later device or level may have succeeded after the first one had switched another machine.
  const { troubles: findings = [] } = await context.client.status();
  const distrusted = findings.filter(({ code, about }) => code === 'fencing.distrusted' && about.node === target);
  for (const { text, advice } of distrusted) context.remark(`error: ${text}\n  → ${advice}`);
  context.answer(proof, `fencing of ${target} is proven: ${proof.devices?.join(', ')} rebooted it`);
  return distrusted.length === 0 ? exitStatus.done : exitStatus.failed;
}

/** Returns the time of the previous proof. @throws SystoleError if the test could cause an outage. */
async function checkPreconditions(context: Context, report: StatusReport, target: string): Promise<number | undefined> {
  const refusal = (reason: string): SystoleError =>
    new SystoleError('refused', `cannot test the fencing of ${target}: ${reason}`);
  const names = report.nodes.map(({ name }) => name);
  const node = report.nodes.find(({ name }) => name === target);
  if (node === undefined) throw noNode(target, names);
  if (node.kind !== 'member')
    throw refusal(`it is not a cluster member; use: ${sh`systole cluster crash_test fence-node ${target}`}`);
  const absent = report.nodes.find(({ kind, state }) => kind === 'member' && state !== 'online');
  if (absent !== undefined) throw refusal(`${absent.name} is not online`);
  if (node.maintenance === true || report.modes?.includes('maintenance') === true)
    throw refusal('its resources cannot be moved during maintenance');
  if (report.procedure !== undefined) throw refusal(`"${report.procedure.command}" is in progress`);
  const { state, summary, losses, fencing } = await context.client.resilience({ wait: true });
  if (state === 'unknown') throw refusal(summary.replace(/^R/, 'r'));
  if (fencing === undefined) throw refusal('fencing is disabled, or there is no other member');
  const [problem] = losses.find(({ kind, name }) => kind === 'node' && name === target)?.problems ?? [];
  if (problem !== undefined) throw refusal(`${problem.text}; ${problem.fix}`);
  if (target === report.node)
    context.remark(`this session ends when ${target} is fenced; afterwards, see the result with: systole resilience`);
  return fencing.nodes.find((one) => one.node === target)?.provenAt;
}

/** The standby is transient, so it ends with the reboot even if this command does not survive. */
async function drainAndFence(context: Context, report: StatusReport, target: string): Promise<void> {
  const wasStandby = report.nodes.some(({ name, standby }) => name === target && standby === true);
  const setStandby = async (standby: string | null): Promise<void> => {
    if (!wasStandby) await context.client.setAttributes({ node: target, values: { standby } });
  };
  await setStandby('on');
  try {
    await waitUntilIdle(context, context.options.waitMs ?? waitMs, emptied([target]));
    await context.client.fence({ target, action: 'reboot' });
  } catch (error) {
    await setStandby(null);
    throw error;
  }
}

/** Undefined if the node returns without a proof. @throws SystoleError if it does not return in time. */
async function awaitProof(context: Context, target: string, before?: number): Promise<FencingProof | undefined> {
  const later = 'see the result later with: systole resilience';
  const deadline = performance.now() + (context.options.waitMs ?? waitMs);
  let rejoinedAt: number | undefined;
  try {
    while (rejoinedAt === undefined || performance.now() < rejoinedAt + verdictMs) {
      if (performance.now() > deadline) throw new SystoleError('timedOut', `${target} has not rejoined; ${later}`);
      context.terminal.progress(`waiting for ${target} to boot`);
      await interruptible(sleep(pollMs), `stopped waiting for ${target}; ${later}`);
      const [{ fencing }, { nodes }] = await Promise.all([
        context.client.resilience({ wait: false }),
        context.client.status(),
      ]);
      const proof = fencing?.nodes.find(({ node }) => node === target);
      if (proof?.provenAt !== undefined && proof.provenAt !== before) return proof;
      const isOnline = nodes.some(({ name, state }) => name === target && state === 'online');
      rejoinedAt = isOnline ? (rejoinedAt ?? performance.now()) : undefined;
    }
    return undefined;
  } finally {
    context.terminal.progress();
  }
}
