/** Lets a health check query the resource's agent. The driver for systemd units is called in this process. */
import { dirname } from 'node:path';
import { type AgentCall, type ProgramResult, reasonLine, residentFor } from '../../src/resident.ts';

export async function queryAgent(
  call: AgentCall,
  argv: readonly string[],
  timeoutMs: number,
): Promise<Pick<ProgramResult, 'outcome' | 'stderr'>> {
  if (residentFor(argv, dirname(call.environment['HA_SBIN_DIR'] ?? '')) !== 'systemd-unit')
    return call.run(argv, { timeoutMs });
  const { agent } = await import('../../drivers/systemd/agent.ts');
  const endMs = performance.now() + timeoutMs;
  const lines: string[] = [];
  const answer = await agent({
    ...call,
    args: argv.slice(1),
    remainingMs: () => Math.max(0, endMs - performance.now()),
    log: (line) => lines.push(`${line}\n`),
  });
  return { outcome: { type: 'exited', code: answer.code }, stderr: lines.join('') + reasonLine(answer) };
}
