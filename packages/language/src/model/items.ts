/**
 * The language's view of a configuration: a flat list of named items, in which a group refers to its members by ID
 * instead of containing them. Statements define items and a draft collects them. `fromConfiguration` and
 * `toConfiguration` convert between the two views.
 */
import type {
  AclRole,
  AclSubject,
  Alert,
  AttributeSet,
  Bundle,
  Clone,
  Configuration,
  ConfiguredNode,
  Constraint,
  FencingLevel,
  Group,
  Primitive,
  Resource,
  Tag,
  Template,
} from '@systole/cib';
import { invariant } from '@systole/kernel';
import type { Place } from '../text/problem.ts';

type GroupItem = Omit<Group, 'members'> & { readonly members: readonly string[] };
type CloneItem = Omit<Clone, 'member'> & { readonly member: string };
export type BundleItem = Omit<Bundle, 'primitive'> & { readonly primitive?: string };

export type OptionsKind = 'options' | 'resourceDefaults' | 'operationDefaults';

interface Common {
  readonly id: string;
  /** The source position of the definition, if it was parsed in this session. */
  readonly place?: Place | undefined;
  /** Finds a name in the definition's source, either as a whole word or as part of one such as `web:Promoted`. */
  readonly locate?: ((name: string) => Place | undefined) | undefined;
}

export type Item = Common &
  (
    | {
        readonly kind: 'node';
        readonly value: ConfiguredNode;
        /** Whether the ID was given explicitly. */ readonly hasId: boolean;
      }
    | { readonly kind: 'primitive'; readonly value: Primitive }
    | { readonly kind: 'template'; readonly value: Template }
    | { readonly kind: 'group'; readonly value: GroupItem }
    | { readonly kind: 'clone'; readonly value: CloneItem }
    | { readonly kind: 'bundle'; readonly value: BundleItem }
    | { readonly kind: 'constraint'; readonly value: Constraint }
    | { readonly kind: 'tag'; readonly value: Tag }
    | { readonly kind: 'alert'; readonly value: Alert }
    | { readonly kind: 'aclRole'; readonly value: AclRole }
    | { readonly kind: 'aclTarget' | 'aclGroup'; readonly value: AclSubject }
    | {
        readonly kind: OptionsKind;
        readonly value: AttributeSet;
        /** Whether the ID was given explicitly, so that the item refers to exactly that set. */ readonly hasId?: boolean;
      }
    | { readonly kind: 'fencing'; readonly value: readonly FencingLevel[] }
  );

export type ItemKind = Item['kind'];
export type ItemOf<Kind extends ItemKind> = Extract<Item, { readonly kind: Kind }>;

/** A valid ID for a new item. */
export const idPattern = /^[\p{L}_][\p{L}\p{N}._-]*$/u;

/** The ID of the fencing topology, the only item without a user-defined name. */
export const FENCING = 'fencing_topology';

export const defaultSetIds: Readonly<Record<OptionsKind, string>> = {
  options: 'cib-bootstrap-options',
  resourceDefaults: 'rsc-options',
  operationDefaults: 'op-options',
};

/** The name of each kind in messages. */
export const kindWords: Readonly<Record<ItemKind, string>> = {
  node: 'node',
  primitive: 'primitive',
  template: 'template',
  group: 'group',
  clone: 'clone',
  bundle: 'bundle',
  constraint: 'constraint',
  tag: 'tag',
  alert: 'alert',
  aclRole: 'role',
  aclTarget: 'user',
  aclGroup: 'group of users',
  options: 'set of properties',
  resourceDefaults: 'set of resource defaults',
  operationDefaults: 'set of operation defaults',
  fencing: 'fencing topology',
};

/** Nodes have their own namespace; all other items share one. */
export const keyOf = (kind: ItemKind, id: string): string => (kind === 'node' ? `node ${id}` : id);

export const isResource = (item: Item): item is ItemOf<'primitive' | 'group' | 'clone' | 'bundle'> =>
  item.kind === 'primitive' || item.kind === 'group' || item.kind === 'clone' || item.kind === 'bundle';

export const isOptions = (item: Item): item is ItemOf<OptionsKind> =>
  item.kind === 'options' || item.kind === 'resourceDefaults' || item.kind === 'operationDefaults';

/** Returns the IDs of an item's direct members. */
export function membersOf(item: Item): readonly string[] {
  switch (item.kind) {
    case 'group':
      return item.value.members;
    case 'clone':
      return [item.value.member];
    case 'bundle':
      return item.value.primitive === undefined ? [] : [item.value.primitive];
    default:
      return [];
  }
}

