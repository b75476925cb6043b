/** Connects the instances with each other and with their nodes, and applies the rules that need those links. */
import { addScores } from '@systole/cib';
import type { Cause } from './cause.ts';
import {
  type ClusterState,
  type Draft,
  type Instance,
  isPrimitive,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
} from './cluster-state.ts';
import { launcherOf } from './connected-nodes.ts';
import type { Observer } from './observer.ts';
import { hasRefusedStop, keepInService } from './refused-stops.ts';

type Index = Pick<ClusterState, 'instances' | 'primitives' | 'instanceById' | 'instancesByConfigId'>;

export function linkInstances(observer: Observer, roots: readonly Instance[]): Index {
  const instances: Instance[] = [];
  const adopt = (instance: Draft<Instance>, parent: Instance['parent']): void => {
    instance.index = instances.push(instance) - 1;
    instance.parent = parent;
    if (instance.kind !== 'primitive') for (const child of instance.children) adopt(child, instance);
    if (instance.kind !== 'bundle') return;
    for (const replica of instance.replicas)
      for (const part of [replica.ip, replica.container, replica.remote, replica.child])
        if (part !== undefined) Object.assign(part, { replica });
  };
  for (const root of roots) adopt(root, undefined);

  const instanceById = new Map<string, Instance>();
  // A removed resource can have the name of a configured instance, which takes precedence.
  for (const instance of instances) if (!instanceById.has(instance.id)) instanceById.set(instance.id, instance);
  const primitives = instances.filter(isPrimitive);
  const running = observer.nodes.map((): PrimitiveInstance[] => []);
  for (const instance of primitives) {
    for (const { index } of instance.activeNodes) running[index]?.push(instance);
    if (instance.isConnection) linkConnection(instance, observer.nodeByName.get(instance.id));
    linkLauncher(observer, instance, instanceById);
    if (instance.copies.length > 1) handleDuplicates(instance);
    if (hasRefusedStop(instance)) (isLeaving(instance) ? block : keepInService)(instance);
    if (instance.isBlocked) block(instance);
  }
  for (const node of observer.nodes) Object.assign(node, { running: running[node.index] });
  return {
    instances,
    primitives,
    instanceById,
    instancesByConfigId: Map.groupBy(instances, ({ configId }) => configId),
  };
}

/** No clients can be served by a resource that was deleted, or on a node that is shutting down. */
const isLeaving = ({ isRemoved, activeNodes }: PrimitiveInstance): boolean =>
  isRemoved || activeNodes.some(({ isShutdown }) => isShutdown);

function linkConnection(connection: Draft<PrimitiveInstance>, node: Draft<Node> | undefined): void {
  if (node === undefined || node.kind === 'member') return;
  node.connection = connection;
  connection.connectedNode = node;
  if (node.whyUnsupported !== undefined)
    connection.bans = [{ node: undefined, reason: { type: 'unsupported', detail: node.whyUnsupported } }];
  if (node.isShutdown) connection.roleLimit = { role: 'Stopped', reason: { type: 'shuttingDown', node } };
}

/** Whether a guest must be emptied and disconnected, so that it can be connected to its newly configured machine. */
export const changesMachine = ({ launcher, definition, isRemoved }: PrimitiveInstance): boolean =>
  launcher !== undefined && launcher.id !== definition.launcherId && !isRemoved;

function linkLauncher(observer: Observer, instance: Draft<PrimitiveInstance>, byId: Index['instanceById']): void {
  const { launcherId } = instance.definition;
  if (launcherId === undefined) return;
  const configured: Draft<Instance> | undefined = byId.get(launcherId);
  const actualId = instance.isConnection
    ? launcherOf(observer, observer.observedResources.named(instance.id))?.name
    : undefined;
  const launcher: Draft<Instance> | undefined = byId.get(actualId ?? launcherId);
  if (launcher?.kind !== 'primitive') {
    if (!instance.isRemoved)
      observer.reportError(`${instance.id}: its container resource "${launcherId}" does not exist`);
    return;
  }
  instance.launcher = launcher;
  for (const machine of [launcher, configured])
    if (machine?.kind === 'primitive') machine.hostsGuest ||= instance.isConnection;
  if (changesMachine(instance))
    instance.bans = [
      ...instance.bans,
      { node: undefined, reason: { type: 'machineChanges', from: launcher.id, to: launcherId } },
    ];
  launcher.launched = [...launcher.launched, instance];
  // The resource cannot leave a node on its own, so its failures must move its launcher.
  if (instance.failCounts.size === 0 || instance.isRemoved) return;
  const counts = new Map(launcher.failCounts);
  for (const [node, count] of instance.failCounts) counts.set(node, addScores(counts.get(node) ?? 0, count));
  launcher.failCounts = counts;
}

/** Applies the two `multiple-active` policies that rule out an ordinary recovery. */
function handleDuplicates(instance: Draft<PrimitiveInstance>): void {
  const { activeNodes, requires, migration, multipleActive, parent } = instance;
  const counted = activeNodes.filter((node) => requires.endsWith('fencing') || (node.isOnline && !node.isUnclean));
  if (!instance.isManaged || counted.length <= (migration === undefined ? 1 : 2)) return;
  if (multipleActive === 'stop_only') {
    const reason: Cause = { type: 'stopOnly' };
    instance.bans = [...instance.bans, { node: undefined, reason }];
  } else if (multipleActive === 'block') {
    const isShared = parent !== undefined && parent.kind !== 'clone' && parent.multipleActive === 'block';
    primitivesOf(isShared ? parent : instance).forEach(block);
  }
}

function block(instance: Draft<PrimitiveInstance>): void {
  instance.isBlocked = true;
  instance.isManaged = false;
}
