/**
 * Revokes the watchdog notes that the daemon's previous run left on disks that this run does not watch. The node must
 * not join before that is done: peers would count a reset message on such a disk as successful fencing, although
 * nothing here reads it.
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
  /** The disks that this run watches. Their watchers replace the notes there. */
  readonly watched: readonly string[];
  readonly hasBooted: boolean;
  readonly start: 'always' | 'clean';
  /** Resets the machine. @returns The error, if that failed. */
  readonly die: (how: ResetMode) => string | undefined;
  readonly log: Pick<Logger, 'info'>;
}

/** The advice for a disk that has a note but is inaccessible. */
export const remedyFor = (disk: string): string =>
  `restore access to ${disk}; or, if it was permanently removed or reinitialized, move the files disk-notes* out of the state directory`;

/** @throws SystoleError if a note may still be on a disk, or if a message there prevents this node from starting. */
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
        `${disk} still has a watchdog record from this node's previous run; a reset message there would count as ` +
        `successful fencing, but this node does not read that disk. The record cannot be removed: ${problem}. ${remedyFor(disk)}`;
      throw new SystoleError('refused', text);
    }
    // The mailbox was read after the note was revoked, so any later sender sees that its message confirms nothing.
    const action = found.taken === undefined ? undefined : actionAtStart(found.letter, boot);
    if (action?.type === 'refuse') throw new SystoleError('refused', action.reason);
    if (action?.type === 'reset') {
      const dying = die(action.how);
      throw new SystoleError(
        'refused',
        `${action.from} sent "${action.how}" on ${disk}${dying === undefined ? '' : `; ${dying}`}`,
      );
    }
    await notes.hasNoted(note.disk, note.uuid, undefined);
    log.info({ event: 'disk.note', disk }, `${disk} is no longer watched: its watchdog record has been removed`);
  }
}
