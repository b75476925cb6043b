/** The commands of `crm_resource` that use the agents of the caller's machine: lists, metadata, `--validate` and `--force-*`. */
import type { AgentName } from '@systole/cib';
import { defined } from '@systole/kernel';
import { operationTimeoutMs, topOf } from '@systole/pe';
import { type CommandOutput, exitCodes, failure } from '../call/command-context.ts';
import type { ManualOperation } from '../call/local-agents.ts';
import { element, listed, textElement } from '../call/result-xml.ts';
import { agentOf } from '../monitor/facts.ts';
import { exitLabel, statusLabel } from '../monitor/labels.ts';
import { activeNodesOf, assignmentsIn, commandOptions, type ResourceCall, timeoutOf } from './call.ts';
import { effectiveValues } from './values.ts';

/** The helper script recognizes these commands only by their full names. */
const notLocal = failure(
  exitCodes.unsupported,
  'the daemon does not run agents for this command; spell the option out in full',
);

function query({ args, command, context }: ResourceCall): CommandOutput {
  return context.agents?.query(commandOptions[command][1], args.value(command)) ?? notLocal;
}

export function listAgents(call: ResourceCall): CommandOutput {
  const output = query(call);
  const spec = call.args.value(call.command);
  if (output.code !== exitCodes.ok)
    return { ...output, errors: [...output.errors, `nothing is installed for ${spec ?? 'this list'}`] };
  const [standard, provider] = spec?.split(':') ?? [];
  const [list, item, attributes] =
    call.command === 'agents'
      ? ['agents', 'agent', { standard, provider }]
      : call.command === 'standards'
        ? ['standards', 'standard', {}]
        : ['providers', 'provider', { for: spec, standard: spec === undefined ? 'ocf' : undefined }];
  return {
    ...output,
    xml: [
      element(
        list,
        attributes,
        output.out.map((name) => textElement(item, name)),
      ),
    ],
  };
}

export function showMetadata(call: ResourceCall): CommandOutput {
  const output = query(call);
  return output.code === exitCodes.ok
    ? { ...output, xml: [textElement('metadata', `${output.out.join('\n')}\n`)] }
    : output;
}

const operations: Readonly<Record<string, string>> = {
  validate: 'validate-all',
  forceCheck: 'monitor',
  forceStart: 'start',
  forceStop: 'stop',
  forcePromote: 'promote',
  forceDemote: 'demote',
};

/** The timeout for an agent that is not configured as a resource. */
const defaultTimeoutMs = 20_000;

type Subject = Pick<ManualOperation, 'agent' | 'parameters' | 'meta' | 'timeoutMs'> & { readonly resource?: string };

