/** Notices that a symbolic link selects different releases of a service on different nodes. Equal releases may have different names. */
import type { WeakPoint } from '@systole/api';
import { listed } from './loss-facts.ts';
import type { Readiness } from './readiness.ts';

export function releaseAssumptions(readiness: ReadonlyMap<string, Readiness>): readonly WeakPoint[] {
  const all = [...readiness].flatMap(([node, { releaseLinks = [] }]) => releaseLinks.map((one) => ({ ...one, node })));
  return [...Map.groupBy(all, ({ path }) => path)].flatMap(([path, links]) => {
    const targets = [...Map.groupBy(links, ({ target }) => target)].map(
      ([target, same]) => `${target} on ${listed(same.map(({ node }) => node).toSorted())}`,
    );
    if (targets.length < 2) return [];
    return {
      text: `${path} works on every node, although it points to ${targets.toSorted().join(', but to ')}`,
      fix: `point ${path} to the same release on all nodes`,
    };
  });
}
