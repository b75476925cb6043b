/** Decides which nodes must have their access to shared storage restored. */
import type { Node, PrimitiveInstance } from '../../observe/cluster-state.ts';
import { whyUnfence } from '../../operations/fencing.ts';
import type { AccessOf } from './node-access.ts';
import type { Situation } from './situation.ts';
import type { Unknowns } from './unknowns.ts';

export const awaitsUnfencing = ({ requires, isFenceDevice }: PrimitiveInstance): boolean =>
  isFenceDevice || requires === 'unfencing';

/** The nodes to unfence, with the reason. A node is unfenced only when a resource is about to need it. */
export function nodesToUnfence(
  situation: Situation,
  accessOf: AccessOf,
  unknowns: Unknowns,
): ReadonlyMap<Node, string> {
  const { state, targetOf } = situation;
  const found = new Map<Node, string>();
  if (!state.options.hasUnfencing || !state.options.isFencingEnabled) return found;
  const targets = new Set(state.primitives.filter(awaitsUnfencing).map(targetOf));
  for (const node of state.nodes) {
    const { type } = accessOf(node);
    if ((type === 'fenced' && node.kind !== 'guest') || type === 'unreachable') continue;
    const isOff = node.connection?.launcher?.copies.length === 0;
    const isNeeded = targets.has(node) || (!isOff && unknowns.get(node)?.some(awaitsUnfencing) === true);
    const reason = isNeeded ? whyUnfence(situation, node) : undefined;
    if (reason !== undefined) found.set(node, reason);
  }
  return found;
}
