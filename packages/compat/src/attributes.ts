/**
 * `crm_attribute`, `crm_master`, `attrd_updater`, `crm_failcount` and `crm_standby`: attributes of nodes that last until
 * the node leaves or for good, cluster options, utilization, promotion scores.
 *
 * Private attributes (`attrd_updater -p`), which Pacemaker keeps out of its CIB, are kept with the others: their readers
 * are other nodes, and one agreed place is the simplest that is right. A change of them is no reason to decide anew: agents
 * write them while they are being promoted, and a transition that such a note ended would never come to its promotion.
 */
import {
  type Assignment,
  type AttributeSet,
  clusterOptions,
  type Configuration,
  maskValue,
  metaAttribute,
  nodesOutside,
  type Pair,
  readClusterOptions,
  references,
  unconditionalValues,
  withAssignment,
} from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import {
  type Arguments,
  durationArgument,
  lastOf,
  type OptionTable,
  readArguments,
  textOf,
} from './call/old-arguments.ts';
import type { NodeRequest } from '@systole/node';
import {
  type AgentCall,
  changeConfiguration,
  failure,
  type CommandContext,
  exitCodes,
  type CommandOutput,
  likeVersion,
  outputOf,
  resultXml,
  success,
} from './call/command-context.ts';

/** Sections of options that hold for the whole cluster: where they are, and the set that is made for the first of them. */
const optionSections = {
  crm_config: { field: 'options', set: 'cib-bootstrap-options' },
  rsc_defaults: { field: 'resourceDefaults', set: 'rsc_defaults-options' },
  op_defaults: { field: 'operationDefaults', set: 'op_defaults-options' },
} as const;

type OptionScope = keyof typeof optionSections;

/** Where an attribute lives. */
type Scope = 'status' | 'nodes' | 'utilization' | OptionScope;

const isOptionScope = (scope: Scope): scope is OptionScope => scope in optionSections;

export const attributeOptions: OptionTable = {
  name: ['value', '-n', '--name', '--attr-name'],
  value: ['value', '-v', '--update', '--attr-value'],
  delete: ['flag', '-D', '--delete', '--delete-attr'],
  query: ['flag', '-G', '--query', '--get-value'],
  quiet: ['flag', '-q', '-Q', '--quiet'],
  node: ['value', '-N', '--node', '-U', '--uname', '--node-uname'],
  lifetime: ['value', '-l', '--lifetime'],
  type: ['value', '-t', '--type', '--scope'],
  set: ['value', '-s', '--set-name'],
  default: ['value', '-d', '--default'],
  promotion: ['maybe', '-p', '--promotion', '--promotion-score'],
  utilization: ['flag', '-z', '--utilization'],
  pattern: ['value', '-P', '--pattern'],
  inactive: ['flag', '-!', '--inhibit-policy-engine'],
  output: ['value', '--output-as'],
  verbose: ['flag', '-V', '--verbose'],
};

/** The resource's name in attributes: all instances of a clone share it. */
export const withoutInstance = (resource: string): string => resource.replace(/:\d+$/, '');

/** Whose attributes an agent means where it names no node: with `container-attribute-target=host`, those of its container's host. */
function ownNode({ instance }: AgentCall, { self, host, clusterState }: CommandContext): string {
  if (host === undefined) return self;
  const [asking] = clusterState().instancesByConfigId.get(withoutInstance(instance)) ?? [];
  return asking !== undefined && metaAttribute(asking.meta, 'container-attribute-target') === 'host' ? host : self;
}

export async function crmAttribute(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const read = readArguments(attributeOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `${call.program}: ${read.error}`);
  const { options } = read.value;
  const isPromotion = options.has('promotion');
  const promoted = options.get('promotion');
  const resource = withoutInstance(typeof promoted === 'string' ? promoted : call.instance);
  if (isPromotion && resource === '')
    return failure(exitCodes.usage, 'which resource? none is named, and no agent asks');
  const name = isPromotion ? `master-${resource}` : textOf(options, 'name');
  if (name === undefined) return failure(exitCodes.usage, 'which attribute? use --name');
  const scope = scopeOf(read.value, isPromotion);
  if (scope === undefined)
    return failure(
      exitCodes.usage,
      `${call.program}: there is no such section; --type is ${Object.keys(optionSections).join(', ')}, nodes or status, --lifetime reboot or forever`,
    );
  const place = { scope, node: textOf(options, 'node') ?? ownNode(call, context), name, set: textOf(options, 'set') };
  const action = lastOf(read.value, ['value', 'delete', 'query']);
  if (action === 'value') return setValue(context, { ...place, value: textOf(options, 'value') ?? '' });
  if (action === 'delete') return setValue(context, { ...place, value: null });

  const found = readValue(context, place) ?? ownFact(context, place) ?? textOf(options, 'default');
  if (found === undefined) {
    const what = `there is no attribute ${name}${isOptionScope(scope) ? '' : ` of ${place.node}`}`;
    return failure(exitCodes.noSuch, ...(options.has('quiet') ? [] : [what]));
  }
  const told = scope === 'utilization' ? 'nodes' : scope;
  if (textOf(options, 'output') === 'xml') {
    return resultXml(call, { name: 'attribute', attributes: { name, value: found, scope: told } });
  }
  return success(options.has('quiet') ? found : `scope=${told}  name=${name} value=${found}`);
}

