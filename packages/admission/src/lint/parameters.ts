/**
 * Checks parameters against the agent's metadata. Without a required parameter, an agent fails on every node, even to
 * stop, and a failed stop leads to fencing. An unknown parameter is usually a typo. Two resources with the same unique
 * value, such as an IP address, would run it twice.
 */
import { isFenceDevice } from '@systole/api/resource-rows';
import {
  type AgentName,
  type AttributeSet,
  type Configuration,
  findOption,
  isRemoteAgent,
  membersOf,
  type Operation,
  operationAttributes,
  type Resource,
  templatesIn,
} from '@systole/cib';
import { didYouMean } from '@systole/language/text/suggest';
import { type AgentDescription, checkAgentName, formatAgentName, type ParameterDescription } from '@systole/ra';
import { addedOutletViolations } from './fence-outlets.ts';
import { addedFindings, isNo, isYes } from './finding.ts';
import { intendedAttribute } from './names.ts';
import { excerpt, suspicious, type Violation, warning } from './violation.ts';

/** Agents print their metadata in 20 to 900 ms. After this timeout a change proceeds with a warning. */
export const metadataTimeoutMs = 5000;

export type AgentMetadata =
  | { readonly type: 'described'; readonly description: AgentDescription }
  /** Not installed on this node. `installed` lists the agents that are. */
  | { readonly type: 'absent'; readonly installed: () => readonly string[] }
  | { readonly type: 'failed'; readonly reason: string };

export type AgentLookup = (agent: AgentName) => AgentMetadata;

/** A primitive with what it inherits from its template and its parents. */
interface Resolved {
  readonly id: string;
  readonly agent: AgentName;
  readonly sets: readonly AttributeSet[];
  readonly operations: readonly Operation[];
  /** Whether the agent is in a container image instead of on the node. */
  readonly isInBundle: boolean;
}

function resolve({ resources }: Configuration): readonly Resolved[] {
  const templates = templatesIn(resources);
  const walk = (resource: Resource, inherited: readonly AttributeSet[], isInBundle: boolean): readonly Resolved[] => {
    if (resource.kind !== 'primitive') {
      const sets = [...resource.parameters, ...inherited];
      return membersOf(resource).flatMap((member) => walk(member, sets, resource.kind === 'bundle'));
    }
    const template = templates.get(resource.template ?? '');
    const agent = resource.agent ?? template?.agent;
    if (agent === undefined || isRemoteAgent(agent)) return [];
    const sets = [...resource.parameters, ...(template?.parameters ?? []), ...inherited];
    return [{ id: resource.id, agent, sets, operations: resource.operations.list, isInBundle }];
  };
  return resources.flatMap((resource) => walk(resource, [], false));
}

/** The primitives of `after` that are new, or whose agent, parameters or operations differ. */
export function changedPrimitives(before: Configuration, after: Configuration): readonly Resolved[] {
  if (before.resources === after.resources) return [];
  const differing = (from: Configuration, to: Configuration): readonly Resolved[] => {
    const shared = new Set(from.resources);
    const fresh = to.resources.filter((one) => !shared.has(one));
    const isTemplate = ({ kind }: Resource): boolean => kind === 'template';
    return resolve(fresh.some(isTemplate) ? to : { ...to, resources: [...to.resources.filter(isTemplate), ...fresh] });
  };
  const old = new Map(differing(after, before).map((one) => [one.id, one]));
  return differing(before, after).filter(
    (one) => checkAgentName(one.agent).ok && JSON.stringify(old.get(one.id)) !== JSON.stringify(one),
  );
}

/**
 * Returns the violations that the change from `before` to `after` introduces. Only the agents of changed primitives are
 * looked up.
 */
export function parameterViolations(
  before: Configuration,
  after: Configuration,
  lookUp: AgentLookup,
): readonly Violation[] {
  const changed = changedPrimitives(before, after);
  const agents = new Map(changed.map(({ agent }) => [formatAgentName(agent), agent]));
  const known = new Map([...agents].map(([name, agent]) => [name, lookUp(agent)]));
  const describe = (agent: AgentName): AgentDescription | undefined => {
    const found = known.get(formatAgentName(agent));
    return found?.type === 'described' ? found.description : undefined;
  };
  const ids = new Set(changed.map(({ id }) => id));
  const added = changed.length === 0 ? [] : lintParameters(after, describe, ids);
  return [
    ...addedOutletViolations(before, after, describe),
    // One warning for each agent.
    ...[...Map.groupBy(changed, ({ agent }) => formatAgentName(agent))].flatMap(([name, [first]]) =>
      first === undefined ? [] : unavailable(first, known.get(name)),
    ),
    ...(added.length === 0 ? [] : addedFindings(lintParameters(before, describe, ids), added)),
  ];
}

