/**
 * Builds the status report for operators: each node with its state, and each resource with its role, nodes and flags.
 * The fields are those of `status` in the `systole-simulate/1` format.
 */
import {
  type CloneInstance,
  type GroupInstance,
  type Instance,
  type PrimitiveInstance,
  rank,
  type Replica,
  topOf,
  type Node,
  type NodeKind,
  isToBeStopped,
} from '../cluster-state/nodes-and-instances.ts';
import type { ClusterState } from '../cluster-state/cluster-state.ts';
import { currentNode } from './read-cluster-state.ts';

export interface StatusReport {
  readonly nodes: readonly NodeReport[];
  readonly resources: readonly ResourceReport[];
}

export interface NodeReport {
  readonly name: string;
  readonly kind: NodeKind;
  readonly state: 'online' | 'offline' | 'pending';
  readonly unclean?: true;
  readonly standby?: true;
  readonly maintenance?: true;
  readonly health?: 'yellow' | 'red';
}

type ResourceFlag =
  | 'failed'
  | 'removed'
  | 'disabled'
  | 'target-unpromoted'
  | 'unmanaged'
  | 'maintenance'
  | 'blocked'
  | 'unclean'
  | 'locked'
  | 'failure-ignored'
  | 'monitoring';

export interface ResourceReport {
  /** Includes the instance number only for unique clone instances. */
  readonly rsc: string;
  readonly role: string;
  /** Sorted by name. */
  readonly nodes: readonly string[];
  readonly flags: readonly ResourceFlag[];
  /** The clone, group or bundle that the resource is listed under. */
  readonly within?: string;
}

export interface ReportOptions {
  /** Show pending operations in the role, such as `Starting`. Default: true. */
  readonly showsPending?: boolean;
  /**
   * Include what Pacemaker's summary omits. Pacemaker lists only the active instances of an anonymous clone, without
   * flags. With this option, an inactive cloned resource gets one row, rows show `target-role=Unpromoted`, and a node's
   * maintenance is reported in every node state.
   */
  readonly isComplete?: boolean;
}

export function reportStatus(clusterState: ClusterState, options: ReportOptions = {}): StatusReport {
  const { showsPending = true, isComplete = false } = options;
  return {
    nodes: clusterState.nodes.map((node) => reportNode(node, isComplete)),
    resources: clusterState.roots.flatMap((root) => {
      const rows = reportRoot(root, showsPending);
      return isComplete && root.kind === 'clone' ? completed(root, rows) : rows;
    }),
  };
}

const members = (child: PrimitiveInstance | GroupInstance): readonly PrimitiveInstance[] =>
  child.kind === 'group' ? child.children : [child];

function completed(clone: CloneInstance, rows: readonly ResourceReport[]): readonly ResourceReport[] {
  const isUnwanted = clone.max === 0;
  const first = clone.isUnique ? undefined : clone.children.find(({ isRemoved }) => isUnwanted || !isRemoved);
  if (first === undefined) return rows;
  const unlisted = members(first).filter(({ configId }) => !rows.some(({ rsc }) => rsc === configId));
  if (isUnwanted) {
    const stopped = { role: 'Stopped', nodes: [], flags: ['disabled'], within: clone.id } as const;
    return [...rows, ...unlisted.map(({ configId }) => ({ rsc: configId, ...stopped }))];
  }
  const staysUnpromoted = members(first).some((one) => one.isDisabled && !isToBeStopped(one));
  const marked = (row: ResourceReport): ResourceReport =>
    staysUnpromoted && row.flags.length === 0 ? { ...row, flags: ['target-unpromoted'] } : row;
  return [...rows.map(marked), ...unlisted.map((one) => reportPrimitive(one, false, clone.id))];
}

/** Reports only a node's most urgent condition: unclean, then pending, standby, maintenance. */
function reportNode(node: Node, isComplete: boolean): NodeReport {
  const isPending = node.isPending && !node.isUnclean;
  const isStandby = !node.isUnclean && !node.isPending && node.isStandby;
  const isMaintenance = node.isMaintenance && (isComplete || !(node.isUnclean || node.isPending || isStandby));
  return {
    name: node.name,
    kind: node.kind,
    state: isPending ? 'pending' : node.isOnline ? 'online' : 'offline',
    ...(node.isUnclean ? { unclean: true } : {}),
    ...(isStandby ? { standby: true } : {}),
    ...(isMaintenance ? { maintenance: true } : {}),
    ...(node.health === undefined ? {} : { health: node.health }),
  };
}

function reportRoot(instance: Instance, showsPending: boolean): readonly ResourceReport[] {
  if (instance.isRemoved && !isActive(instance, true)) return [];
  switch (instance.kind) {
    case 'primitive':
      // Guest connections are implicit resources and are not shown.
      return instance.meta.get('internal_rsc') === 'true' ? [] : [reportPrimitive(instance, showsPending)];
    case 'group':
      return instance.children.map((member) => reportPrimitive(member, showsPending, instance.id));
    case 'clone':
      return reportClone(instance, showsPending);
    case 'bundle':
      return instance.replicas.map((replica) => reportReplica(replica, showsPending, instance.id));
  }
}

