/** Which constraints make the recovery of one resource wait for that of another. */
import type { Configuration } from '../model/configuration.ts';
import type { Constraint } from '../model/constraints.ts';
import { allPrimitives, templatesIn } from './primitives.ts';

/** The dependents are stateless only if all prerequisites are. A ticket stands for something that has state. */
export interface Tie {
  readonly type: 'colocation' | 'order' | 'ticket';
  readonly id: string;
  readonly dependents: readonly string[];
  readonly prerequisites: readonly string[];
}

function partiesOf(constraint: Exclude<Constraint, { kind: 'location' }>): readonly (string | undefined)[] {
  const inSets = (constraint.sets ?? []).flatMap(({ idRef, members }) => idRef ?? members);
  if (constraint.kind === 'ticket') return [constraint.resource, ...inSets];
  if (constraint.kind === 'order') return [constraint.first, constraint.then, ...inSets];
  return [constraint.dependent, constraint.primary, ...inSets];
}

export function tiesOf({ resources, constraints, tags }: Configuration): readonly Tie[] {
  const templates = templatesIn(resources);
  const primitives = allPrimitives(resources);
  const expand = (id: string): readonly string[] =>
    templates.has(id) ? primitives.filter(({ template }) => template === id).map((one) => one.id) : [id];
  const membersOfTag = new Map(tags.map(({ id, members }) => [id, members]));
  return constraints.flatMap((constraint) => {
    if (constraint.kind === 'location') return [];
    const parties = partiesOf(constraint).flatMap((id) =>
      id === undefined ? [] : (membersOfTag.get(id) ?? [id]).flatMap(expand),
    );
    return { type: constraint.kind, id: constraint.id, dependents: parties, prerequisites: parties };
  });
}
