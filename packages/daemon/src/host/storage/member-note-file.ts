/** The file of the member note. `MemberNote` decides what to write, and when. */
import { readFile } from 'node:fs/promises';
import { replaceFile } from '@systole/linux/system/replace-file';
import { type CibRecord, MemberNote, noteAfterMs, type Noted, type NoteOwner } from '@systole/node';

export interface MemberNoteFile {
  readonly found: Noted;
  /** Calls `save`, which stores `record`, and updates the note before and after it. */
  track(record: CibRecord, save: () => Promise<void>): Promise<void>;
  /** Resolves once the writes that have begun have ended. */
  idle(): Promise<void>;
}

/** `failed` is called if the note cannot be written. The node then continues without it. */
export async function openMemberNote(
  nodeFile: string,
  owner: NoteOwner,
  failed: (error: Error) => void,
): Promise<MemberNoteFile> {
  const path = `${nodeFile}.member`;
  const note = new MemberNote(await readFile(path, 'utf8').catch(() => ''), owner);
  let writes = Promise.resolve();
  let timer: NodeJS.Timeout | undefined;
  const write = (text: string | undefined): Promise<void> =>
    text === undefined ? writes : (writes = writes.then(() => replaceFile(path, text, 0o644)).catch(failed));
  return {
    found: note.found,
    idle: () => writes,
    async track(record, save) {
      await write(note.beforeSave(record));
      await save();
      note.afterSave(record);
      timer ??= setTimeout(() => {
        timer = undefined;
        void write(note.catchUp());
      }, noteAfterMs).unref();
    },
  };
}
