/**
 * Checks a request against the user's ACL permissions. A change is checked by comparing the documents before and after
 * it. Every element that is added, removed or modified must be writable, in both documents if it exists in both, so
 * that renaming an element cannot grant access.
 *
 * As in Pacemaker, sections and attribute set containers are created and removed implicitly: a user who may write a
 * meta attribute of a resource may also add its first one. Two rules are stricter than Pacemaker's: removing an element
 * requires write access to all its descendants, and changing any permission requires write access to the whole `acls`
 * section.
 */
import { checkSettings, privilegedMeta } from '../configuration/check-settings.ts';
import { restartId } from '../configuration/pending-operations.ts';
import { membersOf } from '../configuration/primitives.ts';
import { restartRequestName } from '../configuration/rolling-restart.ts';
import { servicesOfConfiguration } from '../configuration/services.ts';
import type { Cib } from '../model/cib.ts';
import type { AclPermission, Configuration } from '../model/configuration.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { Resource } from '../model/resources.ts';
import type { ResourceHistory } from '../model/status.ts';
import { clusterOption } from '../options/read.ts';
import { treeOf } from '../xml/export.ts';
import type { Output } from '../xml/writer.ts';
import { type AclUser, permissionsOf, type Right, type Rights, rightsIn, rolesOf } from './rights.ts';

/** The operation that a user requests. */
export type AccessRequest =
  /** Replace the CIB with `after`. */
  | { readonly type: 'change'; readonly after: Cib }
  /** Set or remove transient node attributes. */
  | { readonly type: 'attributes'; readonly node: string; readonly names: readonly string[] }
  /** Clear the operation history of one or all resources, on one or all nodes. */
  | { readonly type: 'cleanUp'; readonly resource?: string; readonly node?: string }
  /** An operation that requires a permission on the whole CIB. `what` completes the sentence "USER may not …". */
  | { readonly type: 'all'; readonly right: Right; readonly what: string };

export interface Refusal {
  /** Descriptions of the denied operations, at most `refusedMax`. */
  readonly refused: readonly string[];
  /** Configured roles that the user does not have, any one of which would allow the whole request. */
  readonly roles: readonly string[];
}

const refusedMax = 10;

export const isAclEnabled = (configuration: Configuration): boolean => clusterOption(configuration, 'enable-acl');

/** Returns undefined if the request is allowed. */
export function checkAccess(cib: Cib, user: AclUser, accessRequest: AccessRequest): Refusal | undefined {
  const { acls } = cib.configuration;
  const held = rolesOf(acls, user);
  const trees = treesOf(cib, accessRequest);
  const refused = refusedTo(held, cib, trees, accessRequest);
  if (refused.length === 0) return undefined;
  const roles = acls.roles
    .map(({ id }) => id)
    .filter((id) => !held.has(id) && refusedTo(new Set([...held, id]), cib, trees, accessRequest).length === 0);
  return { refused: refused.slice(0, refusedMax), roles };
}

/** Formats a refusal for the user, with the role that would allow the request. */
export function refusalText({ user }: AclUser, { refused, roles }: Refusal): string {
  const [first] = roles;
  const help =
    first === undefined
      ? 'no configured role allows it'
      : `the role ${roles.join(' or ')} would allow it: configure acl_target ${user} ${first}`;
  return `${user} may not ${refused.join(', nor ')}; ${help}`;
}

interface Trees {
  readonly before: Output;
  readonly after: Output;
}

function treesOf(cib: Cib, accessRequest: AccessRequest): Trees {
  const isChecked = historiesToCheck(cib, accessRequest);
  const treeToCheck = ({ status, ...rest }: Cib): Output => {
    const nodes = status.nodes.map((node) => ({ ...node, history: node.history.filter(isChecked) }));
    return treeOf({ ...rest, status: { ...status, nodes } });
  };
  const before = treeToCheck(cib);
  if (accessRequest.type === 'change') return { before, after: treeToCheck(accessRequest.after) };
  if (accessRequest.type === 'attributes')
    return { before, after: withAttributes(before, accessRequest.node, accessRequest.names) };
  return { before, after: before };
}

/**
 * Selects the histories that must be checked. Histories are most of a large CIB; one that the request does not touch
 * and that no permission can select inherits the access of its node's status entry and cannot affect the result.
 */
