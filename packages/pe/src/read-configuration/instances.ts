/**
 * Expands configured resources into instances: groups with their members, and clones with up to `clone-max` instances.
 * An invalid resource, such as an empty group or a promotable clone whose agent class cannot promote, is ignored and
 * reported.
 *
 * Semantics: Pacemaker's lib/pengine/{complex,group,clone,native}.c.
 */
import { type Clone, type Group, INFINITY, metaAttribute, type Primitive } from '@systole/cib';
import { defaultAllowed } from './allowed-nodes.ts';
import {
  type DraftClone,
  type DraftGroup,
  type DraftInstance,
  type DraftPrimitive,
  type Reader,
  topDraft,
  withDescendants,
} from './reader.ts';
import {
  agentsIn,
  allowsPromotion,
  allowsUnique,
  type PrimitiveSettings,
  readPrimitiveSettings,
  readSettings,
  rememberMetaSets,
  type Settings,
} from './resource-settings.ts';
import { NodeList } from '../cluster-state/node-list.ts';

/** The initial fields common to all kinds of instances. */
export function common(
  settings: Settings,
  configId: string,
  parent: DraftInstance | undefined,
  number: number | undefined,
) {
  return {
    index: -1,
    id: number === undefined ? configId : `${configId}:${number}`,
    configId,
    number,
    parent,
    meta: settings.meta,
    parameterSets: settings.parameterSets,
    memo: settings.memo,
    priority: settings.priority,
    stickiness: settings.stickiness,
    migrationThreshold: settings.migrationThreshold,
    failureTimeoutMs: settings.failureTimeoutMs,
    reconnectMs: 0,
    multipleActive: settings.multipleActive,
    isCritical: settings.isCritical,
    allowsMigration: settings.allowsMigration,
    needsQuorum: settings.needsQuorum,
    needsFencing: settings.needsFencing,
    needsUnfencing: settings.needsUnfencing,
    isUnique: settings.isUnique,
    isPromotable: settings.isPromotable,
    hasNotify: settings.hasNotify,
    isRemoved: false,
    isManaged: settings.isManaged,
    isMaintenance: settings.isMaintenance,
    isBlocked: false,
    isFailed: false,
    mustStopIfFailed: false,
    hasIgnoredFailure: false,
    isDisabled: settings.isDisabled,
    role: 'Stopped',
    wantedRole: settings.wantedRole,
    hasExclusiveProbes: false,
  } as const;
}

/**
 * A primitive's settings, cached so that all instances of a clone share them. A configured primitive has only one
 * parent, so they never differ.
 */
function settingsFor(
  reader: Reader,
  primitive: Primitive,
  parent: DraftInstance | undefined,
): PrimitiveSettings | undefined {
  const known = reader.settings.get(primitive) as PrimitiveSettings | undefined;
  if (known !== undefined) return known;
  const isInClone = parent !== undefined && topDraft(parent, false).kind === 'clone';
  const settings = readPrimitiveSettings(reader, primitive, parent, isInClone);
  if (settings !== undefined) reader.settings.set(primitive, settings);
  return settings;
}

export function buildPrimitive(
  reader: Reader,
  primitive: Primitive,
  parent: DraftInstance | undefined,
  number: number | undefined,
): DraftPrimitive | undefined {
  const settings = settingsFor(reader, primitive, parent);
  if (settings === undefined) return undefined;
  if (parent !== undefined && topDraft(parent, false).isPromotable && !allowsPromotion(settings.agent)) {
    const text = `${primitive.id} cannot be promoted: agents of class ${settings.agent.class} do not support promotion`;
    reader.messages.push({ level: 'error', text });
    return undefined;
  }
  // List every field instead of spreading `common`: there are many primitives, and V8 is fastest when they share one
  // shape.
  return {
    kind: 'primitive',
    index: -1,
    id: number === undefined ? primitive.id : `${primitive.id}:${number}`,
    configId: primitive.id,
    number,
    historyId: undefined,
    parent,
    children: [],
    meta: settings.meta,
    parameterSets: settings.parameterSets,
    memo: settings.memo,
    priority: settings.priority,
    stickiness: settings.stickiness,
    migrationThreshold: settings.migrationThreshold,
    failureTimeoutMs: settings.failureTimeoutMs,
    reconnectMs: settings.reconnectMs,
    multipleActive: settings.multipleActive,
    isCritical: settings.isCritical,
    allowsMigration: settings.allowsMigration,
    needsQuorum: settings.needsQuorum,
    needsFencing: settings.needsFencing,
    needsUnfencing: settings.needsUnfencing,
    isUnique: settings.isUnique,
    isPromotable: settings.isPromotable,
    hasNotify: settings.hasNotify,
    isRemoved: false,
    isManaged: settings.isManaged,
    isMaintenance: settings.isMaintenance,
    isBlocked: false,
    isFailed: false,
    mustStopIfFailed: false,
    hasIgnoredFailure: false,
    isDisabled: settings.isDisabled,
    role: 'Stopped',
    wantedRole: settings.wantedRole,
    activeNodes: [],
    probedNodes: new NodeList(),
    allowed: defaultAllowed(reader, settings.isConnection && settings.meta.has('container')),
    hasExclusiveProbes: false,
    agent: settings.agent,
    operations: settings.operations,
    utilization: settings.utilization,
    isFenceDevice: settings.isFenceDevice,
    isConnection: settings.isConnection,
    allowsNestedRemote: false,
    isReplicaContainer: false,
    isRemovedLaunched: false,
    launcher: undefined,
    launched: [],
    pending: undefined,
    hasPendingStart: false,
    lock: undefined,
    partialMigration: undefined,
    danglingSources: [],
    histories: [],
    lastFailures: new Map(),
  };
}

