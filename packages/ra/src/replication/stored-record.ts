/** How a server changes the record of current copies. Each change is conditional, so a primary never overwrites what it has not seen. */
import { type CopyRecord, replaceAttemptsMax, withoutCopyRequest } from './copy-record.ts';
import type { Member, Steps, View } from './member.ts';

/** Returns whether the cluster has confirmed the change. `edit` is repeated after a conflict, and returns undefined to give up. */
function* amend(
  { cluster }: Member,
  { stored }: View,
  edit: (record: CopyRecord) => CopyRecord | undefined,
): Steps<boolean> {
  let expected = stored;
  for (let attempt = 0; attempt < replaceAttemptsMax; attempt++) {
    const record = edit(expected);
    const answer = record && (yield* cluster.copies({ expected, record }));
    if (answer?.hasConflict !== true) return answer !== undefined;
    expected = answer.record;
  }
  return false;
}

const textOf = ({ copies, details }: CopyRecord): string =>
  JSON.stringify([copies, details].map((part) => Object.entries(part).map(String).toSorted()));

/** Only a request may have changed since the view was read. */
export const replaceRecord = (member: Member, view: View, next: Omit<CopyRecord, 'requests'>): Steps<boolean> =>
  amend(member, view, (found) => (textOf(found) === textOf(view.stored) ? { ...found, ...next } : undefined));

export const isRequested = ({ self }: Member, { stored }: View, request: 'promote' | 'rejoin'): boolean =>
  stored.requests[self] === request;

/** An operator's decision applies once. */
export function* endRequest(member: Member, view: View, request: 'promote' | 'rejoin'): Steps {
  if (!isRequested(member, view, request)) return;
  yield* amend(member, view, (found) =>
    found.requests[member.self] === request ? withoutCopyRequest(found, member.self) : undefined,
  );
}

/** The nodes, of these, that must obey the record. */
export function* boundAmong({ cluster }: Member, nodes: readonly string[]): Steps<readonly string[]> {
  const copies = nodes.length === 0 ? undefined : yield* cluster.copies();
  return nodes.filter((node) => copies?.unbound.includes(node) === false);
}
