/**
 * Lists the children of a resource and the primitives at any depth. Templates never run and do not count as primitives.
 */
import type { Primitive, Resource } from '../model/resources.ts';

/** The direct children of a group, clone or bundle. */
export function membersOf(resource: Resource): readonly Resource[] {
  switch (resource.kind) {
    case 'group':
      return resource.members;
    case 'clone':
      return [resource.member];
    case 'bundle':
      return resource.primitive === undefined ? [] : [resource.primitive];
    case 'primitive':
    case 'template':
      return [];
  }
}

/** All primitives in configuration order. A cloned primitive is listed once. */
export const allPrimitives = (resources: readonly Resource[]): readonly Primitive[] =>
  resources.flatMap((resource) => (resource.kind === 'primitive' ? [resource] : allPrimitives(membersOf(resource))));
