/** `systole ra`: lists and describes the agents installed on this machine, and runs single actions manually. */
import { hostname } from 'node:os';
import { exitCodeWord, SystoleError } from '@systole/kernel';
import { agentCommand, type AgentDescription, type AgentName, formatAgentName } from '@systole/ra';
import { run } from '@systole/ra/installed';
import { Draft } from '@systole/language/draft/draft';
import { table } from '../../render/table.ts';
import { pairArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { readValues } from '@systole/language/model/values';
import {
  agentNamed,
  agentPlaces as places,
  describeFound,
  findAgent,
  installedAgents,
  locateInstalled,
  noAgent,
} from '../../host/installed-agents.ts';

/** Timeout for a manually run action. */
const ACTION_MS = 120_000;

// --- listing and describing ------------------------------------------------------------------------------------

export function classes(context: Context): void {
  const agents = installedAgents();
  const rows = ['ocf', 'lsb', 'systemd', 'service', 'stonith'].map((name) => {
    const own = agents.filter((agent) => agent.class === name);
    const providers = [...new Set(own.flatMap((agent) => agent.provider ?? []))];
    return { class: name, agents: own.length, providers };
  });
  context.answer(
    rows,
    table(
      rows.map((row) => [
        row.class,
        row.class === 'service' ? 'lsb or systemd, whichever is installed' : `${row.agents} agents`,
        row.providers.join(', '),
      ]),
    ),
  );
}

export function list(context: Context, args: readonly string[]): void {
  const [wanted, provider] = args;
  const names = installedAgents()
    .filter(
      (agent) =>
        (wanted === undefined || agent.class === wanted) && (provider === undefined || agent.provider === provider),
    )
    .map(formatAgentName);
  context.answer(names, names.join('\n'));
}

export function providers(context: Context, args: readonly string[]): void {
  const [type = ''] = args;
  const found = installedAgents().flatMap((agent) =>
    agent.class === 'ocf' && agent.type === type ? (agent.provider ?? []) : [],
  );
  if (found.length === 0) throw noAgent(type);
  context.answer(found, found.join('\n'));
}

export function info(context: Context, args: readonly string[]): void {
  const found = findAgent(args[0] ?? '');
  const description = describeFound(found);
  context.answer(description, () => infoText(found.agent, description));
}

function infoText(agent: AgentName, description: AgentDescription): string {
  const parameters = description.parameters
    .filter(({ isDeprecated }) => !isDeprecated)
    .toSorted((a, b) => Number(b.isRequired) - Number(a.isRequired));
  const lines = parameters.map((parameter) => {
    const kind = [
      parameter.isRequired ? 'required' : '',
      parameter.uniqueGroup === undefined ? '' : 'unique',
      parameter.type,
    ]
      .filter((word) => word !== '')
      .join(', ');
    const fallback =
      parameter.default === undefined || parameter.default === '' ? '' : `, default ${parameter.default}`;
    return `  ${parameter.name}${parameter.isRequired ? '*' : ''} (${kind}${fallback})\n      ${clean(parameter.shortDescription || parameter.longDescription)}`;
  });
  const actions = description.actions.map(({ name, timeoutMs, intervalMs, role }) => [
    name,
    timeoutMs === undefined ? '' : `timeout ${timeoutMs / 1000}s`,
    intervalMs === undefined || intervalMs === 0 ? '' : `interval ${intervalMs / 1000}s`,
    role ?? '',
  ]);
  return `${formatAgentName(agent)}: ${clean(description.shortDescription)}\n\n${description.longDescription.trim()}\n\n${lines.length === 0 ? 'This agent has no parameters.' : `Parameters (* required):\n${lines.join('\n')}`}\n\nActions (recommended timeouts and intervals):\n${table(actions, '  ')}`;
}

const clean = (text: string): string => text.replace(/\s+/g, ' ').trim();

// --- running actions manually ----------------------------------------------------------------------------------

function runAction(
  agent: AgentName,
  operation: string,
  resource: string,
  parameters: Readonly<Record<string, string>>,
): ReturnType<typeof run> {
  const all = places();
  const located = locateInstalled(agent);
  if (located === undefined) throw noAgent(formatAgentName(agent));
  const node = hostname();
  return run(
    agentCommand(
      { agent, resource, operation, intervalMs: 0, timeoutMs: ACTION_MS, parameters, meta: {}, node, nodeId: node },
      located,
      all,
    ),
    ACTION_MS,
  );
}

export function validate(context: Context, args: readonly string[]): number {
  const [name = '', ...pairs] = args;
  const parameters = Object.fromEntries(pairs.map(pairArgument));
  const result = runAction(agentNamed(name), 'validate-all', 'validate', parameters);
  return printResult(context, 'validate-all', result);
}

function printResult(context: Context, action: string, { code, stdout, stderr }: ReturnType<typeof run>): number {
  const output = [stdout, stderr]
    .map((text) => text.trim())
    .filter((text) => text !== '')
    .join('\n');
  context.answer(
    { action, exitCode: code, stdout, stderr },
    `${output}${output === '' ? '' : '\n'}${action}: exit code ${code}${code === 0 ? '' : ` (${exitCodeWord(code, 'unknown')})`}`,
  );
  return code === 0 ? 0 : 1;
}

async function primitiveOf(
  context: Context,
  id: string,
): Promise<{
  readonly agent: AgentName;
  readonly parameters: Readonly<Record<string, string>>;
  readonly isManaged: boolean;
}> {
  const cib = await context.client.cib();
  const draft = new Draft(cib.configuration);
  const item = draft.need(id);
  if (item.kind !== 'primitive')
    throw new SystoleError('refused', `${id} is a ${item.kind}; only primitives have agents`);
  const template = item.value.template === undefined ? undefined : draft.find(item.value.template);
  const agent = item.value.agent ?? (template?.kind === 'template' ? template.value.agent : undefined);
  if (agent === undefined) throw new SystoleError('notFound', `${id} has no agent`);
  const own = Object.fromEntries(readValues(item, 'parameters'));
  const inherited = template === undefined ? {} : Object.fromEntries(readValues(template, 'parameters'));
  const report = await context.client.status();
  const row = report.resources.find((each) => each.id === id);
  return { agent, parameters: { ...inherited, ...own }, isManaged: row?.managed ?? true };
}

export async function validateResource(context: Context, args: readonly string[]): Promise<number> {
  const { agent, parameters } = await primitiveOf(context, args[0] ?? '');
  return printResult(context, 'validate-all', runAction(agent, 'validate-all', args[0] ?? '', parameters));
}

/**
 * Runs an agent action manually. Actions that change state require an unmanaged resource, or the cluster would undo
 * them.
 */
export async function action(context: Context, args: readonly string[]): Promise<number> {
  const [id = '', operation = ''] = args;
  const { agent, parameters, isManaged } = await primitiveOf(context, id);
  const isHarmless = operation === 'monitor' || operation === 'validate-all';
  if (isManaged && !isHarmless && !context.options.isForced) {
    throw new SystoleError(
      'refused',
      `${id} is managed by the cluster, which would undo this action; first run: systole resource unmanage ${id}`,
    );
  }
  return printResult(context, operation, runAction(agent, operation, id, parameters));
}
