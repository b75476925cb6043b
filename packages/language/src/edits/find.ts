/** Looks up nodes and resources in a draft by the names used in commands. */
import { isRemoteAgent, resourceIdOf } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { Draft } from '../draft/draft.ts';
import { type Item, type ItemOf, membersOf } from '../model/items.ts';
import { didYouMean } from '../text/suggest.ts';
import type { ResourceRow } from '@systole/api';

export type Find = (draft: Draft, name: string) => Item;

export const findNode: Find = (draft, name) => {
  if (!draft.nodeNames.includes(name) && !isRemoteNode(draft, name))
    throw new SystoleError(
      'notFound',
      `there is no node "${name}" in the configuration${didYouMean(name, draft.nodeNames)}`,
    );
  return nodeItem(draft, name);
};

export const findResource: Find = (draft, name) => {
  const item = draft.need(name);
  if (!['primitive', 'template', 'group', 'clone', 'bundle'].includes(item.kind))
    throw new SystoleError('notFound', `"${name}" is not a resource`);
  return item;
};

/** A remote node's connection resource also defines the node. */
const isRemoteNode = (draft: Draft, name: string): boolean =>
  draft.items.some((each) => each.kind === 'primitive' && each.id === name && isRemoteAgent(each.value.agent ?? {}));

/** Returns a node's item, or a new one for a member or remote node that is not in the configuration yet. */
export function nodeItem(draft: Draft, name: string): ItemOf<'node'> {
  const item = draft.items.find((each): each is ItemOf<'node'> => each.kind === 'node' && each.id === name);
  const type = isRemoteNode(draft, name) ? ({ type: 'remote' } as const) : {};
  const value = { id: name, name, ...type, attributes: [], utilization: [] };
  return item ?? { kind: 'node', id: name, value, hasId: false };
}

/** Expands each tag to its members. */
export function untagged(draft: Draft, ids: readonly string[]): readonly string[] {
  const named = ids.flatMap((id) => {
    const item = draft.find(id);
    return item?.kind === 'tag' ? item.value.members : [id];
  });
  return [...new Set(named)];
}

/** Returns the given IDs and, recursively, those of their members. */
export function namesWithin(draft: Draft, ids: readonly string[]): readonly string[] {
  return ids.flatMap((id) => {
    const item = draft.find(id);
    return item === undefined ? [id] : [id, ...namesWithin(draft, membersOf(item))];
  });
}

/**
 * Returns the rows that a name refers to: the resource itself, the members of a group, clone or bundle, or the replicas
 * that contain it.
 */
export const rowsNamed = (rows: readonly ResourceRow[], name: string): readonly ResourceRow[] =>
  rows.filter(({ id, within, group, inside, parts = [] }) =>
    [id, resourceIdOf(id), within, group, inside, ...parts].includes(name),
  );
