/**
 * Reads a CIB into a cluster state: options, nodes, resource instances and their operation history.
 *
 * Histories are read node by node. The history of a remote or guest node is meaningful only once its connection is
 * known to be up, which is recorded in another node's history. The nodes are therefore scanned repeatedly until no more
 * become readable, and the remaining ones are read last.
 */
import { type Cib, isTicketHeld, type NodeState, references, type RuleContext, type TicketState } from '@systole/cib';
import { wholeNumber } from '../config/values.ts';
import { register } from '../read-configuration/instances.ts';
import { build } from '../read-configuration/resource.ts';
import {
  type DraftInstance,
  type DraftNode,
  isGuest,
  noteRecheck,
  type Reader,
  withDescendants,
} from '../read-configuration/reader.ts';
import { readOptions } from '../config/options.ts';
import type { ClusterState, Ticket } from '../cluster-state/cluster-state.ts';
import { demandStop } from './active-nodes.ts';
import {
  banUnsupported,
  mayReadHistory,
  reportUnsupported,
  whyUnsupported,
} from '../read-configuration/unsupported-connections.ts';
import { containerIn } from './history-owner.ts';
import { healthColour, healthScore } from './node-health.ts';
import { linkConnection, linkLauncher, linkRemovedLaunched } from '../read-configuration/connections.ts';
import { compareNodeNames, readConfiguredNodes, readRemoteNodes } from '../read-configuration/nodes.ts';
import { isCutOff, readNodeState, readRemoteOnline, readRemoteState } from './node-state.ts';
import { restoreRemovedGuest } from './removed-guests.ts';
import { fenceIfLost } from './fencing.ts';
import { readResourceHistory } from './resource-history.ts';
import { RecordedHistory } from '../cluster-state/recorded-history.ts';

export interface ReadOptions {
  /** Time zone for dates in rules. Default: UTC. */
  readonly timeZone?: string;
}

/**
 * A pure function: the same CIB and time give the same cluster state. `now` is in milliseconds since the Unix epoch.
 */
export function readClusterState(cib: Cib, now: number, options: ReadOptions = {}): ClusterState {
  const reader = startReader(cib, now, options);
  readConfiguredNodes(reader);
  readResources(reader);
  for (const ticket of cib.status.tickets) reader.tickets.set(ticket.id, readTicket(reader, ticket));
  readStatus(reader);
  return finish(reader, now);
}

function startReader(cib: Cib, nowMs: number, { timeZone }: ReadOptions): Reader {
  const now = Math.floor(nowMs / 1000);
  const changes: number[] = [];
  const ruleContext: RuleContext = {
    now,
    references: references(cib.configuration),
    ...(timeZone === undefined ? {} : { timeZone }),
    noteChange: (at) => changes.push(at),
  };
  const reader: Reader = {
    cib,
    now,
    ruleContext: { ...ruleContext, noteChange: (at) => noteRecheck(reader, at, 'a rule changes its outcome') },
    options: readOptions(cib, ruleContext),
    hasQuorum: cib.header.hasQuorum === true,
    nodes: [],
    nodeByName: new Map(),
    nodeById: new Map(),
    roots: [],
    instanceById: new Map(),
    recorded: new RecordedHistory(cib),
    tickets: new Map(),
    templateUsers: new Map(),
    demands: [],
    stops: new Map(),
    activeRecurring: [],
    failedOperations: [],
    failedKeys: new Map(),
    postponedChecks: [],
    rescheduled: new Set(),
    displaced: new Map(),
    readScores: [],
    containersToStop: [],
    messages: [],
    withOwnAllowed: new Set(),
    settings: new Map(),
  };
  for (const at of changes) noteRecheck(reader, at, 'a rule changes its outcome');
  return reader;
}

function readResources(reader: Reader): void {
  const implied = readRemoteNodes(reader);
  for (const resource of [...reader.cib.configuration.resources, ...implied]) {
    const draft = build(reader, resource);
    if (draft === undefined) continue;
    reader.roots.push(draft);
    register(reader, draft);
  }
  for (const root of reader.roots) {
    linkLauncher(reader, root);
    linkConnection(reader, root);
    banUnsupported(reader, root);
  }
  reportUnsupported(reader);
  reader.roots.sort((a, b) => b.priority - a.priority);
  if (reader.options.isFencingEnabled && !reader.options.hasFencing) {
    const text = 'fencing is enabled, but no fence device is configured: no resource will be started or stopped';
    reader.messages.push({ level: 'error', text });
  }
}

