/**
 * Resolves `allow-duplicates`, which declares that a second copy of a resource does no harm. The recovery class must not depend on
 * the time or the node, so sets with rules are ignored.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';
import { references } from '../rules/references.ts';
import { membersOf, templatesIn } from './primitives.ts';

const name = 'allow-duplicates';

/** The ids of the primitives that allow duplicates, and of the groups and clones that contain no others. */
export function idsAllowingDuplicates(configuration: Configuration): ReadonlySet<string> {
  const ids = new Set<string>();
  const referenced = references(configuration);
  const valueIn = (sets: readonly AttributeSet[]): boolean | undefined => {
    if (sets.length === 0) return undefined;
    const values = unconditionalValues(sets, referenced);
    return values.has(name) ? metaAttribute(values, name) : undefined;
  };
  const templates = templatesIn(configuration.resources);
  const visit = (resource: Resource, inherited: boolean): boolean => {
    // A bundle's containers and connections are not covered by its primitive's promise.
    if (resource.kind === 'template' || resource.kind === 'bundle') return false;
    const template = resource.kind === 'primitive' ? templates.get(resource.template ?? '') : undefined;
    const own = valueIn(resource.meta) ?? valueIn(template?.meta ?? []) ?? inherited;
    const members = membersOf(resource).map((member) => visit(member, own));
    const allows = members.length === 0 ? own : members.every(Boolean);
    if (allows) ids.add(resource.id);
    return allows;
  };
  const byDefault = valueIn(configuration.resourceDefaults) ?? false;
  for (const resource of configuration.resources) visit(resource, byDefault);
  return ids;
}
