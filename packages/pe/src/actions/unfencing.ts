/** Unfencing restores a node's access to a shared disk or network before resources that require it start there. */
import { fenceParameters, optionValue, readHostList, readHostMap } from '@systole/cib';
import { parametersOn } from '../cluster-state/parameters.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';

/** Whether the node has a recorded unfencing time. */
const wasUnfenced = (node: Node): boolean => (node.attributes.get('#node-unfenced') ?? '0') !== '0';

/**
 * Whether any unfencing device can fence the node. If every such device has a static host list that omits the node,
 * there is no access to restore and no device to restore it, so unfencing would fail in every transition.
 */
function canBeFencedOff({ clusterState, unfencingDevices }: ActionPlan, node: Node): boolean {
  return unfencingDevices.some((device) => {
    const parameters = parametersOn(clusterState, device.of, node);
    const [list, map] = [parameters.get('pcmk_host_list'), parameters.get('pcmk_host_map')];
    const check = optionValue(fenceParameters.pcmk_host_check, parameters.get('pcmk_host_check') ?? 'static-list');
    if ((list ?? map) === undefined || check !== 'static-list') return true;
    const named = [...readHostList(list), ...readHostMap(map).map(([name]) => name)];
    return named.some((name) => name.toLowerCase() === node.name.toLowerCase());
  });
}

/**
 * Orders an action after the unfencing of its node, if the resource requires unfencing. The unfencing is optional, so
 * that adding a resource does not unfence nodes and restart their resources. It is required if the node has never been
 * unfenced.
 */
export function orderAfterUnfencing(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  action: ActionDraft,
  orderFlags: number,
): void {
  const isDevice = primitive(subject).isFenceDevice && plan.clusterState.options.hasUnfencing;
  if ((!isDevice && !subject.of.needsUnfencing) || !canBeFencedOff(plan, node)) return;
  plan.link(plan.fencing(node, { operation: 'on', isOptional: true }), action, orderFlags);
  if (!wasUnfenced(node)) requireUnfencing(plan, undefined, node, `required by ${subject.id} ${action.operation}`);
}

/**
 * Requires unfencing of the node or, if the node is unavailable, of all nodes where the device is allowed. Does nothing
 * if the cluster does not use unfencing.
 */
export function requireUnfencing(
  plan: ActionPlan,
  device: Subject | undefined,
  node: Node | undefined,
  reason: string,
): void {
  if (!plan.clusterState.options.hasUnfencing) return;
  if (device !== undefined && !primitive(device).isFenceDevice) return;
  const isPresent = (one: Node): boolean => plan.isOnline(one) && !plan.isUnclean(one) && !plan.isLeaving(one);
  const nodes =
    node !== undefined && isPresent(node)
      ? [node]
      : device === undefined
        ? []
        : plan.clusterState.nodes.filter((one) => device.of.allowed.has(one) && isPresent(one));
  for (const one of nodes) plan.fencing(one, { operation: 'on', isOptional: false, reason });
}

/** Orders stop → unfence → start, so that a resource that requires unfencing restarts when its node is unfenced. */
export function orderRestartsAroundUnfencing(plan: ActionPlan, subject: Subject, nodes: readonly Node[]): void {
  for (const node of nodes) {
    const unfencing = plan.fencing(node, { operation: 'on', isOptional: true });
    plan.order({ subject, key: 'stop_0' }, { draft: unfencing }, OrderFlag.ordered | OrderFlag.ifOnSameNode);
    plan.order(
      { draft: unfencing },
      { subject, key: 'start_0' },
      OrderFlag.firstImpliesSameNodeThen | OrderFlag.ifOnSameNode,
    );
  }
}
