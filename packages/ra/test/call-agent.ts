/** Calls a resident agent's function in the test's own process. */
import { invoke } from '../resident/call.ts';
import { startLocally } from '../resident/command-line.ts';
import type { AgentAnswer, AgentCall, ResidentAgent } from '../src/resident.ts';

interface TestCall extends Partial<Pick<AgentCall, 'args' | 'environment' | 'signal' | 'run'>> {
  readonly stdin?: string;
  readonly timeoutMs?: number;
}

export async function callAgent(
  agent: ResidentAgent,
  { args = [], environment = {}, signal = new AbortController().signal, stdin = '', timeoutMs = 20_000, run }: TestCall,
): Promise<AgentAnswer & { readonly log: readonly string[] }> {
  const log: string[] = [];
  const answer = await invoke((call) => agent(run === undefined ? call : Object.assign(call, { run })), {
    args,
    environment,
    signal,
    timeoutMs,
    input: () => stdin,
    log: (line) => log.push(line),
    start: startLocally(environment),
  });
  return { ...answer, log };
}