/** Runs one action of an agent in the caller's process. The cluster is not informed; its next monitor sees the result. */
export function runAgent(call: ResourceCall): CommandOutput {
  const { args, command, context } = call;
  const operation = operations[command] ?? '';
  const overrides = assignmentsIn(args.operands());
  if ('code' in overrides) return overrides;
  const timeoutMs = timeoutOf(call);
  if (typeof timeoutMs === 'object') return timeoutMs;
  const level = args.value(command);
  if (level !== undefined && !/^\d+$/.test(level))
    return failure(exitCodes.usage, `the check level must be a number, not "${level}"`);
  const subject = call.resource === undefined ? fromOptions(call) : fromConfiguration(call, call.resource, operation);
  if ('code' in subject) return subject;
  if (context.agents === undefined) return notLocal;
  const verbosity = args.inOrder(['verbose']).length;
  const { agent, resource } = subject;
  const result = context.agents.run({
    ...subject,
    resource: resource ?? 'test',
    operation,
    parameters: { ...subject.parameters, ...Object.fromEntries(overrides), ...defined({ OCF_CHECK_LEVEL: level }) },
    timeoutMs: timeoutMs ?? subject.timeoutMs,
    node: context.self,
    environment: {
      OCF_OUTPUT_FORMAT: call.format === 'xml' ? 'xml' : 'text',
      HA_debug: verbosity > 0 ? '1' : '0',
      ...(verbosity > 1 ? { OCF_TRACE_RA: '1', OCF_TRACE_FILE: '/dev/stderr' } : {}),
    },
  });
  if (result === undefined)
    return failure(
      resource === undefined ? exitCodes.usage : exitCodes.notInstalled,
      `the agent ${agentOf({ agent })} is not installed on this node`,
    );

  const { exitCode, status, exitReason, stdout, stderr } = result;
  const action = commandOptions[command][1].slice('--'.length);
  const outcome =
    status === 0 ? `returned ${exitCode} (${exitLabel(exitCode)}` : `could not be executed (${statusLabel(status)}`;
  const summary = `Operation ${action}${resource === undefined ? '' : ` for ${resource}`} (${agentOf({ agent })}) ${outcome}${exitReason === undefined ? '' : `: ${exitReason}`})`;
  const streams = Object.entries({ stdout, stderr }).filter(([, text]) => text !== '');
  const outputs = streams.map(([source, text]) => textElement('output', text, { source }));
  const overriding = [...overrides].map(
    ([name, value]) =>
      `Using ${name}=${value}${resource === undefined ? '' : ` for ${resource}`} instead of the configured value`,
  );
  const children = [
    element(
      'overrides',
      {},
      [...overrides].map(([name, value]) => element('override', { name, value, rsc: resource })),
    ),
    element('agent-status', {
      code: String(exitCode),
      message: exitLabel(exitCode),
      execution_code: String(status),
      execution_message: statusLabel(status),
      reason: exitReason,
    }),
    ...listed('command', outputs, { code: String(exitCode) }),
  ];
  return {
    code: exitCode,
    out: [...overriding, summary, ...streams.map(([, text]) => text.trimEnd())],
    errors: [],
    xml: [
      element(
        'resource-agent-action',
        { action, class: agent.class, type: agent.type, rsc: resource, provider: agent.provider },
        children,
      ),
    ],
  };
}

function fromOptions({ args }: ResourceCall): Subject | CommandOutput {
  const [standard, provider, type] = [args.value('class'), args.value('provider'), args.value('agent')];
  if (standard === undefined || type === undefined)
    return failure(exitCodes.usage, 'specify --resource, or --class and --agent');
  const parameters = assignmentsIn(args.values('parameter'));
  if ('code' in parameters) return parameters;
  const agent: AgentName = { class: standard, type, ...defined({ provider }) };
  return { agent, parameters: Object.fromEntries(parameters), meta: {}, timeoutMs: defaultTimeoutMs };
}

function fromConfiguration(
  { args, context, state, name }: ResourceCall,
  named: NonNullable<ResourceCall['resource']>,
  operation: string,
): Subject | CommandOutput {
  const top = topOf(named, true);
  const isActivating = ['start', 'promote', 'demote'].includes(operation);
  // Pacemaker protects only clones. A second copy of any other resource is at least as dangerous.
  const active = activeNodesOf(named).filter(
    (node) => named.kind === 'clone' || (top.kind !== 'clone' && node.name !== context.self),
  );
  const resource = named.kind === 'clone' ? named.children[0] : named;
  const isSupported = resource?.kind === 'primitive' && top.kind !== 'bundle';
  if (isActivating && active.length > 0 && (isSupported || named.kind === 'clone') && !args.has('force')) {
    const where = active.map((node) => node.name).join(', ');
    return failure(
      exitCodes.unsafe,
      `it is not safe to ${operation} ${name} here: it is active on ${where}. Stop it first, or use --force`,
    );
  }
  if (!isSupported)
    return failure(
      exitCodes.unsupported,
      `${name} is a group or part of a bundle; specify a primitive outside of bundles`,
    );
  if (resource.agent.class === 'stonith' && operation !== 'validate-all')
    return failure(exitCodes.unsupported, `${name} is a fence device; test it with stonith_admin --query`);
  const node = state.nodeByName.get(context.self);
  return {
    resource: top.kind === 'clone' && !top.isUnique ? resource.configId : resource.id,
    agent: resource.agent,
    parameters: Object.fromEntries(effectiveValues(state, resource, 'parameters', node)),
    meta: Object.fromEntries(effectiveValues(state, resource, 'meta', node)),
    timeoutMs: operationTimeoutMs(state, resource, operation, 0),
  };
}
