/**
 * Parameters measured against what the agent says it takes. One that it cannot do without and does not get makes it fail
 * everywhere, in its stop as well, and a failed stop ends in fencing; one that it does not know is mostly misspelt. What only one
 * resource may have, such as an address, would run twice.
 */
import type { AgentName, Configuration } from '@systole/cib';
import { type AgentDescription, formatAgentName, type ParameterDescription } from '@systole/ra';
import { fromConfiguration, templatesOf } from '../language/items.ts';
import { didYouMean } from '../language/suggest.ts';
import { type Finding, isNo, isYes } from './finding.ts';

/** Taken by the functions that all of resource-agents share, so no agent names them. */
const common: ReadonlySet<string> = new Set(['OCF_CHECK_LEVEL', 'ignore_deprecation', 'trace_file', 'trace_ra']);

/** `describe`: what the agent says of itself; undefined where it is not on this machine. Fence devices have rules of their own. */
export function lintParameters(
  configuration: Configuration,
  describe: (agent: AgentName) => AgentDescription | undefined,
): readonly Finding[] {
  const items = fromConfiguration(configuration);
  const templates = templatesOf(items);
  const described = items.flatMap((item): readonly Described[] => {
    if (item.kind !== 'primitive') return [];
    const template = templates.get(item.value.template ?? '');
    const agent = item.value.agent ?? template?.agent;
    const description = agent?.class === 'ocf' ? describe(agent) : undefined;
    if (agent === undefined || description === undefined) return [];
    const sets = [...item.value.parameters, ...(template?.parameters ?? [])];
    // What stands elsewhere may be anything.
    if (sets.some((set) => set.idRef !== undefined || set.pairs.some(({ idRef }) => idRef !== undefined))) return [];
    const given = new Map<string, string>();
    for (const { name = '', value = '' } of sets.flatMap(({ pairs }) => pairs))
      if (!given.has(name)) given.set(name, value);
    const hasRules = sets.some(({ rule }) => rule !== undefined);
    return [{ id: item.id, agent: formatAgentName(agent), description, given, hasRules }];
  });
  return [...described.flatMap(findings), ...twins(described)];
}

interface Described {
  readonly id: string;
  readonly agent: string;
  readonly description: AgentDescription;
  readonly given: ReadonlyMap<string, string>;
  /** Which values it has depends on time or node. */
  readonly hasRules: boolean;
}

/** Resources of one agent that share what only one may have. */
function twins(described: readonly Described[]): readonly Finding[] {
  const owners = new Map<string, string>();
  return described.flatMap(({ id, agent, description, given, hasRules }): readonly Finding[] => {
    const groups = Map.groupBy(description.parameters, ({ uniqueGroup }) => uniqueGroup);
    return [...groups].flatMap(([group, parameters]): readonly Finding[] => {
      const values = parameters.map(({ name }) => `${name}=${given.get(name) ?? ''}`).join(' ');
      const isGiven = parameters.every(({ name }) => (given.get(name) ?? '') !== '');
      if (group === undefined || hasRules || !isGiven) return [];
      const owner = owners.get(`${agent} ${values}`);
      owners.set(`${agent} ${values}`, owner ?? id);
      if (owner === undefined) return [];
      const text = `${owner} and ${id} both have ${values}, which only one ${agent} may have: it would run twice`;
      const advice = `systole resource param ${id} set ${parameters[0]?.name ?? ''} VALUE; or delete one of them`;
      return [{ level: 'warning', id, text, advice }];
    });
  });
}

/** Undefined where the value fits. Agents take more than they declare, such as a unit after a number. */
function expectedInstead(
  value: string,
  { type, options, default: fallback }: ParameterDescription,
): string | undefined {
  if (value === '' || value === fallback || value.startsWith('lrm://')) return undefined;
  if (type === 'integer') return /^[-+]?\d/.test(value) ? undefined : 'a number';
  if (type === 'boolean') return isYes(value) || isNo(value) ? undefined : 'true or false';
  return options.length === 0 || options.includes(value) ? undefined : `one of ${options.join(', ')}`;
}

function findings({ id, agent, description: { parameters }, given }: Described): readonly Finding[] {
  const known = parameters.map(({ name }) => name);
  const missing = parameters.filter(
    ({ name, isRequired, default: fallback = '' }) => isRequired && fallback === '' && !given.has(name),
  );
  const unknown = [...given.keys()].filter((name) => !known.includes(name) && !common.has(name));
  return [
    ...missing.map(({ name }): Finding => {
      const text = `${id}: ${agent} cannot do without ${name}`;
      return { level: 'error', id, parameter: name, text, advice: `systole resource param ${id} set ${name} VALUE` };
    }),
    ...parameters.flatMap((parameter): readonly Finding[] => {
      const { name } = parameter;
      const value = given.get(name) ?? '';
      const expected = expectedInstead(value, parameter);
      if (expected === undefined) return [];
      const text = `${id}: ${name} is "${value}", and ${agent} expects ${expected}`;
      return [{ level: 'warning', id, parameter: name, text, advice: `systole ra info ${agent}` }];
    }),
    ...unknown.map((name): Finding => {
      const text = `${id}: ${agent} has no parameter ${name}${didYouMean(name, known)}`;
      return { level: 'warning', id, text, advice: `systole ra info ${agent}` };
    }),
  ];
}
