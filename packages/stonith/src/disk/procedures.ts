/**
 * Disk procedures as generators without I/O. Each yields the reads, writes and pauses that it needs, and the caller
 * executes them. The same code therefore runs on a real disk and on a simulated one that hangs, tears writes or has two
 * writers. The caller throws I/O errors into the procedure, and the procedure throws if the disk's content is invalid.
 * Both are `DiskError`s, meaning that the disk is currently unusable.
 */
import { sameName } from '@systole/kernel/node-name';
import {
  decodeHeader,
  decodeMailbox,
  decodeSlot,
  type DiskHeader,
  type DiskTimes,
  encodeHeader,
  encodeMailbox,
  encodeSlot,
  headerBytesMax,
  isInitialized,
  type MailboxContent,
  mailboxOffset,
  nameBytesMax,
  type Slot,
  slotOffset,
  slotsOfNewDisk,
  type WatcherNote,
} from './layout.ts';

export type DiskStep =
  | { readonly type: 'read'; readonly offset: number; readonly length: number }
  | { readonly type: 'write'; readonly offset: number; readonly content: Uint8Array }
  | { readonly type: 'pause'; readonly ms: number };

/** The caller resumes a read with the data, and any other step with an empty buffer. */
export type DiskProcedure<Value> = Generator<DiskStep, Value, Uint8Array>;

export class DiskError extends Error {
  override readonly name = 'DiskError';
}

const read = (offset: number, length: number): DiskStep => ({ type: 'read', offset, length });
const write = (offset: number, content: Uint8Array): DiskStep => ({ type: 'write', offset, content });

/** A slot that is allocated to a node. */
export interface TakenSlot extends Slot {
  readonly slot: number;
  /** The slot's mailbox. Absent if it does not contain a valid message. */
  readonly letter?: MailboxContent;
}

/** Initialises a disk with a header and empty slots, overwriting its first 260 KiB (1 MiB with 4096-byte sectors). */
export function* createSlots(
  times: DiskTimes,
  { sectorBytes, uuid }: { readonly sectorBytes: number; readonly uuid: string },
): DiskProcedure<DiskHeader> {
  const header: DiskHeader = { ...times, slots: slotsOfNewDisk(sectorBytes), sectorBytes, uuid };
  // Write the header last, so that an interrupted initialisation leaves no valid disk.
  yield write(0, new Uint8Array(headerBytesMax));
  yield write(headerBytesMax, new Uint8Array((1 + 2 * header.slots) * sectorBytes));
  yield write(0, encodeHeader(header));
  return yield* readHeader();
}

export function* readHeader(): DiskProcedure<DiskHeader> {
  const bytes = yield read(0, headerBytesMax);
  const header = decodeHeader(bytes);
  if (!header.ok) throw new DiskError(header.error, { cause: isInitialized(bytes) ? undefined : 'uninitialized' });
  return header.value;
}

export function* listSlots(header: DiskHeader): DiskProcedure<readonly TakenSlot[]> {
  const { slots, sectorBytes } = header;
  const area = yield read(sectorBytes, 2 * slots * sectorBytes);
  const sector = (index: number): Uint8Array => area.subarray(index * sectorBytes, (index + 1) * sectorBytes);
  return Array.from({ length: slots }, (_, slot) => slot).flatMap((slot): readonly TakenSlot[] => {
    const taken = decodeSlot(sector(2 * slot));
    if (taken === undefined) return [];
    const mailbox = decodeMailbox(sector(2 * slot + 1));
    return [{ slot, ...taken, ...(mailbox === undefined ? {} : { letter: mailbox }) }];
  });
}

const isNamed =
  (node: string) =>
  (one: TakenSlot): boolean =>
    sameName(one.node, node);

/**
 * Returns the node's slot, allocating a free one if necessary. If two nodes claim the same slot, the last writer wins.
 */
