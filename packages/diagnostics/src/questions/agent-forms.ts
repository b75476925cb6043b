/** Data for the console's resource forms: an agent's parameters and a resource's current values. */
import type { Validate } from '@systole/admission/lint/own-agents';
import type { AgentForm, PrimitiveValues } from '@systole/api';
import { isSecretName, maskValue } from '@systole/cib';
import { formatDuration, type Result, SystoleError } from '@systole/kernel';
import type { Item } from '@systole/language/model/items';
import { readValues } from '@systole/language/model/values';
import { type AgentDescription, formatAgentName } from '@systole/ra';

/** The agents installed on the local node. */
export interface AgentCatalog {
  readonly names: () => readonly string[];
  readonly describe: (name: string) => Result<AgentDescription, string>;
  /** Returns a validator for one change. */
  readonly validator?: () => Validate;
}

/** The operations and timing proposed for a new resource. The agent's recommendations take precedence. */
const usualOperations = ['start', 'stop', 'monitor'];
const usualMs = 20_000;

/** @throws SystoleError if the agent is not installed or has no valid metadata. */
export function agentForm(agents: AgentCatalog, agent: string): AgentForm {
  const described = agents.describe(agent);
  if (!described.ok) throw new SystoleError('notFound', described.error);
  const { shortDescription, parameters, actions } = described.value;
  return {
    summary: shortDescription,
    parameters: parameters
      .filter(({ isDeprecated }) => !isDeprecated)
      .map(({ name, type, options, isRequired, default: fallback = '', ...words }) => ({
        name,
        description: words.longDescription === '' ? words.shortDescription : words.longDescription,
        options: type === 'boolean' ? ['true', 'false'] : options,
        default: fallback,
        isRequired: isRequired && fallback === '',
        isSecret: isSecretName(name),
      })),
    operations: usualOperations.map((name) => {
      const { intervalMs = usualMs, timeoutMs = usualMs } = actions.find((action) => action.name === name) ?? {};
      return {
        name,
        interval: name === 'monitor' ? formatDuration(intervalMs) : '0',
        timeout: formatDuration(timeoutMs),
      };
    }),
  };
}

/**
 * Returns undefined if a form cannot represent the resource, because its values come from a template, rule or id-ref.
 */
export function primitiveValues(item: Item): PrimitiveValues | undefined {
  if (item.kind !== 'primitive' || item.value.agent === undefined) return undefined;
  const { agent, parameters, operations } = item.value;
  const isPlain = parameters.every(
    ({ rule, idRef, pairs }) =>
      rule === undefined && idRef === undefined && pairs.every((pair) => pair.idRef === undefined),
  );
  if (!isPlain) return undefined;
  return {
    agent: formatAgentName(agent),
    parameters: [...readValues(item, 'parameters')].map(([name, value]) => [name, maskValue(name, value)]),
    operations: operations.list.map(({ name, interval = '0', timeout = '' }) => ({ name, interval, timeout })),
  };
}
