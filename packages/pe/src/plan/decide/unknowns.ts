/** Finds the nodes on which a resource could be running without the cluster's knowledge. */
import { type Instance, type Node, type PrimitiveInstance, primitivesOf } from '../../observe/cluster-state.ts';
import type { Situation } from './situation.ts';

/** For each node, the instances whose state there is unknown. Nodes without any are omitted. */
export type Unknowns = ReadonlyMap<Node, readonly PrimitiveInstance[]>;

export function findUnknowns(situation: Situation): Unknowns {
  const { nodes, roots, options } = situation.state;
  const unknowns = new Map<Node, PrimitiveInstance[]>();
  if (!options.probes) return unknowns;
  for (const node of nodes) {
    if (!node.allowsProbes || (node.kind === 'member' && !node.isOnline)) continue;

    const found: PrimitiveInstance[] = [];
    const visit = (instance: Instance): void => {
      if (instance.kind !== 'primitive') representatives(situation, instance, node).forEach(visit);
      else if (!instance.probedNodes.has(node) && couldRunOn(situation, instance, node)) found.push(instance);
    };
    // A bundle's node runs only the bundled primitive.
    const bundled = node.connection?.replica?.child;
    if (bundled === undefined) roots.forEach(visit);
    else if (!bundled.probedNodes.has(node)) found.push(bundled);
    if (found.length > 0) unknowns.set(node, found);
  }
  return unknowns;
}

/** The instances of an anonymous clone are indistinguishable, so one probe per node covers all of them. */
function representatives({ targetOf }: Situation, parent: Instance, node: Node): readonly Instance[] {
  if (parent.kind !== 'clone' || parent.isUnique) return parent.children;
  const [first] = parent.children;
  if (first === undefined || primitivesOf(first).every(({ probedNodes }) => probedNodes.has(node))) return [];
  const having = (test: (one: PrimitiveInstance) => boolean): Instance | undefined =>
    parent.children.find((child) => primitivesOf(child).some(test));
  return [
    having(({ histories }) => histories.some((one) => one.node === node && one.observation.isKnown)) ??
      having((one) => targetOf(one) === node) ??
      first,
  ];
}

function couldRunOn({ placement }: Situation, instance: PrimitiveInstance, node: Node): boolean {
  const { isRemoved, isConnection, isFenceDevice, launcher, hostsGuest, replica } = instance;
  const isContained = replica?.child === instance || (launcher !== undefined && !isConnection);
  if (isRemoved || isContained || instance.connectedNode?.whyUnsupported !== undefined) return false;
  if (node.kind !== 'member' && (isConnection || isFenceDevice)) return false;
  if (node.kind === 'guest' && hostsGuest) return false;
  return placement.mayProbe(instance, node);
}
