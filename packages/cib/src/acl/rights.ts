/**
 * Who may read and write which element of the CIB. Permissions point into the document as Pacemaker writes it, so that
 * roles written for Pacemaker mean here what they meant there.
 *
 * The nearest permission decides: what selects an element itself counts before what selects the element around it. On
 * one element deny wins over write, and write over read; write includes read; read says nothing about a write that a
 * wider permission grants. What no permission reaches is denied.
 *
 * Whatever cannot be understood gives nothing: a read or write with such a path grants nothing, and a deny with such a
 * path denies everything, since it is unknown what that was to protect.
 */
import type { AclPermission, Acls } from '../model/configuration.ts';
import type { Output } from '../xml/writer.ts';
import { selectorFor } from '../xml/xpath.ts';

/** The user who made a request, by the names of the operating system. */
export interface AclUser {
  readonly user: string;
  readonly groups: readonly string[];
}

export type Right = 'read' | 'write';

/** What a user may do with one element. */
export type Rights = Readonly<Record<Right, boolean>>;

const none: Rights = { read: false, write: false };

/** Elements that only mention another one by its id: a permission on that id is not about them. */
export const mentions: ReadonlySet<string> = new Set(['obj_ref', 'resource_ref', 'role']);

/** The ids of the roles that a user has, by name and groups. */
export function rolesOf({ targets, groups }: Acls, user: AclUser): ReadonlySet<string> {
  const own = targets.filter(({ id, name }) => (name ?? id) === user.user);
  const shared = groups.filter(({ id, name }) => user.groups.includes(name ?? id));
  return new Set([...own, ...shared].flatMap(({ roles }) => roles));
}

export const permissionsOf = ({ roles }: Acls, held: ReadonlySet<string>): readonly AclPermission[] =>
  roles.filter(({ id }) => held.has(id)).flatMap(({ permissions }) => permissions);

/** The rights on every element of a document. */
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

/** Undefined if what the permission is about cannot be understood. */
function select(
  root: Output,
  query: ReturnType<typeof selectorFor<Output>>,
  { xpath, reference, objectType, attribute }: AclPermission,
): readonly Output[] | undefined {
  if (xpath !== undefined) {
    const selected = query(xpath);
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

const elementsIn = (element: Output): readonly Output[] => [element, ...(element.children ?? []).flatMap(elementsIn)];