function readTicket(reader: Reader, state: TicketState): Ticket {
  const lastGranted = wholeNumber(state.lastGranted);
  return {
    id: state.id,
    isGranted: mayActOn(reader, state),
    isStandby: state.isStandby === true,
    ...(lastGranted === undefined ? {} : { lastGranted }),
  };
}

/**
 * Whether this site holds a ticket. An expired ticket counts as lost: the ticket manager may grant it to another site,
 * and if the local ticket manager has died, nothing revokes it here. (Pacemaker would run the dependent resources at
 * both sites.) The controller recomputes at the expiry time.
 */
function mayActOn(reader: Reader, state: TicketState): boolean {
  const isHeld = isTicketHeld(state, reader.now);
  if (state.isGranted === true && !isHeld) {
    const text = `ticket ${state.id} was not renewed in time and counts as lost, because another site may hold it by now`;
    reader.messages.push({ level: 'error', text });
  }
  return isHeld;
}

function nodeOf(reader: Reader, state: NodeState): DraftNode | undefined {
  return reader.nodeById.get(state.id.toLowerCase()) ?? reader.nodeByName.get((state.name ?? '').toLowerCase());
}

function readStatus(reader: Reader): void {
  const states = reader.cib.status.nodes;
  for (const state of states) {
    const node = nodeOf(reader, state);
    if (node !== undefined) readNodeState(reader, state, node);
  }
  // Reading a history can create a node, that of a removed connection.
  const readWhere = (mayRead: (node: DraftNode) => boolean): boolean => {
    let hasRead = false;
    for (const state of states) {
      const node = state.name === undefined ? undefined : nodeOf(reader, state);
      if (node === undefined || node.isRead || !mayRead(node)) continue;
      readNodeHistory(reader, state, node);
      hasRead = true;
    }
    return hasRead;
  };
  const isReadable = (node: DraftNode): boolean => isReady(reader, node);
  while (readWhere(isReadable));
  for (const state of states) if (nodeOf(reader, state)?.connection === undefined) restoreRemovedGuest(reader, state);
  readWhere((node) => reader.options.isFencingEnabled || isReadable(node) || isCutOff(reader, node));
  for (const container of reader.containersToStop) {
    const place = currentNode(container);
    if (place !== undefined) demandStop(reader, container, place);
  }
  for (const node of reader.nodes) {
    if (node.kind === 'member') continue;
    if (node.isShutdown && node.connection !== undefined) node.connection.wantedRole = 'Stopped';
    if (!node.isRead) readRemoteOnline(node);
    node.isUnprobed = isUnprobed(reader, node);
  }
}

const isUnprobed = ({ options }: Reader, node: DraftNode): boolean =>
  options.isLive &&
  isGuest(node) &&
  node.recorded === undefined &&
  node.connection !== undefined &&
  whyUnsupported(options, node.connection) === undefined;

/** Whether enough is known about the node to read its history. */
function isReady(reader: Reader, node: DraftNode): boolean {
  const { isFencingEnabled, hasShutdownLock } = reader.options;
  const { connection } = node;
  if (node.kind === 'member') return isFencingEnabled || hasShutdownLock || node.isOnline;
  if (isGuest(node)) return connection?.role === 'Started' && connection.launcher?.role === 'Started';
  return connection !== undefined && (hasShutdownLock || connection.role === 'Started');
}

