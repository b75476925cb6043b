/** Unfencing: a node is let back to what it shares (a disk, a network) before resources that need that start there. */
import { fenceParameters, optionValue, readHostList, readHostMap } from '@systole/cib';
import { parametersOn } from '../cluster-state/parameters.ts';
import type { Draft, Subject } from '../graph/plan-elements.ts';
import { Means } from '../graph/link-meaning.ts';
import type { Plan } from '../graph/plan.ts';
import { primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';

/** A time of the last unfencing is known. */
const wasUnfenced = (node: Node): boolean => (node.attributes.get('#node-unfenced') ?? '0') !== '0';

/**
 * Whether a device may have kept the node out. Where all that unfence name their nodes, and not this one, there is nothing to let
 * it back to, and no device that could: each transition would fail for it.
 */
function isEverKeptOut({ clusterState, unfencingDevices }: Plan, node: Node): boolean {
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
 * Orders an action after the unfencing of its node, if the resource needs that. An optional order, so that adding a
 * resource does not unfence nodes (and stop all that runs there); required where the node never was unfenced.
 */
export function orderAfterUnfencing(plan: Plan, subject: Subject, node: Node, action: Draft, meaning: number): void {
  const isDevice = primitive(subject).isFenceDevice && plan.clusterState.options.hasUnfencing;
  if ((!isDevice && !subject.of.needsUnfencing) || !isEverKeptOut(plan, node)) return;
  plan.link(plan.fencing(node, { operation: 'on', isOptional: true }), action, meaning);
  if (!wasUnfenced(node)) requireUnfencing(plan, undefined, node, `required by ${subject.id} ${action.operation}`);
}

/** Unfences the node (or, if it is not available, all that the device may be used on), if anything needs unfencing. */
export function requireUnfencing(
  plan: Plan,
  device: Subject | undefined,
  node: Node | undefined,
  reason: string,
): void {
  if (!plan.clusterState.options.hasUnfencing) return;
  if (device !== undefined && !primitive(device).isFenceDevice) return;
  const isThere = (one: Node): boolean => plan.isOnline(one) && !plan.isUnclean(one) && !plan.isLeaving(one);
  const nodes =
    node !== undefined && isThere(node)
      ? [node]
      : device === undefined
        ? []
        : plan.clusterState.nodes.filter((one) => device.of.allowed.has(one) && isThere(one));
  for (const one of nodes) plan.fencing(one, { operation: 'on', isOptional: false, reason });
}

/** Stop, unfence, start: what needs unfencing restarts with it. */
export function orderRestartsAroundUnfencing(plan: Plan, subject: Subject, nodes: readonly Node[]): void {
  for (const node of nodes) {
    const unfencing = plan.fencing(node, { operation: 'on', isOptional: true });
    plan.order({ subject, key: 'stop_0' }, { draft: unfencing }, Means.ordered | Means.ifOnSameNode);
    plan.order({ draft: unfencing }, { subject, key: 'start_0' }, Means.firstImpliesSameNodeThen | Means.ifOnSameNode);
  }
}
