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
 * runs inside.
 */
export function cleanUpTargets(
  resources: readonly ResourceRow[],
  { resource: name, node }: { readonly resource?: string | undefined; readonly node?: string | undefined },
): readonly CleanUpTarget[] {
  const where = node === undefined ? {} : { node };
  if (name === undefined) return [where];
  const rows = rowsNamed(resources, name);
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
