/**
 * Takes back the watchdog notes that the previous run of this daemon left on disks that this run does not watch. Until that is
 * done the node must not join: peers would count a reset message on such a disk as proof of its reset, and nothing here reads it.
 */
import { SystoleError } from '@systole/kernel';
import { actionAtStart, type DiskResponse } from '@systole/stonith/disk';
import type { Logger } from '@systole/linux/system/log';
import type { ResetMode } from '@systole/linux/system/machine-reset';
import { runOnDisks } from './run-disk-command.ts';
import type { WatchdogNote, WatchdogNotes } from './watchdog-notes.ts';

const program = new URL('./disk-command-process.ts', import.meta.url);

interface RevokeNotesOptions {
  readonly notes: WatchdogNotes;
  readonly node: string;
  /** The disks that this run watches: their watchers replace the notes there. */
  readonly watched: readonly string[];
  readonly hasBooted: boolean;
  readonly start: 'always' | 'clean';
  /** @returns why it did not work. */
  readonly die: (how: ResetMode) => string | undefined;
  readonly log: Pick<Logger, 'info'>;
}

/** What to do where the disk of a note is not to be had. */
export const remedyFor = (disk: string): string =>
  `bring ${disk} back; or, if it is gone for good or was made anew, remove the files disk-notes* from the state folder`;

/** @throws SystoleError if a note still stands, or may, or if a message there keeps this node from starting. */
export async function revokeNotes({ notes, node, watched, ...options }: RevokeNotesOptions): Promise<void> {
  const { log, die, ...boot } = options;
  const strangers = notes.notes.filter(({ disk }) => !watched.includes(disk));
  const outcomes = await Promise.all(
    strangers.map(async (note): Promise<DiskResponse & { readonly note: WatchdogNote }> => {
      const [outcome] = await runOnDisks(program, [note.disk], { type: 'takeBack', node, uuid: note.uuid });
      return { ...(outcome as DiskResponse), note };
    }),
  );
  for (const { note, disk, found, problem } of outcomes) {
    if (found === undefined) {
      const text =
        `${disk} still says that this node has a watchdog, written by its previous run; a reset message there would count as ` +
        `proof, and this node does not read it. That cannot be taken back: ${problem}. ${remedyFor(disk)}`;
      throw new SystoleError('refused', text);
    }
    // Read after the note was taken back: who writes a message later finds that it proves nothing.
    const action = found.taken === undefined ? undefined : actionAtStart(found.letter, boot);
    if (action?.type === 'refuse') throw new SystoleError('refused', action.reason);
    if (action?.type === 'reset') {
      const dying = die(action.how);
      throw new SystoleError(
        'refused',
        `${action.from} says "${action.how}" on ${disk}${dying === undefined ? '' : `; ${dying}`}`,
      );
    }
    await notes.hasNoted(note.disk, note.uuid, undefined);
    log.info({ event: 'disk.note', disk }, `${disk} is not watched any more: its note of a watchdog is taken back`);
  }
}
