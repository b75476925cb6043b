/**
 * Finds timeouts that are shorter than the agent recommends. A start that times out counts as a failure, and a stop
 * that times out leads to fencing. These are only warnings, because the operator has chosen them. An operation
 * without a timeout gets the recommended one.
 */
import {
  type AgentName,
  type Configuration,
  type Operation,
  operationAttributes,
  optionValue,
  type Primitive,
  type Template,
  unconditionalValues,
} from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import { fromConfiguration, templatesOf } from '@systole/language/model/items';
import { type AgentDescription, formatAgentName } from '@systole/ra';
import type { Finding } from './finding.ts';
import { warning } from './violation.ts';

/** Operations that run even if they are not configured. */
const always = ['start', 'stop'];

/** @param describe Returns an agent's metadata, or undefined if it is not installed on this machine. */
export function lintTimeouts(
  configuration: Configuration,
  describe: (agent: AgentName) => AgentDescription | undefined,
): readonly Finding[] {
  const items = fromConfiguration(configuration);
  const templates = templatesOf(items);
  const primitives = items.flatMap((item): readonly (Primitive | Template)[] =>
    item.kind === 'primitive' || item.kind === 'template' ? [item.value] : [],
  );
  const fallback = pairOf(configuration.operationDefaults, 'timeout');
  return primitives.flatMap((primitive) => {
    const template = primitive.kind === 'primitive' ? templates.get(primitive.template ?? '') : undefined;
    const agent = primitive.agent ?? template?.agent;
    const description = agent && describe(agent);
    return description === undefined ? [] : findings(primitive, agent as AgentName, description, fallback);
  });
}

function findings(
  primitive: Primitive | Template,
  agent: AgentName,
  description: AgentDescription,
  fallback: string | undefined,
): readonly Finding[] {
  const { list, idRef } = primitive.operations;
  const isWhole = idRef === undefined && primitive.agent !== undefined;
  const missing = always.filter((name) => isWhole && !list.some((operation) => operation.name === name));
  const wanted: readonly Pick<Operation, 'name' | 'timeout' | 'role'>[] = [
    ...list.filter((operation) => operation.enabled !== false && operation.idRef === undefined),
    ...missing.map((name) => ({ name })),
  ];
  return wanted.flatMap((operation): readonly Finding[] => {
    const { name, role } = operation;
    const written =
      operation.timeout ?? ('meta' in operation ? pairOf(operation.meta as Operation['meta'], 'timeout') : undefined);
    if ((written ?? fallback) === undefined) return [];
    const timeout = optionValue(operationAttributes.timeout, written ?? fallback);
    const advised = adviceFor(description, name, role);
    if (advised === undefined || timeout >= advised) return [];
    const now = written === undefined ? `${fallback} (from op_defaults)` : written;
    return [
      warning(
        ['operation.belowRecommended', primitive.id, name, role ?? '', timeout],
        `${primitive.id}: the ${name}${role === undefined ? '' : ` (${role})`} timeout is ${now}, but ${formatAgentName(agent)} recommends ${formatDuration(advised)}`,
        `set timeout=${formatDuration(advised)} or more for its ${name} operation`,
      ),
    ];
  });
}

const pairOf = (sets: Configuration['operationDefaults'], name: string): string | undefined =>
  unconditionalValues(sets).get(name);

/** Returns the recommended timeout for the role, or else the shortest one for the action. */
function adviceFor(description: AgentDescription, name: string, role: string | undefined): number | undefined {
  const same = description.actions.filter((action) => action.name === name && action.timeoutMs !== undefined);
  const own = same.filter((action) => role !== undefined && action.role === role);
  const times = (own.length > 0 ? own : same).map(({ timeoutMs = 0 }) => timeoutMs);
  return times.length === 0 ? undefined : Math.min(...times);
}

/**
 * Sets each operation's timeout to the agent's recommendation. Adds the operations that run without being configured:
 * start, stop and those of `implied`. Operations that are inherited or shared are not added.
 */
export function withRecommendedTimeouts(
  { agent, operations }: Primitive | Template,
  description: AgentDescription,
  implied: readonly string[],
): readonly Operation[] {
  const { list, idRef } = operations;
  const isWhole = idRef === undefined && agent !== undefined && list.every((one) => one.idRef === undefined);
  const added = [...always, ...implied]
    .filter((name) => isWhole && !list.some((operation) => operation.name === name))
    .filter((name) => adviceFor(description, name, undefined) !== undefined)
    .map((name): Operation => ({ name, interval: '0', parameters: [], meta: [] }));
  return [...list, ...added].map((operation) => {
    const { name, role } = operation;
    const own = description.actions.find((action) => action.name === name && action.role === role);
    const advised = (own ?? description.actions.find((action) => action.name === name))?.timeoutMs;
    return advised === undefined ? operation : { ...operation, timeout: `${advised / 1000}s` };
  });
}
