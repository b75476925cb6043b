/** The sections in which `crm_attribute` and its relatives keep values, and how a value is read from and written to each. */
import {
  type AttributeSet,
  type Cib,
  clusterOptions,
  type ConfiguredNode,
  expandIncrement,
  maskValue,
  metaAttribute,
  newStrictViolation,
  nodesOutside,
  resourceIdOf,
  treeOf,
} from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { findPairs, type FoundPair, type PairAddress, withPair } from '@systole/language/edits/named-values';
import { changeCib } from '../call/change.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  multipleMatches,
  outputOf,
  ruleWarnings,
  success,
} from '../call/command-context.ts';

/** The cluster-wide sections, each with its field in the configuration and the id of its default set. */
const clusterSections = {
  crm_config: { field: 'options', setId: 'cib-bootstrap-options' },
  rsc_defaults: { field: 'resourceDefaults', setId: 'rsc_defaults-options' },
  op_defaults: { field: 'operationDefaults', setId: 'op_defaults-options' },
} as const;

export type ClusterSection = keyof typeof clusterSections;

/** `status` holds transient node attributes; `nodes` and `utilization` hold permanent ones. */
export type Place =
  | { readonly section: ClusterSection }
  | { readonly section: 'status' | 'nodes' | 'utilization'; readonly node: string };

export const isClusterSection = (name: string): name is ClusterSection => Object.hasOwn(clusterSections, name);

/** The node that a call means if it names none. With `container-attribute-target=host`, that is the host of the container. */
function ownNode({ instance }: AgentCall, { self, host, clusterState }: CommandContext): string {
  if (host === undefined) return self;
  const [caller] = clusterState().instancesByConfigId.get(resourceIdOf(instance)) ?? [];
  return caller !== undefined && metaAttribute(caller.meta, 'container-attribute-target') === 'host' ? host : self;
}

/** The node's name as the cluster spells it; undefined if there is no such node. */
export function resolveNode(call: AgentCall, context: CommandContext, given: string | undefined): string | undefined {
  const isOwn = given === undefined || ['', 'auto', 'localhost'].includes(given.toLowerCase());
  const wanted = isOwn ? ownNode(call, context) : given;
  if (wanted === context.self && context.saveFile === undefined) return wanted;
  const { configuration, status } = context.cib;
  const matching = (nodes: readonly { readonly name?: string }[]): string | undefined =>
    (
      nodes.find(({ name }) => name === wanted) ??
      nodes.find(({ name }) => name?.toLowerCase() === wanted.toLowerCase())
    )?.name;
  return matching([...configuration.nodes, ...status.nodes]) ?? matching(nodesOutside(configuration));
}

export function setsAt(cib: Cib, place: Place): readonly AttributeSet[] {
  if (!('node' in place)) return cib.configuration[clusterSections[place.section].field];
  if (place.section === 'status') return nodeState(cib, place.node)?.transientAttributes ?? [];
  const node = cib.configuration.nodes.find(({ name }) => name === place.node);
  return (place.section === 'nodes' ? node?.attributes : node?.utilization) ?? [];
}

const withTable = <Address extends PairAddress>(place: Place, address: Address): Address =>
  place.section === 'crm_config' ? { ...address, table: clusterOptions } : address;

export const findAt = (cib: Cib, place: Place, address: PairAddress): readonly FoundPair[] =>
  findPairs(setsAt(cib, place), withTable(place, address));

