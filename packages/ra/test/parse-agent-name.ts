/** Lets tests write an agent name as one string. The product parses names in the configuration language. */
import { fail, type Result } from '@systole/kernel';
import { agentClasses, type AgentName, checkAgentName } from '../src/agent-name.ts';

/**
 * Parses `class:provider:type` or `class:type`. Only OCF agents have a provider; as in Pacemaker, a fence agent's is
 * ignored. The name of a systemd unit may contain colons.
 */
export function parseAgentName(text: string): Result<AgentName, string> {
  const [agentClass = '', ...rest] = text.trim().split(':');
  if (!agentClasses.some((known) => known === agentClass)) {
    return fail(`"${text}": the agent class must be one of ${agentClasses.join(', ')}`);
  }
  const provider = rest.length > 1 && agentClass !== 'systemd' ? rest[0] : undefined;
  const type = provider === undefined ? rest.join(':') : rest.slice(1).join(':');
  return checkAgentName({
    class: agentClass,
    ...(provider === undefined || agentClass !== 'ocf' ? {} : { provider }),
    type,
  });
}
