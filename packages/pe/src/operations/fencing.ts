/** What the fencer receives with a fencing action, and whether a node's unfencing is still valid. */
import { digestWithout, isFenceHost } from '@systole/cib';
import { secondsOf } from '../configuration/values.ts';
import type { TransitionAction } from '../graph/transition.ts';
import type { ClusterState, Node, PrimitiveInstance } from '../observe/cluster-state.ts';
import { type ChangeContext, changeOf, definitionChange, historyOn } from './changes.ts';
import { findOperation } from '../configuration/operations.ts';
import { defaultSecrets, isForFencer } from '../configuration/digests.ts';
import { parametersOn } from '../configuration/parameters.ts';

const unfencingDevices = ({ primitives }: ClusterState): readonly PrimitiveInstance[] =>
  primitives.filter(
    ({ isFenceDevice, meta }) =>
      isFenceDevice && (meta.get('provides') === 'unfencing' || meta.get('requires') === 'unfencing'),
  );

/** A node records these entries when it is unfenced, so that a later change of the device can be detected. */
function digestEntry(state: ClusterState, device: PrimitiveInstance, node: Node, kind: 'all' | 'secure'): string {
  const parameters = Object.fromEntries(parametersOn(state, device, node));
  const omitted = kind === 'all' ? [] : [...defaultSecrets, ...Object.keys(parameters).filter(isForFencer)];
  return `${device.id}:${device.agent.type}:${digestWithout(parameters, new Set(omitted))}`;
}

/** Any operation of the device, including its monitor, ran with another definition. */
const hasChanged = (context: ChangeContext, device: PrimitiveInstance, node: Node): boolean =>
  definitionChange(context, device, node) !== undefined ||
  (historyOn(device, node)?.observation.current ?? []).some(
    (record) =>
      record.intervalMs > 0 &&
      findOperation(device.definition, { name: record.operation, intervalMs: record.intervalMs }) !== undefined &&
      changeOf(context, device, node, record) !== undefined,
  );

export function whyUnfence(context: ChangeContext, node: Node): string | undefined {
  const { state } = context;
  const { attributes } = node;
  const devices = unfencingDevices(state);
  const isCovered = (device: PrimitiveInstance): boolean => {
    const parameters = Object.fromEntries(parametersOn(state, device, node));
    return (parameters['pcmk_host_check'] ?? 'static-list') !== 'static-list' || isFenceHost(parameters, node.name);
  };
  if (devices.length > 0 && !devices.some(isCovered)) return undefined;
  if ((attributes.get('#node-unfenced') ?? '0') === '0') return 'it has not been unfenced since it joined';
  const changed =
    node.running.find((one) => one.isFenceDevice && hasChanged(context, one, node)) ??
    devices.find(
      (device) =>
        attributes.get('#digests-all')?.includes(digestEntry(state, device, node, 'all')) === false &&
        attributes.get('#digests-secure')?.includes(digestEntry(state, device, node, 'secure')) !== true,
    );
  return changed && `the definition of ${changed.configId} has changed`;
}

export function fenceAction(state: ClusterState, node: Node, operation: 'on' | 'off' | 'reboot'): TransitionAction {
  const { hasUnfencing, priorityFencingDelayMs } = state.options;
  const meta: Record<string, string> = {};
  if (hasUnfencing) {
    const devices = unfencingDevices(state).toReversed();
    meta['digests_all'] = devices.map((device) => `${digestEntry(state, device, node, 'all')},`).join('');
    meta['digests_secure'] = devices.map((device) => `${digestEntry(state, device, node, 'secure')},`).join('');
  }
  if (priorityFencingDelayMs > 0 && operation !== 'on' && hasLeftMembership(node))
    meta['priority_fencing_delay'] = String(shouldWinRace(state, node) ? secondsOf(priorityFencingDelayMs) : 0);
  return {
    kind: 'fence',
    operation,
    key: `stonith-${node.name}-${operation}`,
    node: node.name,
    nodeId: node.id,
    parameters: {},
    meta,
  };
}

const hasLeftMembership = ({ kind, isOnline, status }: Node): boolean =>
  kind === 'member' && !isOnline && status?.inCluster !== undefined;

/** In a split brain without a majority, the node that runs the most important resources should survive. */
function shouldWinRace({ nodes }: ClusterState, target: Node): boolean {
  const members = nodes.filter(({ kind }) => kind === 'member');
  if (2 * members.filter(({ isOnline }) => isOnline).length > members.length) return false;
  const [own, all] = [importance(target), members.map(importance)];
  return all.every((other) => other <= own) && all.some((other) => other < own);
}

function importance(node: Node): number {
  const guests = node.running.flatMap(({ launched }) => launched.flatMap(({ connectedNode }) => connectedNode ?? []));
  return [node, ...guests]
    .flatMap(({ running }) => running)
    .filter(({ copies, priority }) => copies.every(({ failure }) => failure?.record === undefined) && priority !== 0)
    .reduce((sum, { priority, role }) => sum + priority + (role === 'Promoted' ? 1 : 0), 0);
}