/** Whether the resource is or may be active on any node. With `all`, every part of it must be. */
export function isActive(instance: Instance, all: boolean): boolean {
  if (instance.kind !== 'primitive' && instance.kind !== 'bundle') {
    const children: readonly Instance[] = instance.children;
    return all
      ? children.length > 0 && children.every((one) => isActive(one, true))
      : children.some((one) => isActive(one, false));
  }
  if (instance.kind === 'bundle') {
    const parts = instance.replicas.flatMap((one) => [one.ip, one.child, one.container, one.remote]);
    const present = parts.filter((part) => part !== undefined);
    return all ? present.every((part) => isActive(part, true)) : present.some((part) => isActive(part, false));
  }
  return instance.activeNodes.some((node) => node.isUnclean || node.isOnline || !instance.isManaged);
}

function reportClone(clone: CloneInstance, showsPending: boolean): readonly ResourceReport[] {
  const rows: ResourceReport[] = [];
  for (const child of clone.children) {
    if (clone.isUnique) {
      if (isActive(child, false) || !clone.isRemoved)
        rows.push(...members(child).map((one) => reportPrimitive(one, showsPending, clone.id)));
      continue;
    }
    const host = listedHost(child, showsPending);
    if (host === undefined) {
      if (!isActive(child, false) && !(showsPending && members(child).some((one) => one.pending !== undefined)))
        continue;
      rows.push(
        ...members(child)
          .map((one) => reportPrimitive(one, showsPending, clone.id))
          .filter(isShown),
      );
      continue;
    }
    const isPromoted = members(child).some((one) => one.role === 'Promoted');
    const role = isPromoted ? 'Promoted' : clone.isPromotable ? 'Unpromoted' : 'Started';
    for (const one of members(child))
      rows.push({ rsc: one.configId, role, nodes: [host.name], flags: [], within: clone.id });
  }
  return rows;
}

const isShown = (row: ResourceReport): boolean => row.role !== 'Stopped' || row.flags.includes('failed');

/**
 * The node of a healthy, managed instance that is fully active on exactly one node; undefined for any other instance.
 */
function listedHost(child: PrimitiveInstance | GroupInstance, showsPending: boolean): Node | undefined {
  const all: readonly Instance[] = child.kind === 'group' ? [child, ...child.children] : [child];
  if (showsPending && child.kind === 'primitive' && child.pending !== undefined) return undefined;
  if (!isActive(child, true)) return undefined;
  if (all.some((one) => one.isRemoved || !one.isManaged || one.isFailed)) return undefined;
  const places = new Set(members(child).flatMap((one) => one.activeNodes));
  const [host] = places;
  return places.size === 1 && host !== undefined && (host.isOnline || !host.isUnclean) ? host : undefined;
}

const pendingRoles: Readonly<Record<string, string>> = {
  start: 'Starting',
  stop: 'Stopping',
  migrate_to: 'Migrating',
  migrate_from: 'Migrating',
  promote: 'Promoting',
  demote: 'Demoting',
};

/** The transitional role, such as `Starting`, while an operation that changes the role is pending. */
export const pendingRole = ({ pending }: PrimitiveInstance): string | undefined =>
  pendingRoles[pending?.operation ?? ''];

function reportPrimitive(instance: PrimitiveInstance, showsPending: boolean, within?: string): ResourceReport {
  const isRemovedRoot = instance.isRemoved && instance.parent === undefined;
  const name = isRemovedRoot || !instance.isUnique ? instance.configId : instance.id;
  return report(
    instance,
    name,
    currentNode(instance) ?? instance.pending?.node,
    showsPending,
    within ?? instance.parent?.id,
  );
}

/** A replica is reported under its guest node's name, with the bundled resource's role and the container's node. */
function reportReplica(replica: Replica, showsPending: boolean, bundle: string): ResourceReport {
  const subject = replica.child ?? replica.container;
  return report(
    subject,
    (replica.remote ?? replica.container).id,
    currentNode(replica.container),
    showsPending,
    bundle,
  );
}

function report(
  instance: PrimitiveInstance,
  name: string,
  current: Node | undefined,
  showsPending: boolean,
  within: string | undefined,
): ResourceReport {
  const isMultiple = instance.activeNodes.length > 1;
  const node = isMultiple ? undefined : (current ?? instance.lock?.node);
  const nodes = isMultiple ? instance.activeNodes : node === undefined ? [] : [node];
  const isPromotable = topOf(instance, false).isPromotable;
  const role = instance.role === 'Started' && isPromotable ? 'Unpromoted' : instance.role;
  const pending = instance.isFailed || !showsPending ? undefined : pendingRole(instance);
  const flags: ResourceFlag[] = [];
  if (instance.isRemoved) flags.push('removed');
  if (instance.isFailed) flags.push('failed');
  if (node !== undefined && !node.isOnline && node.isUnclean) flags.push('unclean');
  if (node !== undefined && node === instance.lock?.node) flags.push('locked');
  if (showsPending && instance.pending?.operation === 'monitor') flags.push('monitoring');
  if (instance.isDisabled) flags.push(isToBeStopped(instance) ? 'disabled' : 'target-unpromoted');
  if (instance.isBlocked) flags.push('blocked');
  else if (instance.isMaintenance) flags.push('maintenance');
  else if (!instance.isManaged) flags.push('unmanaged');
  if (instance.hasIgnoredFailure) flags.push('failure-ignored');
  return {
    rsc: name,
    role: pending ?? (rank(role) === 0 ? 'Stopped' : role),
    nodes: nodes.map((one) => one.name).toSorted(),
    flags: flags.toSorted(),
    ...(within === undefined ? {} : { within }),
  };
}
