/** Which resources a change of a meta attribute must be written to, so that it takes effect. */
import type { Draft } from '../draft/draft.ts';
import { type Item, membersOf } from '../model/items.ts';
import { setsOf } from '../model/values.ts';
import { findResource } from './find.ts';
import { findPairs, type PairAddress } from './named-values.ts';

/**
 * A value on a member overrides that of its group or clone, so members that have one are included, before their
 * container. A clone and its direct member count as one resource: the value is changed on the member if it has one,
 * else on the clone.
 */
export function metaOwners(draft: Draft, id: string, address: PairAddress): readonly string[] {
  const item = findResource(draft, id);
  const hasValue = (one: Item): boolean => findPairs(setsOf(one, 'meta'), address).length > 0;
  const container = draft.containerOf(id);
  if (container?.kind === 'clone') return [hasValue(item) ? id : container.id];
  if (item.kind === 'clone') {
    const member = findResource(draft, membersOf(item)[0] ?? '');
    return [member.kind === 'primitive' && hasValue(member) ? member.id : id];
  }
  const members = item.kind === 'group' ? membersOf(item) : [];
  return [...members.filter((member) => hasValue(findResource(draft, member))), id];
}
