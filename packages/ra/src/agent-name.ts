/** Parses and formats agent names, such as `ocf:heartbeat:IPaddr2`, `lsb:nginx` and `stonith:external/ipmi`. */
import { fail, ok, type Result } from '@systole/kernel';

export const agentClasses = ['ocf', 'lsb', 'systemd', 'service', 'stonith'] as const;
export type AgentClass = (typeof agentClasses)[number];

/**
 * Has the same shape as in the CIB model, where the class may be any string. `isAgentClass` recognizes the supported
 * ones.
 */
export interface AgentName {
  readonly class: string;
  readonly provider?: string;
  readonly type: string;
}

const isAgentClass = (text: string): text is AgentClass => (agentClasses as readonly string[]).includes(text);

/** The provider of the bundled agents. */
export const ourProvider = 'systole';

/** An absolute path to an init script, or a name that cannot escape from the agent directories. */
const safeType = /^(?:\/[^\0\n]+|[A-Za-z0-9_][A-Za-z0-9_.@:+\\-]*(?:\/[A-Za-z0-9_][A-Za-z0-9_.+-]*)?)$/;
const safeProvider = /^[A-Za-z0-9_][A-Za-z0-9_.+-]*$/;

/** Validates an agent name. The error is a message for the user. */
export function checkAgentName(name: AgentName): Result<AgentName, string> {
  const text = formatAgentName(name);
  if (!isAgentClass(name.class)) return fail(`"${text}": unknown agent class ${name.class}`);
  if (name.class === 'ocf' && (name.provider ?? '') === '') {
    return fail(`"${text}": an OCF agent needs a provider, such as ocf:heartbeat:${name.type}`);
  }
  if (name.provider !== undefined && name.provider !== '' && !safeProvider.test(name.provider)) {
    return fail(`"${text}": "${name.provider}" is not a valid provider`);
  }
  if (!safeType.test(name.type) || (name.type.startsWith('/') && name.class !== 'lsb') || name.type.includes('..')) {
    return fail(`"${text}": "${name.type}" is not a valid agent type`);
  }
  return ok(name);
}

export function formatAgentName(name: AgentName): string {
  return name.provider === undefined || name.provider === ''
    ? `${name.class}:${name.type}`
    : `${name.class}:${name.provider}:${name.type}`;
}

export const isSameAgent = (a: AgentName, b: AgentName): boolean => formatAgentName(a) === formatAgentName(b);
