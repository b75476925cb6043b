/** `systole configure schema` and `upgrade`: shows the XML schema version, and lists or replaces deprecated names. */
import { schemaWritten } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { upgradeItem } from '@systole/language/draft/upgrade';
import type { Context } from '../../shell/context.ts';
import { commitSession } from '../../editing/commit.ts';
import { isCollecting, openSession, printRemarks } from '../../editing/editing-session.ts';

export async function schema(context: Context, [wanted]: readonly string[]): Promise<void> {
  if (wanted !== undefined && wanted !== schemaWritten) {
    throw new SystoleError(
      'refused',
      `the schema cannot be changed: cib export always writes ${schemaWritten}, and older documents are upgraded on import`,
    );
  }
  const { draft } = await openSession(context);
  const changes = draft.items.flatMap((item) => upgradeItem(item).changes);
  context.answer({ schema: schemaWritten, former: changes }, schemaWritten);
  for (const change of changes) context.remark(change);
  if (changes.length > 0) context.remark('run configure upgrade to replace these deprecated names');
}

export async function upgrade(context: Context): Promise<void> {
  const session = await openSession(context);
  const { draft } = session;
  const before = draft.remarks.length;
  for (const item of draft.items) {
    const { item: upgraded, changes } = upgradeItem(item);
    if (changes.length === 0) continue;
    draft.update(upgraded);
    for (const change of changes) draft.remark(change);
  }
  printRemarks(context, session, before);
  if (!isCollecting(context)) await commitSession(context, 'configure upgrade');
  else if (draft.remarks.length === before) context.remark('nothing to upgrade');
}
