/** Lists the resources that a constraint refers to, for checking references and for updating them after a rename. */
import type { Constraint } from '../model/constraints.ts';

/** All resources that a constraint refers to, in order. */
export function namedResources(constraint: Constraint): readonly string[] {
  const inSets = (constraint.sets ?? []).flatMap((set) => set.members);
  switch (constraint.kind) {
    case 'location':
    case 'ticket':
      return [constraint.resource, ...inSets].filter((id) => id !== undefined);
    case 'colocation':
      return [constraint.dependent, constraint.primary, ...inSets].filter((id) => id !== undefined);
    case 'order':
      return [constraint.first, constraint.then, ...inSets].filter((id) => id !== undefined);
  }
}
