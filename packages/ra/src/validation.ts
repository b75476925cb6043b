/** Asks one of Systole's own agents whether it accepts a set of parameters, without a cluster and without starting anything. */
import type { AgentName } from './agent-name.ts';
import { type AgentCommand, agentCommand } from './command.ts';
import { exitCode } from './exit-code.ts';
import { type AgentPlaces, type FirstExisting, locateAgent } from './places.ts';
import { exitReason } from './result.ts';

export interface Validation {
  readonly agent: AgentName;
  readonly parameters: Readonly<Record<string, string>>;
}

/** `unknown`: the agent did not answer, or could not check the parameters on this machine. */
export type Verdict =
  | { readonly type: 'accepted' | 'unknown' }
  | { readonly type: 'rejected'; readonly reason: string };

/** The time for all validations of one change. Most take 10 ms, and those that start Node.js about 150 ms. */
export const validationTimeoutMs = 5000;

/** Undefined if the agent is not installed. At check level 0, an agent checks only the parameters and not the machine. */
export function validationCommand(
  { agent, parameters }: Validation,
  places: AgentPlaces,
  firstExisting: FirstExisting,
): AgentCommand | undefined {
  const located = locateAgent(agent, places, firstExisting);
  const operation = { operation: 'validate-all', intervalMs: 0, timeoutMs: validationTimeoutMs, meta: {} };
  const context = { agent, resource: agent.type, node: '', nodeId: '', ...operation };
  return located && agentCommand({ ...context, parameters: { ...parameters, OCF_CHECK_LEVEL: '0' } }, located, places);
}

export function verdictOf(code: number | undefined, stderr: string): Verdict {
  if (code !== exitCode.configured) return { type: code === exitCode.ok ? 'accepted' : 'unknown' };
  return { type: 'rejected', reason: exitReason(stderr) ?? 'invalid parameters' };
}