/** An agent that this node does not have may exist on the nodes that run it, so this never refuses a change. */
function unavailable({ id, agent, isInBundle }: Resolved, metadata: AgentMetadata | undefined): readonly Violation[] {
  const name = formatAgentName(agent);
  if (metadata?.type === 'absent' && !isInBundle) {
    const text = `${id}: the agent "${name}" is not installed on this machine${didYouMean(name, metadata.installed())}`;
    return [
      warning(
        ['agent.absent', id],
        text,
        'check the name (systole ra list), and install the agent on every node that may run it',
      ),
    ];
  }
  if (metadata?.type !== 'failed' || !hasMetadata(agent)) return [];
  const text = `${id}: the parameters were not checked, because ${name} provided no metadata (${metadata.reason})`;
  return [warning(['agent.noMetadata', id], text, 'check them with systole verify')];
}

/** Init scripts and systemd units take no parameters. */
const hasMetadata = (agent: AgentName): boolean => agent.class === 'ocf' || agent.class === 'stonith';

/**
 * @param describe Returns an agent's metadata, or undefined if it is not available.
 * @param only The primitives to check; defaults to all.
 */
export function lintParameters(
  configuration: Configuration,
  describe: (agent: AgentName) => AgentDescription | undefined,
  only?: ReadonlySet<string>,
): readonly Violation[] {
  const described = resolve(configuration).flatMap(({ id, agent, sets, operations }): readonly Described[] => {
    const description = hasMetadata(agent) ? describe(agent) : undefined;
    if (description === undefined) return [];
    // An id-ref could supply any parameter, so the check would be unreliable.
    if (sets.some((set) => set.idRef !== undefined || set.pairs.some(({ idRef }) => idRef !== undefined))) return [];
    const given = new Map<string, string>();
    for (const { name = '', value = '' } of sets.flatMap(({ pairs }) => pairs))
      if ((given.get(name) ?? '') === '') given.set(name, value);
    const hasRules = sets.some(({ rule }) => rule !== undefined);
    return [{ id, agent: formatAgentName(agent), description, given, hasRules, operations }];
  });
  return [
    ...described
      .filter(({ id }) => only?.has(id) ?? true)
      .flatMap((one) => (isFenceDevice(one) ? unknownDeviceParameters(one) : ocfViolations(one))),
    ...twins(described.filter((one) => !isFenceDevice(one))),
  ];
}

interface Described {
  readonly id: string;
  readonly agent: string;
  readonly description: AgentDescription;
  readonly given: ReadonlyMap<string, string>;
  /** Whether the values depend on the time or the node. */
  readonly hasRules: boolean;
  readonly operations: readonly Operation[];
}

/** Finds resources of the same agent that share the value of a unique parameter. */
function twins(described: readonly Described[]): readonly Violation[] {
  const owners = new Map<string, string>();
  const uniqueGroups = new Map<string, readonly (readonly ParameterDescription[])[]>();
  return described.flatMap(({ id, agent, description, given, hasRules }): readonly Violation[] => {
    if (hasRules) return [];
    const groups = uniqueGroups.get(agent) ?? [
      ...Map.groupBy(
        description.parameters.filter(({ uniqueGroup }) => uniqueGroup !== undefined),
        ({ uniqueGroup }) => uniqueGroup,
      ).values(),
    ];
    uniqueGroups.set(agent, groups);
    return groups.flatMap((parameters): readonly Violation[] => {
      if (parameters.some(({ name }) => (given.get(name) ?? '') === '')) return [];
      const values = parameters.map(({ name }) => `${name}=${given.get(name) ?? ''}`).join(' ');
      const owner = owners.get(`${agent} ${values}`);
      owners.set(`${agent} ${values}`, owner ?? id);
      if (owner === undefined) return [];
      const text = `${owner} and ${id} both have ${excerpt(values)}, which must be unique for ${agent}; the service would run twice`;
      return [
        warning(
          ['parameter.notUnique', id, owner, ...parameters.map(({ name }) => name)],
          text,
          `systole resource param ${id} set ${parameters[0]?.name ?? ''} VALUE, or delete one of the resources`,
        ),
      ];
    });
  });
}