/** Sets a value, or deletes it if `value` is undefined. For the running cluster's status, use `writeTransient`. */
export async function writeAt(
  context: CommandContext,
  place: Place,
  address: PairAddress & { readonly name: string },
  value: string | undefined,
): Promise<CommandOutput> {
  const { name } = address;
  const [found, ...others] = findAt(context.cib, place, address);
  // Agents write the same value at every monitor. Other sets may hold an option under another name, so those are always written.
  const isUnchanged =
    others.length === 0 && found?.pair.value === value && (found === undefined || place.section !== 'crm_config');
  if (context.isCurrent && isUnchanged && !value?.startsWith('value+')) return success();
  const command = `crm_attribute ${name}${value === undefined ? ' removed' : `=${maskValue(name, value)}`}${'node' in place ? ` on ${place.node}` : ''}`;
  const output = await changeCib(context, { command, origin: { type: 'attribute', name } }, (cib) => {
    const matches = findAt(cib, place, address);
    if (matches.length > 1) return multipleMatches(name, matches, '--id');
    const expanded = value && expandIncrement('value', value, matches[0]?.pair.value);
    const after = withSets(cib, place, (sets, defaultSetId) =>
      withPair(sets, withTable(place, address), expanded, defaultSetId),
    );
    const hasNewId = matches.length === 0 && (address.setId ?? address.pairId) !== undefined;
    const violation = hasNewId && !('code' in after) ? newStrictViolation(() => treeOf(cib), treeOf(after)) : undefined;
    return violation === undefined ? after : failure(exitCodes.invalidConfiguration, violation);
  });
  const isWarned = output.code === exitCodes.ok && value !== undefined && found !== undefined;
  return isWarned ? { ...output, errors: ruleWarnings(name, [found]) } : output;
}

function withSets(
  cib: Cib,
  place: Place,
  edit: (sets: readonly AttributeSet[], defaultSetId: string) => readonly AttributeSet[],
): Cib | CommandOutput {
  const { configuration, status } = cib;
  const sets = setsAt(cib, place);
  if (!('node' in place)) {
    const { field, setId } = clusterSections[place.section];
    return { ...cib, configuration: { ...configuration, [field]: edit(sets, setId) } };
  }
  const { section, node: name } = place;
  if (section === 'status') {
    const state = nodeState(cib, name);
    if (state === undefined) return failure(exitCodes.noSuch, `node ${name} has no status in this file`);
    const edited = { ...state, transientAttributes: edit(sets, `status-${state.id}`) };
    return { ...cib, status: { ...status, nodes: status.nodes.map((one) => (one === state ? edited : one)) } };
  }
  const configured = configuration.nodes.find((one) => one.name === name);
  const isRemote = nodesOutside(configuration).some((one) => one.name === name);
  if (configured === undefined && !isRemote)
    return failure(exitCodes.noSuch, `node ${name} is not in the configuration`);
  const node: ConfiguredNode = configured ?? { id: name, name, type: 'remote', attributes: [], utilization: [] };
  const edited =
    section === 'nodes'
      ? { ...node, attributes: edit(sets, `nodes-${node.id}`) }
      : { ...node, utilization: edit(sets, `nodes-${node.id}-utilization`) };
  const nodes =
    configured === undefined
      ? [...configuration.nodes, edited]
      : configuration.nodes.map((one) => (one === node ? edited : one));
  return { ...cib, configuration: { ...configuration, nodes } };
}

/** A transient attribute's value, including a dampened update that this member has not published yet. */
export function latestValue(context: CommandContext, node: string, name: string): string | undefined {
  const pending = context.pendingAttributes?.(node);
  const values = pending?.has(name) === true ? pending : transientAttributes(nodeState(context.cib, node));
  return values.get(name) ?? undefined;
}

/** Sets or deletes transient attributes on the running cluster. */
export async function writeTransient(
  context: CommandContext,
  node: string,
  names: readonly string[],
  value: string | undefined,
  options: { readonly isPrivate?: true; readonly dampenMs?: number } = {},
): Promise<CommandOutput> {
  const current = transientAttributes(nodeState(context.cib, node));
  const pending = context.pendingAttributes?.(node) ?? new Map<string, string | null>();
  const changes = names
    .map(
      (name) =>
        [name, value === undefined ? null : expandIncrement('value', value, latestValue(context, node, name))] as const,
    )
    // Agents write the same promotion score at every monitor, which needs no replication.
    .filter(([name, next]) => !context.isCurrent || pending.has(name) || (current.get(name) ?? null) !== next);
  if (changes.length === 0) return success();
  const answer = await context.request({
    type: 'setAttributes',
    node,
    values: Object.fromEntries(changes),
    ...options,
  });
  // A node that has just left has no transient attributes. Agents such as pgsql would retry until their monitor fails.
  return !answer.ok && answer.code === 'notFound' ? success() : outputOf(answer);
}
