/**
 * Finds the instance that a recorded history belongs to. Histories of anonymous clones have no instance number, so an
 * instance is chosen: the one already active on that node, or else the first inactive one. If none is left, a removed
 * instance is created. A history that matches no configured resource becomes a removed resource, which is stopped. The
 * same applies to a numbered instance of a clone that has since become anonymous.
 *
 * Semantics: Pacemaker's unpack_find_resource(), find_anonymous_clone() and process_removed_resource().
 */
import {
  type AgentName,
  compareVersionTexts,
  INFINITY,
  machineName,
  type Operation,
  type Primitive,
  type ResourceHistory,
  resourceIdOf,
  stopTimeoutName,
} from '@systole/cib';
import { addReadScore } from '../read-configuration/allowed-nodes.ts';
import { addInstance, buildPrimitive, register } from '../read-configuration/instances.ts';
import {
  type DraftClone,
  type DraftGroup,
  type DraftInstance,
  type DraftNode,
  type DraftPrimitive,
  findNode,
  isGuest,
  type Reader,
  topDraft,
} from '../read-configuration/reader.ts';
import { createNode } from '../read-configuration/nodes.ts';
import { linkConnection } from '../read-configuration/connections.ts';

/** The instance that owns a history; undefined if its name does not match a configured primitive. */
export function findInstance(reader: Reader, node: DraftNode, history: ResourceHistory): DraftPrimitive | undefined {
  const { id: name } = history;
  const removed = reader.displaced.get(name);
  if (removed !== undefined) return removed;
  const direct = reader.instanceById.get(name);
  if (direct !== undefined && direct.kind !== 'primitive') return undefined;
  const known = direct ?? anonymousWithNumber(reader, name);
  if (known === undefined) return undefined;
  const top = topDraft(known, false);
  if (top.kind === 'clone' && !top.isUnique && hadOwnName(history)) return undefined;
  const found = top.kind === 'clone' && !top.isUnique ? instanceOnNode(reader, node, top, name) : known;
  if (found !== undefined && name !== found.id && name !== found.historyId) found.historyId = name;
  return found;
}

/** Since this Pacemaker feature set, only unique instances have a number in the history. */
const numbersOnlyUnique = '3.1.0';

const hadOwnName = ({ id, operations }: ResourceHistory): boolean =>
  resourceIdOf(id) !== id &&
  operations.some(
    ({ featureSet }) => featureSet !== undefined && compareVersionTexts(featureSet, numbersOnlyUnique) >= 0,
  );

function anonymousWithNumber(reader: Reader, name: string): DraftPrimitive | undefined {
  const first = reader.instanceById.get(`${resourceIdOf(name)}:0`);
  return first?.kind === 'primitive' && !first.isUnique ? first : undefined;
}

function instanceOnNode(reader: Reader, node: DraftNode, clone: DraftClone, name: string): DraftPrimitive | undefined {
  const bundle = clone.parent?.kind === 'bundle' ? clone.parent : undefined;
  if (bundle === undefined) return anonymousOnNode(reader, node, clone, resourceIdOf(name));
  const child = bundle.replicas.find((replica) => replica.node === node)?.child;
  // A surplus replica's resource is still an instance of the clone, so that it is demoted before another is promoted.
  return child ?? (reader.options.isLive ? removedInstance(reader, clone, resourceIdOf(name)) : undefined);
}

/** The node where the instance or any of its members is active or pending. A clone instance has at most one. */
function placeOf(instance: DraftPrimitive | DraftGroup): DraftNode | undefined {
  if (instance.kind === 'primitive') return instance.activeNodes[0] ?? instance.pending?.node;
  for (const member of instance.children) {
    const place = member.activeNodes[0] ?? member.pending?.node;
    if (place !== undefined) return place;
  }
  return undefined;
}

const memberNamed = (instance: DraftPrimitive | DraftGroup, configId: string): DraftPrimitive | undefined =>
  (instance.kind === 'group' ? instance.children : [instance]).find((member) => member.configId === configId);

function anonymousOnNode(reader: Reader, node: DraftNode, clone: DraftClone, configId: string): DraftPrimitive {
  let found: DraftPrimitive | undefined;
  let free: DraftPrimitive | undefined;
  let hasSeveral = false;
  for (const child of clone.children) {
    const place = placeOf(child);
    if (place !== undefined) {
      if (place !== node) continue;
      found = memberNamed(child, configId);
      // A second history on the same node, from when instances were numbered. It becomes a removed instance.
      if (found !== undefined && found.activeNodes.length > 0) {
        found = undefined;
        hasSeveral = true;
      }
      if (found !== undefined) break;
    } else if (!hasSeveral && free === undefined && !child.isBlocked) {
      free = memberNamed(child, configId);
      if (free?.pending !== undefined && free.pending.node !== node) free = undefined;
    }
  }
  if (found === undefined && !hasSeveral) found = free;
  if (found !== undefined && !mayUseInstanceNumber(reader, found, node, clone)) found = undefined;
  return found ?? removedInstance(reader, clone, configId);
}

