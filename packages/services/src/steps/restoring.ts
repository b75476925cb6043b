/** Takes a change of the configuration back during a rollback. */
import { applyChange, type Change, type Cib, invertChange } from '@systole/cib';
import { applying, type Commit, done } from '@systole/procedures/driven-steps';

/**
 * A parameter or attribute that another command has changed since then keeps its newer value. Any other conflict fails the rollback,
 * because a partial one could leave the resources inconsistent.
 */
export function restored(cib: Cib, ...changes: readonly Change[]): Commit<never> {
  let [result, isPartial] = [cib, false];
  for (const change of changes)
    for (const edit of invertChange(change, change.base).edits) {
      const one = { base: change.base, edits: [edit] };
      if (edit.path.includes('pairs') && !applyChange(result, one).ok) isPartial = true;
      else result = applying(one)(result);
    }
  const warning = 'a setting that another command has changed in the meantime keeps its new value';
  return { ...done, cib: result, ...(isPartial && { warnings: [warning] }) };
}
