/** The data that `crm_mon` prints in every format. */
import type { FencingRow } from '@systole/api';
import { type AgentName, pacemakerFeatureSet, traitsOf } from '@systole/cib';
import {
  type ClusterState,
  type Instance,
  isActiveRole,
  type Node,
  parametersOn,
  pendingRole,
  type PrimitiveInstance,
  readConstraints,
  type Ticket,
  topOf,
} from '@systole/pe';
import { type CommandContext, likeVersion } from '../call/command-context.ts';
import { isOffline } from '../call/input-cib.ts';
import { numericIdOf } from '../call/numeric-id.ts';
import { calendarDate } from '../call/dates.ts';

export interface MonitorFacts {
  readonly state: ClusterState;
  readonly dc: Node | undefined;
  readonly isQuorate: boolean;
  /** The last change of the configuration. Unknown fields are empty. */
  readonly lastChange: {
    readonly time: string;
    readonly user: string;
    readonly client: string;
    readonly origin: string;
  };
  /** Newest first. */
  readonly fencing: readonly FencingRow[];
  readonly timeZone: string;
  /** Whether the CIB comes from a file rather than from the running cluster. */
  readonly isFile: boolean;
}

/** In the running cluster, members have numeric ids. Remote and guest nodes are identified by their names. */
export const idOf = ({ isFile }: MonitorFacts, node: Node): string =>
  isFile || node.kind !== 'member' ? node.id : numericIdOf(node);

/** With details, the name is followed by a guest node's host, and by the id if that differs from the name. */
export function displayName(facts: MonitorFacts, node: Node, isDetailed: boolean): string {
  if (!isDetailed) return node.name;
  const host = node.kind === 'guest' ? `@${node.connection?.launcher?.activeNodes[0]?.name ?? ''}` : '';
  const id = idOf(facts, node);
  return `${node.name}${host}${id === node.name ? '' : ` (${id})`}`;
}

export function monitorFacts(context: CommandContext, isFile = isOffline(context)): MonitorFacts {
  const state = context.clusterState();
  // The status report is expensive, and agents ask for the nodes during a promotion.
  const dc = isFile ? context.status().dc : context.dc;
  const { lastWritten = '', updateUser = '', updateClient = '', updateOrigin = '' } = state.cib.header;
  const change = context.lastChange?.();
  return {
    state,
    dc: state.nodes.find(({ name }) => name === dc),
    isQuorate: context.isQuorate,
    lastChange:
      change === undefined
        ? { time: lastWritten, user: updateUser, client: updateClient, origin: updateOrigin }
        : {
            time: calendarDate(change.at, context.timeZone),
            user: change.user,
            client: change.command ?? '',
            origin: '',
          },
    get fencing() {
      return context.status().fencing;
    },
    timeZone: context.timeZone,
    isFile,
  };
}

/** The id to print. It includes the instance number only for globally unique clones. */
export const printedId = (instance: Instance): string => (instance.isUnique ? instance.id : instance.configId);

/** `ocf:heartbeat:IPaddr2`, `lsb:nginx`. */
export const agentOf = ({ agent }: { readonly agent: Partial<AgentName> }): string =>
  [agent.class, agent.provider, agent.type].filter((word) => (word ?? '') !== '').join(':');

/** The current role. A started instance of a promotable clone is `Unpromoted`. */
const presentRole = (instance: PrimitiveInstance): string =>
  instance.role === 'Started' && topOf(instance, false).isPromotable ? 'Unpromoted' : instance.role;

/** The current role, or the pending one (such as `Starting`) while an operation runs. */
export const roleOf = (instance: PrimitiveInstance): string => pendingRole(instance) ?? presentRole(instance);

/** The `target-role` of the resource, or else of its first child. */
export const targetRole = ({ meta, children }: Instance): string | undefined =>
  meta.get('target-role') ?? children[0]?.meta.get('target-role');

/** Whether `target-role` keeps the resource stopped or unpromoted. */
export const isDisabled = (instance: Instance): boolean => {
  const wanted = instance.meta.get('target-role')?.toLowerCase();
  return (
    wanted === 'stopped' || ((wanted === 'unpromoted' || wanted === 'slave') && topOf(instance, false).isPromotable)
  );
};

export interface ResourceCounts {
  readonly all: number;
  readonly disabled: number;
  readonly blocked: number;
}

/** Counts the instances of primitives that are configured or still active. */
export function countResources({ instances }: ClusterState): ResourceCounts {
  const configured = instances.filter(
    ({ kind, isRemoved, role }) => kind === 'primitive' && (!isRemoved || isActiveRole(role)),
  );
  return {
    all: configured.length,
    disabled: configured.filter(isDisabled).length,
    blocked: configured.filter(({ isBlocked }) => isBlocked).length,
  };
}

/** The nodes and resources that `--node` and `--resource` select. */
export interface Scope {
  readonly isNode: (node: Node) => boolean;
  readonly isNodeName: (name: string) => boolean;
  /** Whether the resource is selected, is part of a selected one, or contains one. */
  readonly isResource: (instance: Instance) => boolean;
  /** Whether the resource is selected with all of its parts. */
  readonly isWhole: (instance: Instance) => boolean;
}

