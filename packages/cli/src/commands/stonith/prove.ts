/** `systole stonith prove`: runs the procedure, and reports whether the node has returned with a new boot. */
import type { FencingProof } from '@systole/api';
import { formatDiagnostic, isOnlyByWatchdog, returnedEarly, sh, SystoleError } from '@systole/kernel';
import { planProof, prove } from '@systole/procedures/prove';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { bootTimeoutMs, execute, startRun } from '../../shell/procedure.ts';
import { needNoKills } from '../../shell/kills.ts';
import { until } from '../../shell/until.ts';

/** How long after the node has rejoined its verdict may still arrive. */
const verdictMs = 10_000;

export async function proveFencing(context: Context, [target = '']: readonly string[]): Promise<number> {
  const { client } = context;
  const run = startRun(context, bootTimeoutMs);
  await execute(context, planProof(run, target));
  if (target === (await client.status()).node)
    context.remark(`this session ends when ${target} is fenced; afterwards, see the result with: systole resilience`);
  const question =
    `Move all resources off ${target}, then reboot it by fencing? ` +
    'If its fence device controls another machine, that machine is reset instead.';
  if (!(await context.confirm(question))) return exitStatus.failed;
  const latestProof = async (): Promise<FencingProof | undefined> =>
    (await client.getResilience({ wait: false })).fencing?.nodes.find(({ node }) => node === target);
  const before = await latestProof();
  await execute(context, prove(run, target), async () => {
    try {
      await client.fence({ target, action: 'reboot' });
      context.remark(`${target} was fenced; if it stays off, run: ${sh`systole node power on ${target}`}`);
    } catch (error) {
      if (!(error instanceof SystoleError && error.details['reasonCode'] === 'returned-early')) throw error;
      context.remark(`${target} ${returnedEarly}`);
    }
  });
  const proof = await until({ what: 'the result', timeoutMs: verdictMs }, async () => {
    const latest = await latestProof();
    return latest?.provenAt !== undefined && latest.provenAt !== before?.provenAt && latest;
  });
  if (proof === undefined)
    throw new SystoleError(
      'failed',
      `${target} has rejoined, but its fencing is not proven; see: systole status, and systole stonith history`,
    );
  // A later device or level may have succeeded after the first one had switched another machine.
  const { troubles: findings = [] } = await context.client.status();
  const distrusted = findings.filter(({ code, about }) => code === 'fencing.distrusted' && about.node === target);
  for (const finding of distrusted) context.remark(formatDiagnostic(finding));
  const { devices = [] } = proof;
  const evidence = isOnlyByWatchdog(devices) ? 'its watchdog reset it' : `${devices.join(', ')} rebooted it`;
  const text = `fencing of ${target} is proven: ${evidence}`;
  needNoKills(run.killed, text);
  context.answer(proof, text);
  return distrusted.length === 0 ? exitStatus.done : exitStatus.failed;
}