/** `crm_master`: the promotion score of the resource that calls; for good, unlike `crm_attribute --promotion`, unless asked otherwise. */
export function crmMaster(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const index = call.argv.findIndex((word) => word === '-r' || word === '--resource');
  const resource = index === -1 ? call.instance : (call.argv[index + 1] ?? '');
  const argv = index === -1 ? call.argv : call.argv.toSpliced(index, 2);
  return crmAttribute({ ...call, argv: [`--promotion=${resource}`, '--lifetime=forever', ...argv] }, context);
}

/** Both options name a section, and the last one counts. */
const sections: Readonly<Record<string, Scope>> = {
  status: 'status',
  reboot: 'status',
  nodes: 'nodes',
  forever: 'nodes',
  crm_config: 'crm_config',
  rsc_defaults: 'rsc_defaults',
  op_defaults: 'op_defaults',
};

/** Undefined: a section that is not there, or none for options (`tickets`: `systole site ticket`). */
function scopeOf(read: Arguments, isPromotion: boolean): Scope | undefined {
  const { options } = read;
  if (options.has('utilization')) return 'utilization';
  const said = lastOf(read, ['type', 'lifetime']);
  const section = said === undefined ? undefined : textOf(options, said)?.toLowerCase();
  if (section !== undefined) return Object.hasOwn(sections, section) ? sections[section] : undefined;
  if (isPromotion) return 'status';
  return options.has('node') ? 'nodes' : 'crm_config';
}

const pairsOf = (sets: readonly AttributeSet[]): readonly Pair[] => sets.flatMap(({ pairs }) => pairs);

/** What Pacemaker's tools write among the options, and is in the nodes' files here. */
function ownFact(context: CommandContext, { scope, name }: Place): string | undefined {
  if (scope !== 'crm_config') return undefined;
  if (name === 'cluster-name') return context.status().cluster;
  // Puppet waits for it: it is there once a node leads.
  return name === 'dc-version' && context.status().dc !== undefined ? `${likeVersion}-systole` : undefined;
}

interface Place {
  readonly scope: Scope;
  readonly node: string;
  readonly name: string;
  /** The id of the set; whichever has it if not given. */
  readonly set?: string | undefined;
}

function readValue(context: CommandContext, { scope, node, name, set }: Place): string | undefined {
  if (scope === 'crm_config' && set === undefined) return readClusterOptions(context.cib.configuration).written(name);
  if (scope === 'status') return transientAttributes(nodeState(context.cib, node)).get(name);
  const { nodes } = context.cib.configuration;
  const configured = nodes.find((one) => one.name === node);
  const all = isOptionScope(scope)
    ? context.cib.configuration[optionSections[scope].field]
    : ((scope === 'nodes' ? configured?.attributes : configured?.utilization) ?? []);
  const sets = set === undefined ? all : all.filter(({ id }) => id === set);
  const always = unconditionalValues(sets, references(context.cib.configuration)).get(name);
  return always ?? pairsOf(sets).find((pair) => pair.name === name)?.value;
}

interface Setting extends Place {
  /** Null removes. */
  readonly value: string | null;
}

/**
 * Sets what lasts until a node leaves. Of a node that has left there is nothing to keep, and that is no failure: agents that
 * still saw it a moment ago (`pgsql`) try again until they succeed, and their monitor ends as a failure of what is well.
 */
async function setTransient(
  context: CommandContext,
  request: Extract<NodeRequest, { type: 'setAttributes' }>,
): Promise<CommandOutput> {
  const answer = await context.request(request);
  const { configuration } = context.cib;
  const isKnown = [...configuration.nodes, ...nodesOutside(configuration)].some(({ name }) => name === request.node);
  return !answer.ok && answer.code === 'notFound' && isKnown ? success() : outputOf(answer);
}