/**
 * Describes the expected type, or returns undefined if the value is acceptable. The check is lenient, because agents
 * accept more than they declare, such as a unit after a number.
 */
function expectedInstead(
  value: string,
  { type, options, default: fallback }: ParameterDescription,
): string | undefined {
  if (value === '' || value === fallback || value.startsWith('lrm://')) return undefined;
  if (type === 'integer') return /^[-+]?\d/.test(value) ? undefined : 'a number';
  if (type === 'boolean') return isYes(value) || isNo(value) ? undefined : 'true or false';
  return options.length === 0 || options.includes(value) ? undefined : `one of ${options.join(', ')}`;
}

/** Read by the shell functions that all of resource-agents share, so no agent declares them. */
const common: ReadonlySet<string> = new Set([
  'OCF_CHECK_LEVEL',
  'ignore_deprecation',
  'trace_dir',
  'trace_file',
  'trace_ra',
]);

function ocfViolations({ id, agent, description: { parameters }, given, operations }: Described): readonly Violation[] {
  const known = parameters.map(({ name }) => name);
  const isSet = (name: string): boolean => (given.get(name) ?? '') !== '';
  const isSetByFormerName = (name: string): boolean =>
    parameters.some((one) => one.replacedBy === name && isSet(one.name));
  const missing = parameters.filter(
    ({ name, isRequired, isDeprecated, default: fallback = '' }) =>
      isRequired && !isDeprecated && fallback === '' && !isSet(name) && !isSetByFormerName(name),
  );
  // Misspelt operation attributes have a rule of their own. `depth` is copied from the metadata by many tools.
  const ofOperations = operations
    .flatMap((operation) => operation.parameters.flatMap(({ pairs }) => pairs.flatMap(({ name }) => name ?? [])))
    .filter(
      (name) =>
        name !== 'depth' &&
        findOption(operationAttributes, name) === undefined &&
        intendedAttribute(name) === undefined,
    );
  return [
    ...missing.map(({ name }) => ({
      ...suspicious(
        ['parameter.missing', id, agent, name],
        `${id}: ${agent} requires the parameter ${name}`,
        `set ${name}; for its description, run systole ra info ${agent}`,
      ),
      parameter: name,
    })),
    ...parameters.flatMap((parameter): readonly Violation[] => {
      const { name } = parameter;
      const value = given.get(name) ?? '';
      const expected = expectedInstead(value, parameter);
      if (expected === undefined) return [];
      const text = `${id}: ${name} is "${excerpt(value)}", but ${agent} expects ${expected}`;
      return [
        {
          ...warning(['parameter.invalid', id, agent, name, excerpt(value)], text, `systole ra info ${agent}`),
          parameter: name,
        },
      ];
    }),
    ...[...new Set([...given.keys(), ...ofOperations])]
      .filter((name) => !known.includes(name) && !common.has(name))
      .map((name) => unknownParameter(id, agent, name, known)),
  ];
}

const unknownParameter = (id: string, agent: string, name: string, known: readonly string[]): Violation =>
  warning(
    ['parameter.unknown', id, agent, excerpt(name)],
    `${id}: ${agent} has no parameter ${excerpt(name)}${didYouMean(name, known)}`,
    `systole ra info ${agent}`,
  );

/** Read by the fencer rather than by the agent; the option table covers those that start with `pcmk_`. */
const fencerParameter = /^(?:pcmk[_-].*|action|priority|provides|stonith-timeout)$/i;

/** Which parameters a fence agent requires depends on its other parameters, so only unknown ones are reported. */
function unknownDeviceParameters({ id, agent, description, given }: Described): readonly Violation[] {
  const known = description.parameters.map(({ name }) => name);
  const normalized = (name: string): string => name.replaceAll('-', '_');
  if (known.length === 0) return [];
  return [...given.keys()]
    .filter((name) => !fencerParameter.test(name) && !known.some((each) => normalized(each) === normalized(name)))
    .map((name) => unknownParameter(id, agent, name, [...known, 'pcmk_host_list', 'pcmk_host_map', 'pcmk_host_check']));
}
