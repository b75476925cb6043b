/** The cluster cleans up one primitive per request, so groups, clones and bundles are expanded first. */
import type { ResourceRow } from '@systole/api';
import { rowsNamed } from './find.ts';

export interface CleanUpTarget {
  /** All resources if absent. */
  readonly resource?: string;
  /** All nodes if absent. */
  readonly node?: string;
}

/**
 * The primitives that a name stands for. For a bundle replica these include its container, its address and what
 * runs inside. In the scope `service`, a service's name includes its addresses and its volume.
 */
export function cleanUpTargets(
  resources: readonly ResourceRow[],
  { resource: name, node }: { readonly resource?: string | undefined; readonly node?: string | undefined },
  scope: 'service' | 'resource' = 'service',
): readonly CleanUpTarget[] {
  const where = node === undefined ? {} : { node };
  if (name === undefined) return [where];
  const others = scope === 'service' ? resources.filter(({ partOf }) => partOf?.service === name) : [];
  const rows = [...rowsNamed(resources, name), ...others];
  // The connection of a guest node, or a resource that is no longer configured, has a history but no row.
  if (rows.length === 0) return [{ resource: name, ...where }];
  return [
    ...[...new Set(rows.map(({ id }) => id))].map((resource) => ({ resource, ...where })),
    ...rows.flatMap(({ id, nodes, parts = [], inside }) => [
      ...parts.map((resource) => ({ resource, ...where })),
      ...(inside !== undefined && [id, ...nodes].includes(node ?? id) ? [{ resource: inside, node: id }] : []),
    ]),
  ];
}
