/** Derives the condition of a remote or guest node from the observations of its connection and its launcher. */
import { machineName } from '@systole/cib';
import type { Cause } from './cause.ts';
import { type History, isActiveRole, type Node } from './cluster-state.ts';
import { withMigrations } from './migrations.ts';
import { isInService, mayFence, wasFenced } from './node-conditions.ts';
import type { Observer } from './observer.ts';
import { mayBeActive, type ObservedResource } from './observed-resources.ts';

export interface Link {
  readonly condition: Pick<Node, 'isOnline' | 'isFenceable' | 'isMaintenance' | 'isShutdown'>;
  /**
   * `connected`: commands reach the node. `detached`: there is no connection, but nothing suggests a fault.
   * `broken`: the connection or the machine has failed. `down`: the machine is known to be off.
   */
  readonly state: 'connected' | 'detached' | 'broken' | 'down';
  /** Why the node must be reset, whether or not it runs anything. */
  readonly resetReason: Cause | undefined;
}

const copiesOf = (observer: Observer, observed: ObservedResource | undefined): readonly History[] =>
  observed === undefined
    ? []
    : withMigrations(observer, observed).filter(({ observation }) => isActiveRole(observation.role));

const hasFailed = ({ observation }: History): boolean => observation.failure !== undefined;

/**
 * The machine or container in which a resource lives. A guest stays with the machine that it was connected to for as long
 * as it may be in use there, even if that resource was renamed or the configuration now names another one.
 */
export function launcherOf(observer: Observer, observed: ObservedResource | undefined): ObservedResource | undefined {
  const { observedResources, nodeByName } = observer;
  const configured = observedResources.named(observed?.definition.launcherId);
  if (observed?.definition.isConnection !== true || observed.isBundled || configured === undefined) return configured;
  const { other, history = [] } = nodeByName.get(observed.name)?.status ?? {};
  const recorded = observedResources.named(other?.[machineName]);
  if (recorded === configured || copiesOf(observer, recorded).length === 0) return configured;
  return history.some(mayBeActive) || copiesOf(observer, observed).length > 0 ? recorded : configured;
}

export function linkOf(observer: Observer, node: Node): Link {
  const connection = observer.observedResources.named(node.name);
  const launcher = launcherOf(observer, connection);
  const { state, resetReason, isFenceable } =
    node.kind === 'guest' ? guestLink(observer, connection, launcher) : remoteLink(observer, node, connection);
  const settings = connection?.definition.settings;
  const hosts = copiesOf(observer, connection).map((copy) => copy.node);
  const mayRunResources =
    node.status !== undefined &&
    (hosts.length > 0 || (state === 'detached' && launcher !== undefined) || observer.options.isFencingEnabled);
  const isHandsOff = mayRunResources && (settings?.isManaged === false || hosts.some((host) => host.isMaintenance));
  const isRetired = connection?.isRemoved === true || settings?.targetRole === 'Stopped';
  const condition = {
    isOnline: state === 'connected',
    isFenceable,
    isMaintenance: node.isMaintenance || isHandsOff,
    isShutdown: node.isShutdown || (isRetired && state === 'connected'),
  };
  return { state, resetReason, condition };
}

type Assessment = Omit<Link, 'condition'> & Pick<Node, 'isFenceable'>;

function remoteLink(observer: Observer, node: Node, connection: ObservedResource | undefined): Assessment {
  const { options, nodes } = observer;
  const members = nodes.filter(({ kind }) => kind === 'member');
  const copies = copiesOf(observer, connection);
  const isLost =
    connection?.histories.some(({ observation }) => observation.failure?.response === 'reconnect') === true;
  const state = isLost || copies.some(hasFailed) ? 'broken' : copies.length > 0 ? 'connected' : 'detached';
  // An absent member may be connected to the node from another partition.
  const isOwn = options.fencesRemoteWithoutQuorum || members.every(({ isOnline }) => isOnline);
  const canBeTried = state !== 'detached' || members.some(isInService);
  const mustReset = isLost && options.isFencingEnabled && !wasFenced(node.status);
  return {
    state,
    resetReason: mustReset ? { type: 'connectionFailed' } : undefined,
    isFenceable: canBeTried && mayFence(observer, isOwn && copies.length > 0),
  };
}

/** A guest is fenced by stopping its machine, which needs no fence device. */
function guestLink(
  observer: Observer,
  connection: ObservedResource | undefined,
  launcher: ObservedResource | undefined,
): Assessment {
  const copies = copiesOf(observer, connection);
  const machines = copiesOf(observer, launcher);
  const isFenceable = machines.every(({ node }) => node.isOnline || node.isFenceable);
  const isMigrating = machines.length === 2 && machines.some(({ observation }) => observation.migratesTo !== undefined);
  const broken = (resetReason?: Cause): Assessment => ({ state: 'broken', resetReason, isFenceable });
  if (machines.length === 0) return { state: 'down', resetReason: undefined, isFenceable };
  if (machines.some(hasFailed)) return broken({ type: 'machineFailed', resource: launcher?.name ?? '' });
  if (machines.every(({ node }) => node.isUnclean && !node.isOnline)) return broken({ type: 'hostLost' });
  if (copies.some(hasFailed)) return broken();
  if (copies.length > 0) return { state: 'connected', resetReason: undefined, isFenceable };
  const isHealthy =
    (machines.length === 1 || isMigrating) && machines.every(({ node }) => node.isOnline && !node.isUnclean);
  return { state: isHealthy ? 'detached' : 'broken', resetReason: undefined, isFenceable };
}
