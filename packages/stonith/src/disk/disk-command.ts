/**
 * Operations on one shared disk, expressed as data so that a separate process can run them. A hung disk then blocks
 * only that process.
 */
import { sameName } from '@systole/kernel/node-name';
import type { DiskHeader, DiskTimes, MailboxContent } from './layout.ts';
import {
  createSlots,
  DiskError,
  type DiskProcedure,
  listSlots,
  noteWatcher,
  writeMessage,
  readHeader,
  readMailbox,
  takeSlot,
  type TakenSlot,
} from './procedures.ts';

export type DiskCommand =
  | { readonly type: 'create'; readonly times: DiskTimes; readonly uuid: string }
  | { readonly type: 'describe' }
  | { readonly type: 'allocate'; readonly node: string }
  | { readonly type: 'post'; readonly node: string; readonly letter: MailboxContent }
  /** Revokes this node's watchdog note, provided that the disk still has this `uuid`. */
  | { readonly type: 'takeBack'; readonly node: string; readonly uuid: string }
  | { readonly type: 'read'; readonly slot: number };

/** The result of a command. The fields present depend on the command's type. */
export interface DiskCommandResult {
  readonly header: DiskHeader;
  readonly slots?: readonly TakenSlot[];
  readonly taken?: TakenSlot;
  readonly letter?: MailboxContent;
}

/** The outcome of a command on one of several disks. */
export interface DiskResponse {
  readonly disk: string;
  readonly found?: DiskCommandResult;
  /** The error, if `found` is absent. */
  readonly problem?: string;
}

export function* runDiskCommand(command: DiskCommand, sectorBytes: number): DiskProcedure<DiskCommandResult> {
  switch (command.type) {
    case 'create':
      return { header: yield* createSlots(command.times, { sectorBytes, uuid: command.uuid }) };
    case 'describe': {
      const header = yield* readHeader();
      return { header, slots: yield* listSlots(header) };
    }
    case 'allocate':
      return yield* takeSlot(command.node);
    case 'post':
      return yield* writeMessage(command.node, command.letter);
    case 'takeBack':
      return yield* revokeNote(command);
    case 'read': {
      const header = yield* readHeader();
      const mailbox = yield* readMailbox(header, command.slot);
      return { header, ...(mailbox === undefined ? {} : { letter: mailbox }) };
    }
  }
}

function* revokeNote({
  node,
  uuid,
}: {
  readonly node: string;
  readonly uuid: string;
}): DiskProcedure<DiskCommandResult> {
  const header = yield* readHeader();
  if (header.uuid !== uuid) throw new DiskError('the disk has been replaced or reinitialised');
  const mine = (yield* listSlots(header)).find((slot) => sameName(slot.node, node));
  if (mine === undefined) return { header }; // this node has no slot, so there is nothing to revoke
  yield* noteWatcher(header, mine, { isArmed: false, deathS: 0 });
  // A fencer reads the note after writing its message, so either it sees the revocation or we see its message.
  const mailbox = yield* readMailbox(header, mine.slot);
  return { header, taken: mine, ...(mailbox === undefined ? {} : { letter: mailbox }) };
}
