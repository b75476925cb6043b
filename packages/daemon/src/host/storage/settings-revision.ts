/**
 * The revision of the cluster-wide settings in the configuration file. It is kept in the state directory, so that editing or
 * replacing the file does not change it.
 */
import { refuseLater, type SettingsRevision } from '@systole/node';
import type { RecordStore } from './record-store.ts';

const recordName = 'settings';
const format = 'systole-settings/1';

/** Undefined if the record is missing or damaged. The node then adopts the settings of any member that has a revision. */
export async function loadSettingsRevision(store: RecordStore): Promise<SettingsRevision | undefined> {
  const loaded = await store.load(recordName);
  if (loaded.type !== 'present') return undefined;
  const record = JSON.parse(loaded.content) as { readonly format: string; readonly revision: SettingsRevision };
  refuseLater(record.format, format, 'the settings record in the state directory');
  return record.revision;
}

export const saveSettingsRevision = (store: RecordStore, revision: SettingsRevision): Promise<void> =>
  store.save(recordName, JSON.stringify({ format, revision }));