/** Each filter is the name of a node or resource, or a tag. */
export function scopeOf(
  { cib }: ClusterState,
  wanted: { readonly node?: string | undefined; readonly resource?: string | undefined },
): Scope {
  const namesOf = (name: string | undefined): ReadonlySet<string> | undefined =>
    name === undefined ? undefined : new Set(cib.configuration.tags.find(({ id }) => id === name)?.members ?? [name]);
  const [nodes, resources] = [namesOf(wanted.node), namesOf(wanted.resource)];
  const isNamed = (instance: Instance): boolean =>
    resources === undefined || resources.has(instance.id) || resources.has(instance.configId);
  const isInside = (instance: Instance): boolean => {
    for (let at: Instance | undefined = instance; at !== undefined; at = at.parent) if (isNamed(at)) return true;
    return false;
  };
  const contains = (instance: Instance): boolean => {
    const children: readonly Instance[] = instance.children;
    return children.some((child) => isNamed(child) || contains(child));
  };
  return {
    isNode: ({ name, id }) => nodes === undefined || nodes.has(name) || nodes.has(id),
    isNodeName: (name) => nodes === undefined || nodes.has(name),
    isWhole: isInside,
    isResource: (instance) => isInside(instance) || contains(instance),
  };
}

/** The selected resources that are active on a node. Selecting a member of a group selects the whole group here. */
export const selectedOn = (node: Node, scope: Scope): Node['running'] =>
  node.running.filter((one) => scope.isResource(one.parent?.kind === 'group' ? one.parent : one));

/** A CIB from Pacemaker names its own stack and version. */
export const stackOf = ({ state }: MonitorFacts): string =>
  state.options.raw.get('cluster-infrastructure') ?? 'systole';
export const versionOf = ({ state, isFile }: MonitorFacts): string | undefined =>
  state.options.raw.get('dc-version') ?? (isFile ? undefined : `${likeVersion}-systole`);

/** The Pacemaker feature set that an online member reports. */
export function featureSetOf({ isFile }: MonitorFacts, { attributes, isOnline, kind }: Node): string | undefined {
  if (!isOnline || kind !== 'member') return undefined;
  return isFile ? (attributes.get('#feature-set') ?? '<3.15.1') : pacemakerFeatureSet;
}

/** Whether the online members have different feature sets. */
export const isMixed = (facts: MonitorFacts): boolean =>
  new Set(facts.state.nodes.flatMap((node) => featureSetOf(facts, node) ?? [])).size > 1;

/** Whether the resource or one of its parts is active on a selected node. */
export function runsOn(instance: Instance, scope: Scope): boolean {
  const children: readonly Instance[] = instance.children;
  return instance.activeNodes.some(scope.isNode) || children.some((child) => runsOn(child, scope));
}

/** Internal attributes, which are not listed. */
const internalAttributes = /^(?:fail-count|last-failure|shutdown|terminate|standby|#)/;

interface ShownAttribute {
  readonly name: string;
  readonly value: string;
  /** For the attribute of a `ping` resource: its value when all hosts respond. */
  readonly expected: number | undefined;
}

/** The attributes of online nodes, sorted by name. */
export const shownAttributes = (
  state: ClusterState,
  scope: Scope,
): readonly { readonly node: Node; readonly attributes: readonly ShownAttribute[] }[] =>
  state.nodes
    .filter((node) => node.isOnline && scope.isNode(node))
    .map((node) => ({
      node,
      attributes: [...node.attributes]
        .filter(([name]) => !internalAttributes.test(name))
        .toSorted(([a], [b]) => (a < b ? -1 : 1))
        .map(([name, value]) => ({ name, value, expected: expectedOf(state, node, name) })),
    }))
    .filter(({ attributes }) => attributes.length > 0);

/** A `ping` resource sets its attribute to the number of hosts that respond, times its multiplier. */
function expectedOf(state: ClusterState, node: Node, attribute: string): number | undefined {
  const writer = node.running
    .filter(({ agent }) => traitsOf(agent).isPing)
    .map((instance) => parametersOn(state, instance, node))
    .find((parameters) => (parameters.get('name') ?? 'pingd') === attribute);
  if (writer === undefined) return undefined;
  const hosts = writer.get('host_list')?.match(/\S+/g) ?? [];
  const multiplier = Number(writer.get('multiplier'));
  return hosts.length * (Number.isInteger(multiplier) ? multiplier : 1);
}

/** Tickets that have a state or appear in a constraint, sorted by id. */
export const ticketsIn = (state: ClusterState): readonly Ticket[] => {
  const mentioned = readConstraints(state).tickets.map(({ ticket }) => ticket);
  return [...new Set([...state.tickets.keys(), ...mentioned])]
    .toSorted()
    .map((id) => state.tickets.get(id) ?? { id, isGranted: false, isStandby: false });
};

/** Location constraints with their negative scores. */
export const bansIn = (
  state: ClusterState,
  { isResource }: Scope,
  prefix: string,
): ReturnType<typeof readConstraints>['locations'] =>
  readConstraints(state)
    .locations.filter(({ id, resource }) => id.startsWith(prefix) && isResource(resource))
    .map((location) => ({ ...location, scores: location.scores.filter(({ score }) => score < 0) }));