async function setValue(context: CommandContext, { value, ...place }: Setting): Promise<CommandOutput> {
  const { scope, node, name, set } = place;
  const before = readValue(context, place);
  // Nothing to change is nothing to agree on: agents write the same score at every monitor.
  if (context.isCurrent && before === (value ?? undefined)) return success();
  if (scope === 'status') {
    return setTransient(context, { type: 'setAttributes', node, values: { [name]: value } });
  }
  return changeConfiguration(
    context,
    `crm_attribute ${name}${value === null ? ' removed' : `=${maskValue(name, value)}`}${isOptionScope(scope) ? '' : ` on ${node}`}`,
    (configuration) =>
      isOptionScope(scope) ? withOption(configuration, scope, place, value) : withNodeValue(configuration),
  );

  function withNodeValue(configuration: Configuration): Configuration | CommandOutput {
    const kind = scope === 'utilization' ? 'utilization' : 'attributes';
    const isThere = configuration.nodes.some((one) => one.name === node);
    const isRemote = nodesOutside(configuration).some((one) => one.name === node);
    if (!isThere && !isRemote) return failure(exitCodes.noSuch, `no node ${node} is configured`);
    const added = { id: node, name: node, type: 'remote', attributes: [], utilization: [] } as const;
    return {
      ...configuration,
      nodes: (isThere ? configuration.nodes : [...configuration.nodes, added]).map((one) =>
        one.name === node
          ? {
              ...one,
              [kind]: withAssignment(one[kind], { name, value: value ?? undefined }, set ?? `${kind}-${one.id}`),
            }
          : one,
      ),
    };
  }
}

function withOption(
  configuration: Configuration,
  scope: OptionScope,
  { name, set }: Place,
  value: string | null,
): Configuration {
  const { field, set: usual } = optionSections[scope];
  const assignment = { name, value: value ?? undefined, table: scope === 'crm_config' ? clusterOptions : undefined };
  const sets = configuration[field];
  return {
    ...configuration,
    [field]: set === undefined ? withAssignment(sets, assignment, usual) : inSet(sets, set, assignment),
  };
}

/** Changes only the set with this id, even if it has a rule, and creates it if it is missing. */
function inSet(sets: readonly AttributeSet[], id: string, assignment: Assignment): readonly AttributeSet[] {
  const home = sets.find((set) => set.id === id);
  if (home === undefined) return [...sets, ...withAssignment([], assignment, id)];
  const pairs = pairsOf(withAssignment([{ id, pairs: home.pairs }], assignment, id));
  return sets.map((set) => (set === home ? { ...home, pairs } : set));
}