/**
 * Whether a history on this node may use up an instance number. An unclean node must not use one for a resource that
 * does not require fencing, because that would keep another node from starting the instance, unless `clone-max` covers
 * every node.
 */
function mayUseInstanceNumber(reader: Reader, instance: DraftPrimitive, node: DraftNode, clone: DraftClone): boolean {
  const isDoubtful = !node.isOnline || node.isUnclean;
  return instance.needsFencing || !isDoubtful || isGuest(node) || clone.max === reader.nodes.length;
}

function removedInstance(reader: Reader, clone: DraftClone, configId: string): DraftPrimitive {
  const child = addInstance(reader, clone);
  const member = child === undefined ? undefined : memberNamed(child, configId);
  if (child === undefined || member === undefined) throw new RangeError(`no instance of ${clone.id} for ${configId}`);
  register(reader, child);
  return member;
}

/**
 * The launcher that a resource was started in. Pacemaker records it on the resource, Systole on the start operation.
 */
export const containerIn = ({ container, operations }: ResourceHistory): string | undefined =>
  container ?? operations.map(({ other }) => other?.[machineName]).find((name) => name !== undefined);

/**
 * Creates a resource that exists only in the history. It is stopped, or left unmanaged if `stop-removed-resources` is
 * false.
 */
export function removedResource(reader: Reader, history: ResourceHistory): DraftPrimitive {
  const agent: AgentName = { class: 'ocf', type: 'unknown', ...history.agent };
  const container = containerIn(history);
  const config: Primitive = {
    kind: 'primitive',
    id: history.id,
    agent,
    meta: container === undefined ? [] : [{ pairs: [{ name: 'container', value: container }] }],
    parameters: [],
    operations: { list: recordedStop(reader, history.id) },
    utilization: [],
  };
  const draft = buildPrimitive(reader, config, undefined, undefined);
  if (draft === undefined) throw new RangeError(`no resource for the history of ${history.id}`);
  draft.isRemoved = true;
  if (reader.instanceById.has(draft.id)) {
    draft.id = `${history.id}:removed`;
    reader.displaced.set(history.id, draft);
    draft.historyId = history.id;
  }
  const successor = configuredAs(reader, history.id);
  if (successor !== undefined) {
    draft.isManaged = successor.isManaged;
    draft.isMaintenance = successor.isMaintenance;
  }
  // A removed fence device counts until its history is deleted, so that resources stay managed while the operator
  // replaces it.
  if (draft.isFenceDevice) reader.options = { ...reader.options, hasFencing: true };
  if (draft.isConnection) {
    const node =
      findNode(reader, draft.id) ?? createNode(reader, { id: draft.id, name: draft.id, type: 'remote', score: 0 });
    linkConnection(reader, draft);
    node.isShutdown = true;
  }
  if (container !== undefined) draft.isRemovedLaunched = true;
  reader.roots.push(draft);
  register(reader, draft);
  if (reader.options.stopsRemoved) addReadScore(reader, draft, undefined, -INFINITY, 'it is no longer configured');
  else draft.isManaged = false;
  return draft;
}

/**
 * The stop timeout recorded when the resource was started. It also applies to demotion, which is often a stop and a
 * start.
 */
function recordedStop(reader: Reader, name: string): readonly Operation[] {
  for (const node of reader.recorded.nodes) {
    for (const { other } of reader.recorded.of(name, node)?.operations ?? []) {
      const timeoutMs = other?.[stopTimeoutName];
      if (timeoutMs !== undefined)
        return ['stop', 'demote'].map((operation) => ({
          name: operation,
          timeout: `${timeoutMs}ms`,
          parameters: [],
          meta: [],
        }));
    }
  }
  return [];
}

/**
 * The configured resource that now has this name but cannot be the same instance, because the kind of clone has
 * changed.
 */
function configuredAs(reader: Reader, name: string): DraftInstance | undefined {
  const base = resourceIdOf(name);
  const found = reader.instanceById.get(base) ?? reader.instanceById.get(`${base}:0`);
  return found?.isRemoved === false ? found : undefined;
}

/** The resource that an instance's failures count against. All instances of an anonymous clone share their failures. */
export function failureOwner(instance: DraftPrimitive): DraftInstance {
  return instance.isUnique ? instance : topDraft(instance, false);
}