export function buildGroup(
  reader: Reader,
  group: Group,
  parent: DraftInstance | undefined,
  number: number | undefined,
): DraftGroup | undefined {
  let settings = reader.settings.get(group) as Settings | undefined;
  if (settings === undefined) {
    const isInClone = parent !== undefined;
    settings = readSettings(
      reader,
      { id: group.id, meta: group.meta, parameters: group.parameters, isInClone },
      parent,
    );
    reader.settings.set(group, settings);
  }
  const draft: DraftGroup = {
    ...common(settings, group.id, parent, number),
    kind: 'group',
    children: [],
    activeNodes: [],
    probedNodes: new NodeList(),
    allowed: defaultAllowed(reader, false),
    isOrdered: metaAttribute(settings.meta, 'ordered') ?? true,
    isColocated: metaAttribute(settings.meta, 'collocated'),
  };
  rememberMetaSets(reader, draft, group.meta);
  for (const member of group.members) {
    const child = buildPrimitive(reader, member, draft, number);
    if (child !== undefined) draft.children.push(child);
  }
  if (draft.children.length === 0) {
    reader.messages.push({ level: 'error', text: `${group.id} is ignored: a group needs at least one member` });
    return undefined;
  }
  return draft;
}

export function buildClone(reader: Reader, clone: Clone, parent: DraftInstance | undefined): DraftClone | undefined {
  const sets = clone.isLegacyMaster === true ? [...clone.meta, legacyMaster] : clone.meta;
  const agents = agentsIn(reader, clone.member);
  // This agent learns from notifications that a split brain has ended.
  const notifiesByDefault = agents.some((agent) => agent?.provider === 'systole' && agent.type === 'notify');
  const settings = readSettings(
    reader,
    { id: clone.id, meta: sets, parameters: clone.parameters, isInClone: true, notifiesByDefault },
    parent,
  );
  const { meta } = settings;
  const isUnique = settings.isUnique && agents.every(allowsUnique);
  const nodeMax = metaAttribute(meta, 'clone-node-max');
  const nodeCount = Math.max(1, reader.nodes.length);
  const max = boundedInstances(reader, clone.id, metaAttribute(meta, 'clone-max') ?? nodeCount);
  const isForcedAnonymous = settings.isUnique && !isUnique;
  const draft: DraftClone = {
    ...common(settings, clone.id, parent, undefined),
    kind: 'clone',
    isUnique,
    children: [],
    activeNodes: [],
    probedNodes: new NodeList(),
    allowed: defaultAllowed(reader, false),
    max: isForcedAnonymous ? Math.min(max, reader.nodes.length) : max,
    nodeMax: isUnique ? nodeMax : Math.min(nodeMax, 1),
    promotedMax: settings.isPromotable ? metaAttribute(meta, 'promoted-max') : 0,
    promotedNodeMax: settings.isPromotable ? metaAttribute(meta, 'promoted-node-max') : 0,
    min: metaAttribute(meta, 'clone-min'),
    isOrdered: metaAttribute(meta, 'ordered') ?? false,
    isInterleaved: metaAttribute(meta, 'interleave'),
    made: 0,
  };
  rememberMetaSets(reader, draft, isForcedAnonymous ? [...sets, anonymous] : sets);
  if (!meta.has('resource-stickiness')) meta.set('resource-stickiness', '1');
  meta.set('globally-unique', String(isUnique));
  membersOf.set(draft, clone.member);
  // Even with `clone-max=0` there is one instance, to which any recorded history is attached.
  for (let number = 0; number < Math.max(1, draft.max); number += 1) {
    if (addInstance(reader, draft) === undefined) return undefined;
  }
  return draft;
}

/**
 * Far more instances than any real cluster has. A typo in `clone-max` must not cost minutes of CPU time and all memory.
 */
const instancesMax = 10_000;

export function boundedInstances(reader: Reader, id: string, wanted: number): number {
  if (wanted <= instancesMax) return wanted;
  const text = `${id}: ${wanted} instances exceed the limit of ${instancesMax}; using the limit instead`;
  reader.messages.push({ level: 'error', text });
  return instancesMax;
}

const legacyMaster = { pairs: [{ name: 'promotable', value: 'true' }], score: INFINITY };

/** Forces anonymous instances if a clone requests unique ones but its agents cannot distinguish instances. */
const anonymous = { pairs: [{ name: 'globally-unique', value: 'false' }], score: INFINITY };

/** The configured resource that each clone replicates. */
const membersOf = new WeakMap<DraftClone, Primitive | Group>();

/** Creates a clone's next instance. Instances beyond `clone-max` are marked as removed. */
export function addInstance(reader: Reader, clone: DraftClone): DraftPrimitive | DraftGroup | undefined {
  const member = membersOf.get(clone);
  if (member === undefined) return undefined;
  const child =
    member.kind === 'group'
      ? buildGroup(reader, member, clone, clone.made)
      : buildPrimitive(reader, member, clone, clone.made);
  if (child === undefined) return undefined;
  if (clone.made >= clone.max) for (const one of withDescendants(child)) one.isRemoved = true;
  child.meta.set('clone-max', String(clone.max));
  clone.made += 1;
  clone.children.push(child);
  return child;
}

/** Adds an instance and its descendants to the index by id. If an id is duplicated, the first instance wins. */
export function register(reader: Reader, instance: DraftInstance): void {
  for (const one of withDescendants(instance)) {
    if (!reader.instanceById.has(one.id)) reader.instanceById.set(one.id, one);
  }
}
