/**
 * Nodes on which services may run without a watchdog. A daemon that shuts down stops the watchdog, also where services run on
 * (in maintenance, or unmanaged). Nothing resets such a node any more: only a fence device or an operator can tell that its
 * services are gone.
 */
import {
  type AttributeSet,
  type Cib,
  clusterOption,
  type Configuration,
  type NodeState,
  parseBoolean,
  type Resource,
} from '@systole/cib';
import { hasHistory } from './node-state.ts';

const markKey = 'systole-unguarded';

/**
 * Whether services may run on this node without a daemon and without a watchdog: it was seen to leave them behind, or
 * may have left so when no other member was there any more to see it.
 */
export const isUnguarded = (state: NodeState): boolean =>
  state.other?.[markKey] === 'true' || (state.inCluster === 'false' && state.expected === 'down' && hasHistory(state));

/**
 * What is still true of the nodes once the whole cluster has stopped, and so is kept on disk: who has left services
 * behind. While anything is unmanaged, members that leave after this one may do so, too.
 */
export function nodesAtRest(cib: Cib): readonly NodeState[] {
  // Without startup fencing nodes that are not there count as down, whatever they run: the operator takes responsibility for that.
  const mayLeave = mayLeaveServices(cib.configuration) && clusterOption(cib.configuration, 'startup-fencing');
  return cib.status.nodes.flatMap((state): readonly NodeState[] => {
    if (isUnguarded(state)) return [state];
    if (!mayLeave || state.inCluster !== 'true' || state.isRemote === true) return [];
    const { id, name } = state;
    return [
      {
        id,
        ...(name === undefined ? {} : { name }),
        other: { [markKey]: 'true' },
        transientAttributes: [],
        history: [],
      },
    ];
  });
}

/**
 * Whether a daemon that shuts down may leave services running: something is in maintenance or unmanaged. Rules are taken to
 * hold.
 */
export function mayLeaveServices({ options, nodes, resourceDefaults, resources }: Configuration): boolean {
  const says = (sets: readonly AttributeSet[], name: string, wanted: boolean): boolean =>
    sets.some(({ pairs }) =>
      pairs.some(({ name: one, value }) => one === name && (parseBoolean(value ?? '') === true) === wanted),
    );
  const isHandsOff = (meta: readonly AttributeSet[]): boolean =>
    says(meta, 'maintenance', true) || says(meta, 'is-managed', false);
  return (
    says(options, 'maintenance-mode', true) ||
    nodes.some(({ attributes }) => says(attributes, 'maintenance', true)) ||
    isHandsOff(resourceDefaults) ||
    resources.some((resource) => metaSets(resource).some(isHandsOff))
  );
}

function metaSets(resource: Resource): readonly (readonly AttributeSet[])[] {
  switch (resource.kind) {
    case 'primitive':
    case 'template':
      return [resource.meta];
    case 'group':
      return [resource.meta, ...resource.members.map(({ meta }) => meta)];
    case 'clone':
      return [resource.meta, ...metaSets(resource.member)];
    case 'bundle':
      return [resource.meta, ...(resource.primitive === undefined ? [] : [resource.primitive.meta])];
  }
}