function historiesToCheck(
  { configuration, status }: Cib,
  request: AccessRequest,
): (history: ResourceHistory) => boolean {
  const permissions = configuration.acls.roles.flatMap((role) => role.permissions);
  const touchesAny =
    (request.type === 'change' && request.after.status !== status) ||
    (request.type === 'cleanUp' && request.resource === undefined);
  if (touchesAny || permissions.some(maySelectAnyHistory)) return () => true;
  const ids = new Set([
    ...permissions.flatMap(({ reference }) => reference ?? []),
    ...(request.type === 'cleanUp' ? idsWithin(configuration.resources, request.resource ?? '') : []),
  ]);
  return ({ id, operations }) =>
    ids.has(id) || ids.has(resourceIdOf(id)) || operations.some((record) => ids.has(record.id));
}

/** All history elements have names that start with `lrm`. Any other path that can reach them contains `*` or `..`. */
const maySelectAnyHistory = ({ xpath, reference, objectType }: AclPermission): boolean =>
  /lrm|\*|\.\.|\/@|\/\.|\b(?:node|id)\s*\(/.test(xpath ?? (reference === undefined ? (objectType ?? '*') : ''));

function refusedTo(
  held: ReadonlySet<string>,
  cib: Cib,
  { before, after }: Trees,
  accessRequest: AccessRequest,
): readonly string[] {
  const granted = permissionsOf(cib.configuration.acls, held);
  const roleRights = roleRightsIn(before, granted);
  const permissions =
    accessRequest.type === 'change' ? [...granted, ...forAddresses(cib.configuration, roleRights)] : granted;
  const rights = rightsIn(before, permissions);
  switch (accessRequest.type) {
    case 'change':
    case 'attributes': {
      const refused: string[] = [];
      const mayStop = ({ name, attributes }: Output): boolean =>
        resourceElements.has(name) && roleRights(attributes['id'] ?? '')?.write === true;
      const rightsAfter = after === before ? rights : rightsIn(after, permissions);
      new Comparison(rights, rightsAfter, refused, mayStop).compare(before, after, []);
      if (refused.length === 0 && accessRequest.type === 'change')
        refused.push(...refusedChecks(cib.configuration, accessRequest.after.configuration, rightsAfter));
      // The procedure has no element that a permission could select.
      const takesTurn =
        accessRequest.type === 'change' &&
        (['procedure', 'concurrent', 'outcomes', 'jobs', 'copies', 'unmanaged'] as const).some(
          (field) => accessRequest.after.status[field] !== cib.status[field],
        );
      if (takesTurn && ![...rights.values()].every(({ write }) => write))
        refused.push('run or cancel a procedure, which requires "write cib"');
      return refused;
    }
    case 'cleanUp':
      return refusedCleanUp(cib, before, rights, accessRequest);
    case 'all':
      return [...rights.values()].every((own) => own[accessRequest.right]) ? [] : [accessRequest.what];
  }
}

/**
 * A standby or health check runs as root, so write access to meta attributes is not enough to set one. It needs write access to the
 * resource's own element, which allows replacing its agent, or for `rsc_defaults` to the whole resources section.
 */
function refusedChecks(
  before: Configuration,
  after: Configuration,
  rights: ReadonlyMap<Output, Rights>,
): readonly string[] {
  const known = new Set(checkSettings(before, privilegedMeta).map((setting) => JSON.stringify(setting)));
  const mayDefine = (id: string | undefined): boolean =>
    [...rights].some(
      ([{ name, attributes }, { write }]) =>
        write && (id === undefined ? name === 'resources' : resourceElements.has(name) && attributes['id'] === id),
    );
  return checkSettings(after, privilegedMeta)
    .filter((setting) => !known.has(JSON.stringify(setting)) && !mayDefine(setting.resource))
    .map(({ name, resource = 'rsc_defaults' }) => `set ${name} of ${resource} without the permission to define it`);
}

const resourceElements: ReadonlySet<string> = new Set(['primitive', 'template', 'group', 'clone', 'bundle']);

/** Describes an element in operator terms: `target-role of meta_attributes of primitive web`. */
function describe(chain: readonly Output[]): string {
  const inside = chain.length > 1 ? chain.slice(1) : chain;
  const named = inside.filter(({ attributes }) => Object.values(attributes).some((value) => value !== undefined));
  const words = (named.length === 0 ? inside.slice(-1) : named).toReversed().map(({ name, attributes }) => {
    const label = attributes['name'] ?? attributes['uname'] ?? attributes['id'];
    return label === undefined || containers.has(name) ? name : name === 'nvpair' ? label : `${name} ${label}`;
  });
  return words.join(' of ');
}

/** Elements that exist only to hold their children. `sections` lists the others, which have no attributes. */
const containers: ReadonlySet<string> = new Set([
  'cluster_property_set',
  'instance_attributes',
  'meta_attributes',
  'operations',
  'utilization',
  'transient_attributes',
]);
const sections: ReadonlySet<string> = new Set([
  'acls',
  'alerts',
  'fencing-topology',
  'op_defaults',
  'rsc_defaults',
  'tags',
  'tickets',
]);

const hasOnly = ({ attributes, comments = [] }: Output, ...names: readonly string[]): boolean =>
  comments.length === 0 && Object.keys(attributes).every((key) => attributes[key] === undefined || names.includes(key));

const isScaffold = (element: Output): boolean =>
  sections.has(element.name) ? hasOnly(element) : containers.has(element.name) && hasOnly(element, 'id');

/**
 * Whether an element is an attribute set limited only by a date rule. A user who may set the values permanently may
 * also set them temporarily.
 */
const isTemporarySet = (element: Output): boolean =>
  (element.name === 'meta_attributes' || element.name === 'instance_attributes') &&
  hasOnly(element, 'id', 'score') &&
  (element.children ?? []).every((child) => child.name === 'nvpair' || isDated(child));

const isDated = ({ name, children = [] }: Output): boolean =>
  name === 'rule' && children.length > 0 && children.every((child) => child.name === 'date_expression');

const isRestartRequest = (element: Output): boolean =>
  element.name === 'meta_attributes' &&
  (element.attributes['id'] ?? '').startsWith(restartId('')) &&
  isTemporarySet(element) &&
  (element.children ?? []).every(
    ({ name, attributes }) => name === 'rule' || attributes['name'] === restartRequestName,
  );

type RoleRights = (resource: string) => Rights | undefined;

/** A service starts and stops with its addresses, so the permission for its `target-role` extends to those that the user may read. */
const forAddresses = (configuration: Configuration, roleRights: RoleRights): readonly AclPermission[] =>
  servicesOfConfiguration(configuration).flatMap(({ name, addressTops }) =>
    addressTops
      .filter((id) => roleRights(name)?.write === true && roleRights(id)?.read === true)
      .map((id) => ({ kind: 'write', xpath: `//primitive[@id='${id}']/meta_attributes/nvpair[@name='target-role']` })),
  );

/** The user's access to the `target-role` of a resource, whether or not it has one. */
function roleRightsIn(root: Output, permissions: readonly AclPermission[]): RoleRights {
  const roles = new Map<string | undefined, Output>();
  const withRoles = (element: Output): Output => {
    const children = (element.children ?? []).map(withRoles);
    if (!resourceElements.has(element.name)) return { ...element, children };
    const role: Output = { name: 'nvpair', attributes: { name: 'target-role', value: 'Stopped' } };
    roles.set(element.attributes['id'], role);
    return { ...element, children: [...children, { name: 'meta_attributes', attributes: {}, children: [role] }] };
  };
  let rights: ReadonlyMap<Output, Rights> | undefined;
  return (resource) => {
    rights ??= rightsIn(withRoles(root), permissions);
    const role = roles.get(resource);
    return role && rights.get(role);
  };
}

class Comparison {
  readonly #before: ReadonlyMap<Output, Rights>;
  readonly #after: ReadonlyMap<Output, Rights>;
  readonly #refused: string[];
  readonly #mayStop: (resource: Output) => boolean;

  constructor(
    before: ReadonlyMap<Output, Rights>,
    after: ReadonlyMap<Output, Rights>,
    refused: string[],
    mayStop: (resource: Output) => boolean,
  ) {
    this.#mayStop = mayStop;
    this.#before = before;
    this.#after = after;
    this.#refused = refused;
  }

  /** Compares two versions of an element. `around` lists their ancestors, starting at the root. */
  compare(before: Output, after: Output, ancestors: readonly Output[]): void {
    const chain = [...ancestors, before];
    // A user who may stop and start a resource, or its group or clone, may also restart it.
    const isChecked = (child: Output): boolean => !isRestartRequest(child) || !chain.some(this.#mayStop);
    const [old, present] = [keyed(before, isChecked), keyed(after, isChecked)];
    const kept = [...old.keys()].filter((key) => present.has(key));
    const isReordered = [...present.keys()].filter((key) => old.has(key)).some((key, index) => key !== kept[index]);
    // Ignore the root's attributes, such as the version, which every change modifies.
    const isOther = ancestors.length > 0 && !isSame(before, after);
    const isTouched = isOther || isReordered || kept.length < old.size || kept.length < present.size;
    if (before.name === 'acls' && isDifferent(before, after) && !this.#mayWrite(before, after)) {
      this.#refused.push('write acls');
      return;
    }
    if ((isOther || isReordered) && !this.#mayWrite(before, after)) {
      this.#refused.push(`write ${describe([...ancestors, after])}`);
      return;
    }
    for (const [key, child] of isTouched ? old : []) {
      if (!present.has(key)) this.#whole(child, chain, this.#before, 'remove');
    }
    for (const [key, child] of present) {
      const was = old.get(key);
      if (was === undefined) this.#whole(child, chain, this.#after, 'add');
      else this.compare(was, child, chain);
    }
  }

  #mayWrite(before: Output, after: Output): boolean {
    return this.#before.get(before)?.write === true && this.#after.get(after)?.write === true;
  }

  /** Checks an added or removed element and all its descendants. */
  #whole(element: Output, ancestors: readonly Output[], rights: ReadonlyMap<Output, Rights>, verb: string): void {
    const chain = [...ancestors, element];
    const isAcls = element.name === 'acls';
    const mayWrite = rights.get(element)?.write === true;
    const isTemporary = !mayWrite && isTemporarySet(element);
    if (!mayWrite && !isTemporary && (isAcls || !isScaffold(element))) {
      this.#refused.push(`${verb} ${describe(chain)}`);
      return;
    }
    for (const child of element.children ?? [])
      if (!isTemporary || child.name === 'nvpair') this.#whole(child, chain, rights, verb);
  }
}