export function fromConfiguration(configuration: Configuration): Item[] {
  const items: Item[] = configuration.nodes.map((value) => ({ kind: 'node', id: value.name, value, hasId: true }));
  for (const resource of configuration.resources) flatten(resource, items);
  for (const value of configuration.tags) items.push({ kind: 'tag', id: value.id, value });
  for (const value of configuration.constraints) items.push({ kind: 'constraint', id: value.id, value });
  for (const kind of ['options', 'resourceDefaults', 'operationDefaults'] as const) {
    configuration[kind].forEach((value, index) => {
      const fallback = index === 0 ? defaultSetIds[kind] : `${defaultSetIds[kind]}-${index}`;
      items.push({ kind, id: value.id ?? value.idRef ?? fallback, value, hasId: true });
    });
  }
  const { roles, targets, groups } = configuration.acls;
  for (const value of roles) items.push({ kind: 'aclRole', id: value.id, value });
  for (const value of targets) items.push({ kind: 'aclTarget', id: value.id, value });
  for (const value of groups) items.push({ kind: 'aclGroup', id: value.id, value });
  if (configuration.fencingLevels.length > 0) {
    items.push({ kind: 'fencing', id: FENCING, value: configuration.fencingLevels });
  }
  for (const value of configuration.alerts) items.push({ kind: 'alert', id: value.id, value });
  return items;
}

/** Appends a resource's items, with members before their container. */
function flatten(resource: Resource, items: Item[]): void {
  const { id } = resource;
  switch (resource.kind) {
    case 'primitive':
      items.push({ kind: 'primitive', id, value: resource });
      return;
    case 'template':
      items.push({ kind: 'template', id, value: resource });
      return;
    case 'group':
      for (const member of resource.members) flatten(member, items);
      items.push({ kind: 'group', id, value: { ...resource, members: resource.members.map((member) => member.id) } });
      return;
    case 'clone':
      flatten(resource.member, items);
      items.push({ kind: 'clone', id, value: { ...resource, member: resource.member.id } });
      return;
    case 'bundle': {
      const { primitive, ...rest } = resource;
      if (primitive !== undefined) flatten(primitive, items);
      items.push({ kind: 'bundle', id, value: primitive === undefined ? rest : { ...rest, primitive: primitive.id } });
    }
  }
}

/** Assembles items into a configuration. Containment must already have been checked. */
export function toConfiguration(items: Iterable<Item>, base: Configuration): Configuration {
  const list = [...items];
  const byId = new Map(list.filter((item) => item.kind !== 'node').map((item) => [item.id, item]));
  const contained = new Set(list.flatMap((item) => membersOf(item)));
  const values = <Kind extends ItemKind>(kind: Kind): ItemOf<Kind>['value'][] =>
    list.flatMap((item) => (item.kind === kind ? [(item as ItemOf<Kind>).value as ItemOf<Kind>['value']] : []));
  const resources = list.flatMap((item) => (contained.has(item.id) ? [] : resourceOf(item, byId)));
  return {
    ...base,
    options: values('options'),
    resourceDefaults: values('resourceDefaults'),
    operationDefaults: values('operationDefaults'),
    nodes: values('node'),
    resources,
    constraints: values('constraint'),
    tags: values('tag'),
    fencingLevels: values('fencing').flat(),
    acls: { roles: values('aclRole'), targets: values('aclTarget'), groups: values('aclGroup') },
    alerts: values('alert'),
  };
}

function resourceOf(item: Item, byId: ReadonlyMap<string, Item>): Resource[] {
  switch (item.kind) {
    case 'primitive':
    case 'template':
      return [item.value];
    case 'group':
      return [{ ...item.value, members: item.value.members.map((id) => primitiveOf(id, byId)) }];
    case 'clone': {
      const inner = byId.get(item.value.member);
      const member = inner === undefined ? undefined : resourceOf(inner, byId)[0];
      invariant(member?.kind === 'primitive' || member?.kind === 'group', `${item.id} contains a primitive or group`);
      return [{ ...item.value, member }];
    }
    case 'bundle': {
      const { primitive, ...rest } = item.value;
      return [primitive === undefined ? rest : { ...rest, primitive: primitiveOf(primitive, byId) }];
    }
    default:
      return [];
  }
}

function primitiveOf(id: string, byId: ReadonlyMap<string, Item>): Primitive {
  const item = byId.get(id);
  invariant(item?.kind === 'primitive', `"${id}" is a primitive`);
  return item.value;
}

/** The statement keywords that differ from the name of the kind. */
const keywords: Readonly<Partial<Record<ItemKind, string>>> = {
  template: 'rsc_template',
  aclRole: 'role',
  aclTarget: 'acl_target',
  aclGroup: 'acl_group',
  options: 'property',
  resourceDefaults: 'rsc_defaults',
  operationDefaults: 'op_defaults',
  fencing: FENCING,
};

/** Returns the statement keyword for an item, as used by the `type:` selector. */
export function wordOf(item: Item): string {
  if (item.kind !== 'constraint') return keywords[item.kind] ?? item.kind;
  return item.value.kind === 'ticket' ? 'rsc_ticket' : item.value.kind;
}

/** Indexes the templates among the items by ID. */
export const templatesOf = (items: readonly Item[]): ReadonlyMap<string, Template> =>
  new Map(items.flatMap((item) => (item.kind === 'template' ? [[item.id, item.value] as const] : [])));

/** Indexes items by `keyOf`. */
export const byKey = (items: readonly Item[]): ReadonlyMap<string, Item> =>
  new Map(items.map((item) => [keyOf(item.kind, item.id), item]));
