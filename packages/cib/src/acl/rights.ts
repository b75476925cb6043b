/**
 * Computes a user's read and write access to each element of the CIB. Permissions are evaluated on the document in
 * Pacemaker's format, so that ACL roles written for Pacemaker keep their meaning.
 *
 * The nearest permission wins: one on the element itself overrides one on an ancestor. On the same element, deny
 * overrides write, and write overrides read. Write implies read, and read does not revoke a write that is granted on an
 * ancestor. Access is denied by default.
 *
 * A permission that cannot be evaluated fails closed. Such a read or write grants nothing, and such a deny denies
 * everything, because its intended scope is unknown.
 */
import type { AclPermission, Acls } from '../model/configuration.ts';
import type { Output } from '../xml/writer.ts';
import { selectorFor } from '../xml/xpath.ts';

/** The user who made a request, identified by operating system user and group names. */
export interface AclUser {
  readonly user: string;
  readonly groups: readonly string[];
}

export type Right = 'read' | 'write';

/** A user's access to one element. */
export type Rights = Readonly<Record<Right, boolean>>;

const none: Rights = { read: false, write: false };

/** Elements whose id refers to another element. A permission on that id does not apply to them. */
export const mentions: ReadonlySet<string> = new Set(['obj_ref', 'resource_ref', 'role']);

/** The ids of the roles that a user has, directly or through groups. */
export function rolesOf({ targets, groups }: Acls, user: AclUser): ReadonlySet<string> {
  const own = targets.filter(({ id, name }) => (name ?? id) === user.user);
  const shared = groups.filter(({ id, name }) => user.groups.includes(name ?? id));
  return new Set([...own, ...shared].flatMap(({ roles }) => roles));
}

export const permissionsOf = ({ roles }: Acls, held: ReadonlySet<string>): readonly AclPermission[] =>
  roles.filter(({ id }) => held.has(id)).flatMap(({ permissions }) => permissions);

export const hasWritePermission = (acls: Acls, user: AclUser): boolean =>
  permissionsOf(acls, rolesOf(acls, user)).some(({ kind }) => kind === 'write');

/** Computes the access to every element of a document. */
export function rightsIn(root: Output, permissions: readonly AclPermission[]): ReadonlyMap<Output, Rights> {
  const marks = new Map<Output, Set<AclPermission['kind']>>();
  const query = selectorFor(root);
  let isLocked = false;
  for (const permission of permissions) {
    const selected = select(root, query, permission);
    if (selected === undefined) isLocked ||= permission.kind === 'deny';
    for (const element of selected ?? []) {
      const kinds = marks.get(element) ?? new Set();
      marks.set(element, kinds.add(permission.kind));
    }
  }
  const rights = new Map<Output, Rights>();
  const visit = (element: Output, around: Rights): void => {
    const own = isLocked ? none : rightsBy(marks.get(element), around);
    rights.set(element, own);
    for (const child of element.children ?? []) visit(child, own);
  };
  visit(root, none);
  return rights;
}

function rightsBy(kinds: ReadonlySet<AclPermission['kind']> | undefined, around: Rights): Rights {
  if (kinds === undefined) return around;
  if (kinds.has('deny')) return none;
  return { read: true, write: kinds.has('write') || around.write };
}

/** The elements that a permission applies to; undefined if it cannot be evaluated. */
function select(
  root: Output,
  query: ReturnType<typeof selectorFor<Output>>,
  { xpath, reference, objectType, attribute }: AclPermission,
): readonly Output[] | undefined {
  if (xpath !== undefined) {
    const selected = query(forAnyResource(xpath));
    return selected.ok ? selected.value : undefined;
  }
  if (reference === undefined && objectType === undefined && attribute === undefined) return undefined;
  return elementsIn(root).filter(
    ({ name, attributes }) =>
      (objectType === undefined || name === objectType) &&
      (reference === undefined || (attributes['id'] === reference && !mentions.has(name))) &&
      (attribute === undefined || attributes[attribute] !== undefined),
  );
}

/** `meta:ID` is stored as crmsh expands it, with the path of a primitive. Its ID may also be that of a group, clone or bundle. */
function forAnyResource(xpath: string): string {
  const rest = /^\/\/primitive(\[@id='[^']*'\]\/meta_attributes(?:\/nvpair\[@name='[^']*'\])?)$/.exec(xpath)?.[1];
  return rest === undefined
    ? xpath
    : ['primitive', 'group', 'clone', 'bundle'].map((kind) => `//${kind}${rest}`).join(' | ');
}

const elementsIn = (element: Output): readonly Output[] => [element, ...(element.children ?? []).flatMap(elementsIn)];
