/**
 * Lists the children of a resource and the primitives at any depth. Templates never run and do not count as primitives.
 */
import type { Primitive, Resource, Template } from '../model/resources.ts';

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

/** The templates by id. */
export const templatesIn = (resources: readonly Resource[]): ReadonlyMap<string, Template> =>
  new Map(resources.flatMap((one) => (one.kind === 'template' ? [[one.id, one] as const] : [])));

/** The primitives of class `stonith`, including those that get their agent from a template. */
export function fenceDevicesIn(resources: readonly Resource[]): readonly Primitive[] {
  const templates = templatesIn(resources);
  return allPrimitives(resources).filter(
    ({ agent, template = '' }) => (agent ?? templates.get(template)?.agent)?.class === 'stonith',
  );
}