export function* takeSlot(node: string): DiskProcedure<{ readonly header: DiskHeader; readonly taken: TakenSlot }> {
  if (node === '' || new TextEncoder().encode(node).length > nameBytesMax) {
    throw new DiskError(`"${node}" is not a valid slot name: use 1 to ${nameBytesMax} bytes`);
  }
  const header = yield* readHeader();
  for (let attempt = 0; attempt <= header.slots; attempt++) {
    const all = yield* listSlots(header);
    const mine = all.find(isNamed(node));
    if (mine !== undefined) return { header, taken: mine };
    const used = new Set(all.map(({ slot }) => slot));
    const free = Array.from({ length: header.slots }, (_, slot) => slot).find((slot) => !used.has(slot));
    if (free === undefined) throw new DiskError(`all ${header.slots} slots are in use`);
    yield write(mailboxOffset(header, free), encodeMailbox({ message: 'clear', from: '' }, header.sectorBytes));
    yield write(slotOffset(header, free), encodeSlot({ node }, header.sectorBytes));
    yield { type: 'pause', ms: header.allocateS * 1000 };
  }
  throw new DiskError(`cannot allocate a slot for ${node}: other nodes claimed each one`);
}

/**
 * Writes a message to a node's mailbox and verifies it, then reads the slot's watchdog note. A node that revokes its
 * note reads its mailbox afterwards, so either it sees the message or we see the revocation.
 */
export function* writeMessage(
  node: string,
  mailbox: MailboxContent,
): DiskProcedure<{ readonly header: DiskHeader; readonly taken: TakenSlot }> {
  const header = yield* readHeader();
  const taken = (yield* listSlots(header)).find(isNamed(node));
  if (taken === undefined) throw new DiskError(`${node} has no slot`);
  yield* writeMailbox(header, taken.slot, mailbox);
  const now = decodeSlot(yield read(slotOffset(header, taken.slot), header.sectorBytes));
  if (now === undefined || !isNamed(node)({ ...now, slot: taken.slot }))
    throw new DiskError(`${node} has lost its slot`);
  const { slot, letter: before } = taken;
  return { header, taken: { slot, ...now, ...(before === undefined ? {} : { letter: before }) } };
}

export function* writeMailbox(header: DiskHeader, slot: number, mailbox: MailboxContent): DiskProcedure<void> {
  const content = encodeMailbox(mailbox, header.sectorBytes);
  yield write(mailboxOffset(header, slot), content);
  // The watcher may already have acknowledged a test by clearing it.
  if (mailbox.message === 'test') return;
  const stands = yield read(mailboxOffset(header, slot), header.sectorBytes);
  if (!sameBytes(content, stands)) throw new DiskError('the disk did not retain the data written to it');
}

/** Reads a slot's mailbox. */
export function* readMailbox(header: DiskHeader, slot: number): DiskProcedure<MailboxContent | undefined> {
  return decodeMailbox(yield read(mailboxOffset(header, slot), header.sectorBytes));
}

/** Writes a watcher's note to its own slot, and verifies it. */
export function* noteWatcher(
  header: DiskHeader,
  { slot, node }: TakenSlot,
  watcher: WatcherNote | undefined,
): DiskProcedure<void> {
  const content = encodeSlot(watcher === undefined ? { node } : { node, watcher }, header.sectorBytes);
  yield write(slotOffset(header, slot), content);
  const stands = yield read(slotOffset(header, slot), header.sectorBytes);
  if (!sameBytes(content, stands)) throw new DiskError('the disk did not retain the data written to it');
}

/**
 * Reads the watcher's own mailbox, after checking that the disk and the slot are unchanged. A disk that was
 * reinitialised, or whose slot was reassigned, cannot deliver messages to this node and does not count as reachable.
 */
export function* checkMailbox(header: DiskHeader, mine: TakenSlot): DiskProcedure<MailboxContent | undefined> {
  const now = yield* readHeader();
  if (JSON.stringify(now) !== JSON.stringify(header)) throw new DiskError('the disk has been reinitialised');
  const { sectorBytes } = header;
  const both = yield read(slotOffset(header, mine.slot), 2 * sectorBytes);
  const slot = decodeSlot(both.subarray(0, sectorBytes));
  if (slot === undefined || !isNamed(mine.node)({ ...slot, slot: mine.slot })) {
    throw new DiskError(`this node's slot ${mine.slot} is now ${slot === undefined ? 'empty' : `${slot.node}'s`}`);
  }
  return decodeMailbox(both.subarray(sectorBytes));
}

const sameBytes = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, index) => byte === b[index]);
