/** The cluster cleans up one primitive per request, so groups, clones and bundles are expanded first. */
import type { ResourceRow } from '@systole/api';

export interface CleanUpTarget {
  readonly resource: string;
  /** All nodes if absent. */
  readonly node?: string;
}

/**
 * The primitives behind some rows of the status. For a bundle replica these include its container, its address and what
 * runs inside.
 */
export function cleanUpTargets(rows: readonly ResourceRow[], node: string | undefined): readonly CleanUpTarget[] {
  const where = node === undefined ? {} : { node };
  return [
    ...[...new Set(rows.map(({ id }) => id))].map((resource) => ({ resource, ...where })),
    ...rows.flatMap(({ id, nodes, parts = [], inside }) => [
      ...parts.map((resource) => ({ resource, ...where })),
      ...(inside !== undefined && [id, ...nodes].includes(node ?? id) ? [{ resource: inside, node: id }] : []),
    ]),
  ];
}
