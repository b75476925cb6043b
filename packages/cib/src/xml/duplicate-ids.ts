/** Pacemaker's schema requires the ids of the configuration to be unique across all elements. */
import { findSection } from './sections.ts';
import type { Output } from './writer.ts';

/** Their `id` refers to another element, or is a name from outside the CIB. */
const exempt: ReadonlySet<string> = new Set(['node', 'obj_ref', 'resource_ref', 'role', 'role_ref', 'acl_target', 'acl_user']);

function duplicateIds(root: Output): ReadonlySet<string> {
  const [seen, duplicates] = [new Set<string>(), new Set<string>()];
  const visit = ({ name, attributes: { id }, children = [] }: Output): void => {
    if (id !== undefined && !exempt.has(name)) (seen.has(id) ? duplicates : seen).add(id);
    for (const child of children) visit(child);
  };
  visit(findSection(root, 'configuration') ?? root);
  return duplicates;
}

/** A message about an id that occurs twice in `after` and did not in `before`. */
export function newDuplicateId(before: () => Output, after: Output): string | undefined {
  const duplicates = duplicateIds(after);
  const old = duplicates.size === 0 ? duplicates : duplicateIds(before());
  const id = [...duplicates].find((one) => !old.has(one));
  return id === undefined ? undefined : `the id "${id}" is already in use; ids must be unique`;
}
