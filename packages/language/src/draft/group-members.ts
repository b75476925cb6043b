/** `modgroup`: adds and removes group members. */
import type { ChangePlaces, GroupChange } from '../grammar/edits.ts';
import type { ItemStore } from './item-store.ts';
import { kindWords } from '../model/items.ts';
import { LanguageProblem, type Place } from '../text/problem.ts';
import { removeMember } from './removal.ts';
import { didYouMean } from '../text/suggest.ts';

/** Adds a primitive to a group, optionally before or after another member, or removes it. */
export function changeGroup(store: ItemStore, groupId: string, change: GroupChange, places: ChangePlaces = {}): void {
  const group = store.find(groupId);
  if (group === undefined) {
    const groups = store.items.flatMap((item) => (item.kind === 'group' ? [item.id] : []));
    throw new LanguageProblem(`there is no group "${groupId}"${didYouMean(groupId, groups)}`, {
      place: places.group,
      code: 'notFound',
    });
  }
  if (group.kind !== 'group')
    throw new LanguageProblem(`${groupId} is a ${kindWords[group.kind]}, not a group`, { place: places.group });
  const { members } = group.value;
  const { member } = change;
  const needMember = (id: string, place: Place | undefined): void => {
    if (members.includes(id)) return;
    throw new LanguageProblem(`${id} is not in the group ${groupId}${didYouMean(id, members)}`, {
      place,
      code: 'notFound',
    });
  };
  if (change.type === 'remove') {
    needMember(member, places.member);
    if (members.length === 1) {
      throw new LanguageProblem(`${member} is the only member of ${groupId}; delete the group instead`, {
        place: places.member,
        code: 'refused',
      });
    }
    removeMember(store, group, member);
    return;
  }
  const item = store.need(member, places.member);
  if (item.kind !== 'primitive')
    throw new LanguageProblem(`a group can contain only primitives; ${member} is a ${kindWords[item.kind]}`, {
      place: places.member,
    });
  const container = store.containerOf(member);
  if (container !== undefined) {
    throw new LanguageProblem(`${member} is already in the ${kindWords[container.kind]} ${container.id}`, {
      place: places.member,
      code: 'refused',
    });
  }
  if (change.beside !== undefined) needMember(change.beside, places.beside);
  const at =
    change.beside === undefined ? members.length : members.indexOf(change.beside) + (change.type === 'after' ? 1 : 0);
  store.put({ ...group, value: { ...group.value, members: members.toSpliced(at, 0, member) } });
}