/** Indexes children by name and id or, for those without an id, by name and position. */
function keyed({ children = [] }: Output, isChecked: (child: Output) => boolean): ReadonlyMap<string, Output> {
  const found = new Map<string, Output>();
  for (const child of children.filter(isChecked)) {
    const base = `${child.name} ${child.attributes['id'] ?? child.attributes['uname'] ?? ''}`;
    let key = base;
    for (let place = 1; found.has(key); place += 1) key = `${base} ${place}`;
    found.set(key, child);
  }
  return found;
}

const isSame = (a: Output, b: Output): boolean =>
  [...new Set([...Object.keys(a.attributes), ...Object.keys(b.attributes)])].every(
    (name) => a.attributes[name] === b.attributes[name],
  ) && (a.comments ?? []).join('\n') === (b.comments ?? []).join('\n');

const isDifferent = (a: Output, b: Output): boolean => JSON.stringify(a) !== JSON.stringify(b);

/** Adds transient attributes with these names to a node, so that write access to them can be checked. */
function withAttributes(root: Output, node: string, names: readonly string[]): Output {
  const set: Output = {
    name: 'transient_attributes',
    attributes: { id: `asked-${node}` },
    children: [
      {
        name: 'instance_attributes',
        attributes: { id: `asked-${node}-values` },
        children: names.map((name) => ({
          name: 'nvpair',
          attributes: { id: `asked-${node}-${name}`, name, value: '' },
        })),
      },
    ],
  };
  const added = (state: Output): Output => ({ ...state, children: [...(state.children ?? []), set] });
  return {
    ...root,
    children: (root.children ?? []).map((section) => {
      if (section.name !== 'status') return section;
      const states = section.children ?? [];
      const hasState = states.some(({ attributes }) => attributes['uname'] === node);
      const fresh: Output = { name: 'node_state', attributes: { uname: node } };
      return {
        ...section,
        children: (hasState ? states : [...states, fresh]).map((state) =>
          state.attributes['uname'] === node ? added(state) : state,
        ),
      };
    }),
  };
}

