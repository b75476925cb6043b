/** The state of nodes and resources as plain rows, in the `systole-simulate/1` format. */
import { byCodeUnit, defined } from '@systole/kernel';
import {
  type CloneInstance,
  type ClusterState,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  type Replica,
  topOf,
} from '../observe/cluster-state.ts';

export interface StatusReport {
  readonly nodes: readonly NodeReport[];
  readonly resources: readonly ResourceReport[];
}

export interface NodeReport {
  readonly name: string;
  readonly kind: Node['kind'];
  readonly state: 'online' | 'offline' | 'pending';
  readonly unclean?: true;
  readonly standby?: true;
  readonly maintenance?: true;
  readonly health?: 'yellow' | 'red';
}

export interface ResourceReport {
  readonly rsc: string;
  readonly role: string;
  readonly nodes: readonly string[];
  readonly flags: readonly Flag[];
  /** The outermost group, clone or bundle. */
  readonly within?: string;
}

export interface ReportOptions {
  /** Show operations in flight. The default is true. */
  readonly showsPending?: boolean;
  /** Include what the format of `crm_simulate` omits, such as clones without an active instance. */
  readonly isComplete?: boolean;
}

export const reportStatus = ({ nodes, roots }: ClusterState, options: ReportOptions = {}): StatusReport => ({
  nodes: nodes.map((node) => nodeRow(node, options)),
  resources: roots.flatMap((root) => rowsOf(root, options)),
});

function nodeRow(node: Node, { isComplete }: ReportOptions): NodeReport {
  const { name, kind, isUnclean, isPending, isOnline, health } = node;
  const isSettled = !isUnclean && !isPending;
  return {
    name,
    kind,
    state: isPending && !(isUnclean && isOnline) ? 'pending' : isOnline ? 'online' : 'offline',
    ...(isUnclean && { unclean: true }),
    ...(node.isStandby && isSettled && (isComplete === true || node.status !== undefined) && { standby: true }),
    ...(node.isMaintenance && (isComplete === true || (isSettled && !node.isStandby)) && { maintenance: true }),
    ...defined({ health }),
  };
}

/** Whether any part of the resource, or every part, is or may be running. */
export function isActive(instance: Instance, all: boolean): boolean {
  const runs = ({ activeNodes, isManaged }: PrimitiveInstance): boolean =>
    activeNodes.some((node) => node.isOnline || node.isUnclean || !isManaged);
  return all ? primitivesOf(instance).every(runs) : primitivesOf(instance).some(runs);
}

const pendingRoles: Readonly<Record<string, string>> = {
  start: 'Starting',
  stop: 'Stopping',
  promote: 'Promoting',
  demote: 'Demoting',
  migrate_to: 'Migrating',
  migrate_from: 'Migrating',
};

export const pendingRole = ({ pending }: PrimitiveInstance): string | undefined =>
  pending && pendingRoles[pending.operation];

/** In alphabetical order, which is the order in a row. */
const flagTests = {
  blocked: (one) => one.isBlocked,
  disabled: (one) => one.targetRole === 'Stopped',
  failed: (one) => one.isFailed,
  'failure-ignored': (one) => one.hasIgnoredFailure,
  locked: (one) => one.lock !== undefined && one.copies.length === 0,
  maintenance: (one) => one.isMaintenance && !one.isBlocked,
  monitoring: (one) => one.pending?.operation === 'monitor',
  removed: (one) => one.isRemoved,
  'target-unpromoted': (one) => one.targetRole === 'Unpromoted',
  unclean: ({ activeNodes }) =>
    activeNodes.length === 1 && activeNodes.every((node) => node.isUnclean && !node.isOnline),
  unmanaged: (one) => !one.isManaged && !one.isMaintenance && !one.isBlocked,
} satisfies Record<string, (instance: PrimitiveInstance) => boolean>;

type Flag = keyof typeof flagTests;

const allFlags = Object.keys(flagTests) as readonly Flag[];

const namesOf = (nodes: readonly Node[]): readonly string[] => nodes.map(({ name }) => name).toSorted(byCodeUnit);

function primitiveRow(instance: PrimitiveInstance, { showsPending = true }: ReportOptions): ResourceReport {
  const { role, activeNodes, lock } = instance;
  const pending = showsPending && !instance.isFailed ? pendingRole(instance) : undefined;
  const reserved = (lock ?? instance.pending)?.node;
  return {
    rsc: instance.isUnique ? instance.id : instance.configId,
    role: pending ?? (role === 'Unknown' ? 'Stopped' : role),
    nodes: namesOf(activeNodes.length === 0 && reserved !== undefined ? [reserved] : activeNodes),
    flags: allFlags.filter((flag) => flagTests[flag](instance) && (showsPending || flag !== 'monitoring')),
    ...(instance.parent !== undefined && { within: topOf(instance, true).id }),
  };
}

function rowsOf(instance: Instance, options: ReportOptions): readonly ResourceReport[] {
  if (instance.isRemoved && !isActive(instance, false)) return [];
  if (instance.kind === 'bundle') return instance.replicas.map((replica) => replicaRow(replica, options));
  if (instance.kind === 'clone' && !instance.isUnique) return anonymousRows(instance, options);
  if (instance.kind !== 'primitive') return instance.children.flatMap((child) => rowsOf(child, options));
  return instance.meta.has('internal_rsc') ? [] : [primitiveRow(instance, options)];
}

/** A replica is shown as one resource, on its container's node. */
function replicaRow({ container, remote, child }: Replica, options: ReportOptions): ResourceReport {
  const row = primitiveRow(child ?? container, options);
  const flags = allFlags.filter((flag) =>
    flag === 'unclean' ? flagTests.unclean(container) : row.flags.includes(flag),
  );
  return { ...row, rsc: (remote ?? container).id, nodes: namesOf(container.activeNodes), flags };
}

/** Anonymous instances have no identity, so only the active ones are listed, and only troubled ones have flags. */
function anonymousRows(clone: CloneInstance, options: ReportOptions): readonly ResourceReport[] {
  const { isComplete = false } = options;
  const isListed = (one: Instance): boolean => (isComplete ? one.activeNodes.length > 0 : isActive(one, false));
  const rows = clone.children.filter(isListed).flatMap((child) => {
    const members = primitivesOf(child)
      .filter(isListed)
      .map((one) => primitiveRow(one, options));
    const isHealthy =
      isActive(child, true) &&
      members.every(({ flags }) => flags.every((flag) => flag === 'disabled' || flag === 'target-unpromoted'));
    return isHealthy
      ? members.map((row) => ({ ...row, flags: row.flags.filter((flag) => isComplete && flag !== 'disabled') }))
      : members;
  });
  if (!isComplete) return rows;
  const listed = new Set(rows.map(({ rsc }) => rsc));
  const missing = clone.children
    .slice(0, 1)
    .flatMap(primitivesOf)
    .filter(({ configId }) => !listed.has(configId));
  const stoppedRow = (one: PrimitiveInstance): ResourceReport => ({
    ...primitiveRow(one, options),
    role: 'Stopped',
    nodes: [],
    ...(clone.max === 0 && { flags: ['disabled'] }),
  });
  return [...rows, ...missing.map(stoppedRow)];
}
