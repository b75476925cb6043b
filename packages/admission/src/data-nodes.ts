/** Guards the record of where a service's local data is. Without it, any node would start the service. */
import { allPrimitives, type Configuration, dataNodesOf, resourcesWithin, unconditionalValues } from '@systole/cib';
import { sh } from '@systole/kernel';
import { suspicious, type Violation } from './lint/violation.ts';

/** A change may name another node, or declare another kind of storage. It must not merely leave the record out. */
export function droppedDataNodes(before: Configuration, after: Configuration): readonly Violation[] {
  const old = dataNodesOf(before);
  if (old.size === 0) return [];
  const kept = dataNodesOf(after);
  return after.resources.flatMap((top) => {
    const primitives = allPrimitives([top]).map(({ id }) => id);
    const [node] = primitives.flatMap((id) => old.get(id)?.node ?? []);
    const isDeclared = [...resourcesWithin(top).map(({ meta }) => meta), after.resourceDefaults].some((meta) =>
      ['none', 'shared', 'replicated'].includes(unconditionalValues(meta).get('data-storage') ?? ''),
    );
    // Each instance of a clone has its own data.
    if (
      node === undefined ||
      isDeclared ||
      top.kind === 'clone' ||
      top.kind === 'bundle' ||
      primitives.some((id) => kept.has(id))
    )
      return [];
    return suspicious(
      top.id,
      `${top.id} has its data on ${node}, and this change would let it start on another node without that data`,
      `keep "meta data-node=${node}", or declare that it needs no local data: ${sh`systole service set ${top.id} --no-data`}`,
    );
  });
}