function refusedCleanUp(
  cib: Cib,
  root: Output,
  rights: ReadonlyMap<Output, Rights>,
  { resource, node }: Extract<AccessRequest, { type: 'cleanUp' }>,
): readonly string[] {
  const ids = resource === undefined ? undefined : idsWithin(cib.configuration.resources, resource);
  const status = root.children?.find(({ name }) => name === 'status');
  const histories = (status?.children ?? [])
    .filter(({ name, attributes }) => name === 'node_state' && (node === undefined || attributes['uname'] === node))
    .flatMap((state) => (state.children ?? []).filter(({ name }) => name === 'lrm'))
    .flatMap((lrm) => (lrm.children ?? []).flatMap(({ children = [] }) => children))
    .filter(({ attributes }) => ids === undefined || ids.has(resourceIdOf(attributes['id'] ?? '')));
  const refused = histories.filter((history) => rights.get(history)?.write !== true);
  if (histories.length === 0 && status !== undefined && rights.get(status)?.write !== true)
    return [`clean up ${resource ?? 'resources'}`];
  return [...new Set(refused.map(({ attributes }) => `clean up ${attributes['id'] ?? ''}`))];
}

/** The id of a resource and the ids of all resources inside it. */
function idsWithin(resources: readonly Resource[], id: string): ReadonlySet<string> {
  const found = new Set([id]);
  const visit = (resource: Resource, isInside: boolean): void => {
    const isIncluded = isInside || resource.id === id;
    if (isIncluded) found.add(resource.id);
    for (const member of membersOf(resource)) visit(member, isIncluded);
  };
  for (const resource of resources) visit(resource, false);
  return found;
}
