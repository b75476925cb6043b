/** The command that ends a resource immediately. A lease's guard runs it without the daemon, and beside any other operation. */
import { type AgentCommand, agentCommand, locateAgent } from '@systole/ra';
import type { StartedWith } from './contract.ts';
import type { LrmContext } from './lrm-context.ts';

/** Limits how long an agent retries. The guard does not wait for it. */
const timeoutMs = 5000;

const commands = new WeakMap<StartedWith, AgentCommand | undefined>();

/** Undefined if the agent is no longer installed. */
export function killCommand(started: StartedWith, options: LrmContext['options']): AgentCommand | undefined {
  if (commands.has(started)) return commands.get(started);
  const { node, nodeId, places, firstExisting } = options;
  const { agent, resource, meta } = started.request;
  const parameters = { ...started.request.parameters, ...started.secrets };
  const context = { agent, resource, operation: 'kill', intervalMs: 0, timeoutMs, parameters, meta, node, nodeId };
  const located = locateAgent(agent, places, firstExisting);
  const command = located && agentCommand(context, located, places);
  commands.set(started, command);
  return command;
}