function readNodeHistory(reader: Reader, state: NodeState, node: DraftNode): void {
  if (node.kind !== 'member') {
    readRemoteOnline(node);
    node.isCutOff = isCutOff(reader, node);
    readRemoteState(reader, state, node);
  }
  node.isRead = true;
  // Resources that may have migrated here were recorded before the connection's state was known.
  if (node.kind !== 'member') for (const instance of node.running) fenceIfLost(reader, instance, node);
  const launched: (readonly [DraftInstance, string])[] = [];
  // Without fencing, nothing counts as running on an offline member, so read only its shutdown locks.
  const isOnlyLocks = node.kind === 'member' && !node.isOnline && !reader.options.isFencingEnabled;
  for (const recorded of state.history) {
    const history = isOnlyLocks ? { ...recorded, operations: [] } : recorded;
    if (!mayReadHistory(reader, history)) continue;
    const instance = readResourceHistory(reader, node, history);
    const container = instance?.isRemovedLaunched === true ? containerIn(history) : undefined;
    if (instance !== undefined && container !== undefined) launched.push([instance, container]);
  }
  for (const [instance, container] of launched) {
    if (instance.kind === 'primitive') linkRemovedLaunched(reader, instance, container);
  }
}

/**
 * The node treated as a resource's current location: the source of a partial migration; otherwise the first clean
 * online node, if the resource does not require fencing; otherwise the first active node.
 */
export function currentNode<N extends { readonly isOnline: boolean; readonly isUnclean: boolean }>(instance: {
  readonly activeNodes: readonly N[];
  readonly needsFencing: boolean;
  readonly partialMigration?: { readonly source: N } | undefined;
}): N | undefined {
  const [first] = instance.activeNodes;
  const source = instance.partialMigration?.source;
  if (source !== undefined) return instance.activeNodes.find((node) => node === source) ?? first;
  if (instance.needsFencing) return first;
  return instance.activeNodes.find((node) => node.isOnline && !node.isUnclean) ?? first;
}

/** Sorts and indexes the nodes and instances, and returns them as an immutable cluster state. */
function finish(reader: Reader, nowMs: number): ClusterState {
  reader.nodes.sort((a, b) => compareNodeNames(a.name, b.name));
  for (const [index, node] of reader.nodes.entries()) {
    node.index = index;
    node.healthScore = healthScore(node.attributes, reader.options);
    const colour = healthColour(node.attributes, reader.options);
    if (colour !== undefined) node.health = colour;
  }
  const instances: DraftInstance[] = [];
  const byConfigId = new Map<string, DraftInstance[]>();
  for (const root of reader.roots) {
    for (const one of withDescendants(root)) {
      one.index = instances.length;
      instances.push(one);
      const same = byConfigId.get(one.configId);
      if (same === undefined) byConfigId.set(one.configId, [one]);
      else same.push(one);
    }
  }
  for (const resource of reader.cib.configuration.resources) noteTemplateUser(reader, resource);
  return {
    cib: reader.cib,
    now: reader.now,
    nowMs,
    ruleContext: reader.ruleContext,
    options: reader.options,
    hasQuorum: reader.hasQuorum,
    nodes: reader.nodes,
    nodeByName: new Map(reader.nodes.map((node) => [node.name, node])),
    nodeById: new Map(reader.nodes.map((node) => [node.id, node])),
    instances: instances,
    roots: reader.roots,
    instanceById: reader.instanceById,
    instancesByConfigId: byConfigId,
    templateUsers: reader.templateUsers,
    recorded: reader.recorded,
    tickets: reader.tickets,
    demands: reader.demands,
    activeRecurring: reader.activeRecurring,
    failedOperations: reader.failedOperations,
    postponedChecks: reader.postponedChecks,
    rescheduled: reader.rescheduled,
    readScores: reader.readScores,
    // A getter, because rules are also evaluated later, when actions are described, and can make the recheck time
    // earlier.
    get recheck() {
      return reader.recheck;
    },
    messages: reader.messages,
  };
}

function noteTemplateUser(reader: Reader, resource: Cib['configuration']['resources'][number]): void {
  switch (resource.kind) {
    case 'template':
      if (!reader.templateUsers.has(resource.id)) reader.templateUsers.set(resource.id, []);
      return;
    case 'primitive': {
      if (resource.template === undefined) return;
      const users = reader.templateUsers.get(resource.template) ?? [];
      reader.templateUsers.set(resource.template, users);
      users.push(resource.id);
      return;
    }
    case 'group':
      for (const member of resource.members) noteTemplateUser(reader, member);
      return;
    case 'clone':
      noteTemplateUser(reader, resource.member);
      return;
    case 'bundle':
      if (resource.primitive !== undefined) noteTemplateUser(reader, resource.primitive);
      return;
  }
}
