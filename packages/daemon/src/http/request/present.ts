/** What the policy engine is to decide from, now. */
import type { Present } from '@systole/diagnostics/decision/plan';
import { type Cib, withQuorum } from '@systole/cib';
import type { Backend } from './backend.ts';

/** The same object as long as nothing changes, so that it is not handed over again. */
const seen = new WeakMap<Cib, Map<boolean, Cib>>();

export function presentOf({ node, wall, timeZone }: Backend): { readonly cib: Cib; readonly present: Present } {
  const isQuorate = node.controller.state.quorum === 'held';
  const known = seen.get(node.cib) ?? new Map<boolean, Cib>();
  seen.set(node.cib, known);
  const cib = known.get(isQuorate) ?? withQuorum(node.cib, isQuorate);
  known.set(isQuorate, cib);
  return { cib, present: { now: wall(), timeZone } };
}
