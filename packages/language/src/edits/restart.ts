/** A restart by a client that waits: one edit stops the resources, and a second edit undoes the first. */
import type { Draft } from '../draft.ts';
import { readValue, withValue } from '../values.ts';
import { findResource, namesWithin } from './find.ts';
import { banId, banResource, type Placement } from './placement.ts';
import { setRole } from './resource-meta.ts';

/** Restores what the first edit replaced. It is applied to a later draft. */
export type EndRestart = (draft: Draft) => void;

/** Stops the resources on all nodes. */
export function beginRestart(draft: Draft, ids: readonly string[]): EndRestart {
  const roles = namesWithin(draft, ids).map(
    (id) => [id, readValue(findResource(draft, id), 'meta', 'target-role')] as const,
  );
  setRole(draft, ids, 'Stopped');
  return (later) => {
    for (const [id, role] of roles) later.update(withValue(findResource(later, id), 'meta', 'target-role', role));
  };
}

/** Stops the instance of a clone or bundle on one node, by a ban. */
export function beginRestartOn(draft: Draft, id: string, ban: Placement & { readonly node: string }): EndRestart {
  const constraintId = banId(id, ban.node);
  const replaced = draft.find(constraintId);
  banResource(draft, id, ban);
  return (later) => {
    if (replaced !== undefined) later.update(replaced);
    else if (later.find(constraintId) !== undefined) later.remove([constraintId]);
  };
}