export const updaterOptions: OptionTable = {
  name: ['value', '-n', '--name'],
  value: ['value', '-v', '-U', '--update'],
  both: ['value', '-B', '--update-both'],
  delayOnly: ['flag', '-Y', '--update-delay'],
  delete: ['flag', '-D', '--delete'],
  query: ['flag', '-Q', '--query'],
  refresh: ['flag', '-R', '--refresh'],
  node: ['value', '-N', '--node'],
  all: ['flag', '-A', '--all'],
  private: ['flag', '-p', '--private'],
  delay: ['value', '-d', '--delay'],
  set: ['value', '-s', '-S', '--set', '--section'],
  lifetime: ['value', '-l', '--lifetime'],
  wait: ['value', '-W', '--wait'],
  quiet: ['flag', '-q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

export async function attrdUpdater(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const read = readArguments(updaterOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `attrd_updater: ${read.error}`);
  const { options } = read.value;
  const name = textOf(options, 'name');
  // Values are never held back here, so there is nothing that a refresh would write again.
  if (options.has('refresh') || options.has('delayOnly')) return success();
  if (name === undefined) return failure(exitCodes.usage, 'which attribute? use --name');
  const node = textOf(options, 'node') ?? ownNode(call, context);
  const action = lastOf(read.value, ['both', 'value', 'delete', 'query']) ?? 'query';
  if (action === 'query')
    return queryAttribute(context, name, options.has('all') ? undefined : node, options.has('node'));
  const before = readValue(context, { scope: 'status', node, name });
  const value = action === 'delete' ? null : counted(textOf(options, action) ?? '', before);
  if (context.isCurrent && before === (value ?? undefined)) return success();
  const request = { type: 'setAttributes', node, values: { [name]: value } } as const;
  if (options.has('private')) return setTransient(context, { ...request, isPrivate: true });
  const delay = durationArgument(textOf(options, 'delay') ?? '0');
  const dampenMs = delay.ok ? delay.value : 0;
  const output = await setTransient(context, dampenMs === 0 ? request : { ...request, dampenMs });
  // Agents pass a parameter on as the delay, and a failure here would fail their monitor.
  return delay.ok
    ? output
    : { ...output, errors: [...output.errors, `attrd_updater: --delay is ignored: ${delay.error}`] };
}

/** `value++` and `value+=N` count up from what is there. */
function counted(written: string, before: string | undefined): string {
  const match = /^value(?:\+\+|\+=(-?\d+))$/.exec(written);
  return match === null ? written : String((Number(before) || 0) + Number(match[1] ?? '1'));
}

function queryAttribute(
  context: CommandContext,
  name: string,
  node: string | undefined,
  isNamed: boolean,
): CommandOutput {
  const states = context.cib.status.nodes.filter((state) => node === undefined || (state.name ?? state.id) === node);
  const lines = states.flatMap((state) => {
    const value = transientAttributes(state).get(name);
    return value === undefined ? [] : [`name="${name}" host="${state.name ?? state.id}" value="${value}"`];
  });
  if (lines.length > 0) return success(...lines);
  // Asked for one node that has none: an empty value, as Pacemaker answers once any node has had the attribute.
  const isKnown = context.cib.status.nodes.some((state) => transientAttributes(state).has(name));
  if (isNamed && isKnown) return success(`name="${name}" host="${node ?? ''}" value=""`);
  return failure(exitCodes.noSuch, `there is no attribute ${name}`);
}

export const failcountOptions: OptionTable = {
  resource: ['value', '-r', '--resource', '--resource-id'],
  node: ['value', '-N', '--node', '-U', '--uname'],
  operation: ['value', '-n', '--operation'],
  interval: ['value', '-I', '--interval'],
  query: ['flag', '-G', '--query', '--get-value'],
  delete: ['flag', '-D', '--delete', '--delete-attr'],
  value: ['value', '-v', '--attr-value'],
  quiet: ['flag', '-q', '-Q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
};

export async function crmFailcount(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const read = readArguments(failcountOptions, call.argv);
  if (!read.ok) return failure(exitCodes.usage, `crm_failcount: ${read.error}`);
  const { options } = read.value;
  const resource = withoutInstance(textOf(options, 'resource') ?? call.instance);
  if (resource === '') return failure(exitCodes.usage, 'which resource? use --resource');
  const node = textOf(options, 'node') ?? context.self;
  const value = textOf(options, 'value');
  // Older scripts clear a count by setting it to 0.
  const isCleared = options.has('delete') || value === '0';
  if (!isCleared && !options.has('query'))
    return failure(exitCodes.usage, 'what is to be done with the count? use --query or --delete');
  const operation = textOf(options, 'operation');
  const interval = durationArgument(textOf(options, 'interval') ?? '0');
  if (!interval.ok) return failure(exitCodes.usage, `crm_failcount: --interval: ${interval.error}`);
  const selected = operation === undefined ? {} : { operation, intervalMs: interval.value };
  if (isCleared) {
    return outputOf(await context.request({ type: 'cleanUp', resource, node, isWhole: false, ...selected }));
  }
  const prefix = operation === undefined ? `fail-count-${resource}#` : `fail-count-${resource}#${operation}_`;
  const counts = [...transientAttributes(nodeState(context.cib, node))].filter(([name]) => name.startsWith(prefix));
  const isInfinite = counts.some(([, value]) => value === 'INFINITY');
  const sum = isInfinite ? 'INFINITY' : String(counts.reduce((total, [, value]) => total + (Number(value) || 0), 0));
  return success(options.has('quiet') ? sum : `scope=status  name=fail-count-${resource} value=${sum}`);
}

export function crmStandby(call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const isSaid = call.argv.some((word) => word === '-l' || word.startsWith('--lifetime'));
  const isNamed = call.argv.some((word) => ['-N', '--node', '-U', '--uname'].some((option) => word.startsWith(option)));
  const more = [...(isSaid ? [] : ['-l', 'forever']), ...(isNamed ? [] : ['-N', context.self])];
  // Without an answer a node is not in standby.
  const isQuestion = !call.argv.some((word) =>
    ['-v', '-D', '--update', '--delete'].some((option) => word.startsWith(option)),
  );
  return crmAttribute(
    { ...call, argv: [...call.argv, ...more, '-n', 'standby', ...(isQuestion ? ['-d', 'off'] : [])] },
    context,
  );
}
