/**
 * The on-disk format of a fencing disk. It is that of sbd 1.5 (header version 2.1), so sbd's tool can read our disks
 * and its watchers obey our messages, and vice versa.
 *
 * Sector 0 is the header. Slot i has two sectors: 1 + 2i names its owner, and 2 + 2i is that node's mailbox, which
 * holds one message and its sender. Each sector is written whole, in a single write. Numbers are big-endian.
 *
 * There is one extension, in space that sbd leaves zeroed. After the node's name, its watcher writes a *note* that says
 * whether the node has a watchdog, and how long after a message it is certain to be down. A message confirms a reset
 * only together with that note (`reset-confirmation.ts`).
 */
import { fail, ok, type Result } from '@systole/kernel/result';

/** Bytes to read to be sure of getting the header, which is the only record of the sector size. */
export const headerBytesMax = 4096;
/** The number of slots that sbd creates, and the most that the header's one-byte field allows. */
const slotsMax = 255;
/**
 * Size limit of a new slot area, so that a witness can follow it on the same disk. sbd's slots also fit, with 512-byte
 * sectors.
 */
export const slotAreaBytes = 1024 * 1024;
/** Maximum length of a node or sender name. sbd's fields are 64 bytes including the terminating NUL. */
export const nameBytesMax = 63;

const magic = 'SBD_SBD_';
const headerVersion = 2;
const headerMinor = 1;
const uuidBytes = 16;

/** sbd's message names, in the order of their codes. A watcher acknowledges `test` by clearing it. */
export const diskMessages = ['clear', 'test', 'reset', 'off', 'exit', 'crashdump'] as const;
export type DiskMessage = (typeof diskMessages)[number];

export interface DiskTimes {
  /** A node without quorum stops feeding its watchdog after this many seconds without access to enough disks. */
  readonly watchdogS: number;
  /** Seconds to wait after claiming a slot, to detect another node claiming the same one. */
  readonly allocateS: number;
  /** Seconds between two polls of the mailbox. */
  readonly loopS: number;
  /** Seconds after which a message is considered to have taken effect. */
  readonly msgwaitS: number;
}

/**
 * sbd's defaults. `msgwait` is twice the watchdog timeout: one for a poll that just missed the message, and one for the
 * countdown.
 */
export const defaultDiskTimes: DiskTimes = { watchdogS: 5, allocateS: 2, loopS: 1, msgwaitS: 10 };

export interface DiskHeader extends DiskTimes {
  readonly slots: number;
  readonly sectorBytes: number;
  /** The disk's identity: 16 bytes in hexadecimal. Empty on disks created by old versions of sbd. */
  readonly uuid: string;
}

/** The watchdog note that a Systole watcher writes to its slot. */
export interface WatcherNote {
  /** Whether a watchdog resets the node if its watcher, or the whole machine, hangs. */
  readonly isArmed: boolean;
  /** Seconds from a message reaching a majority of the disks until the node is certain to be down. */
  readonly deathS: number;
}

export interface Slot {
  readonly node: string;
  readonly watcher?: WatcherNote;
}

export interface MailboxContent {
  readonly message: DiskMessage;
  readonly from: string;
}

export const slotOffset = ({ sectorBytes }: DiskHeader, slot: number): number => (1 + 2 * slot) * sectorBytes;
export const mailboxOffset = ({ sectorBytes }: DiskHeader, slot: number): number => (2 + 2 * slot) * sectorBytes;

/** The byte offset of the end of the last slot. */
export const slotsEnd = ({ slots, sectorBytes }: Pick<DiskHeader, 'slots' | 'sectorBytes'>): number =>
  (1 + 2 * slots) * sectorBytes;

/** 255 slots, or 127 with 4096-byte sectors. sbd's tool reads the count from the header. */
export const slotsOfNewDisk = (sectorBytes: number): number =>
  Math.min(slotsMax, Math.floor((slotAreaBytes / sectorBytes - 1) / 2));

const encoder = new TextEncoder();
const decoder = new TextDecoder();

const view = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);

function writeText(bytes: Uint8Array, at: number, text: string, max: number): void {
  bytes.set(encoder.encode(text).subarray(0, max), at);
}

function readText(bytes: Uint8Array, at: number, max: number): string {
  const field = bytes.subarray(at, at + max);
  const end = field.indexOf(0);
  return decoder.decode(end < 0 ? field : field.subarray(0, end));
}

const hexOf = (bytes: Uint8Array): string => [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');

// -- header -------------------------------------------------------------------------------------

export function encodeHeader(header: DiskHeader): Uint8Array {
  const bytes = new Uint8Array(header.sectorBytes);
  const fields = view(bytes);
  writeText(bytes, 0, magic, magic.length);
  bytes[8] = headerVersion;
  bytes[9] = header.slots;
  const { sectorBytes, watchdogS, allocateS, loopS, msgwaitS } = header;
  [sectorBytes, watchdogS, allocateS, loopS, msgwaitS].forEach((value, index) =>
    fields.setUint32(12 + 4 * index, value),
  );
  if (header.uuid !== '') {
    bytes[32] = headerMinor;
    for (let index = 0; index < uuidBytes; index++) {
      bytes[33 + index] = Number.parseInt(header.uuid.slice(2 * index, 2 * index + 2), 16);
    }
  }
  return bytes;
}

export const isInitialized = (bytes: Uint8Array): boolean => readText(bytes, 0, magic.length) === magic;

export function decodeHeader(bytes: Uint8Array): Result<DiskHeader, string> {
  if (!isInitialized(bytes)) return fail('the disk has not been initialised');
  if (bytes[8] !== headerVersion)
    return fail(`the disk has format version ${bytes[8]}, but only version ${headerVersion} is supported`);
  const fields = view(bytes);
  const [sectorBytes = 0, watchdogS = 0, allocateS = 0, loopS = 0, msgwaitS = 0] = [0, 1, 2, 3, 4].map((index) =>
    fields.getUint32(12 + 4 * index),
  );
  if (sectorBytes !== 512 && sectorBytes !== headerBytesMax)
    return fail(`unsupported sector size of ${sectorBytes} bytes`);
  const uuid = (bytes[32] ?? 0) > 0 ? hexOf(bytes.subarray(33, 33 + uuidBytes)) : '';
  return ok({ slots: bytes[9] ?? 0, sectorBytes, watchdogS, allocateS, loopS, msgwaitS, uuid });
}

// -- slots --------------------------------------------------------------------------------------

const noteAt = 256;
const noteMagic = 'SYSTOLE1';
const noteSumAt = noteAt + 16;

/** The FNV-1a checksum that detects a partially written note. */
function sumOf(bytes: Uint8Array): number {
  let sum = 0x811c9dc5;
  for (const byte of bytes) sum = Math.imul(sum ^ byte, 0x01000193) >>> 0;
  return sum;
}

export function encodeSlot({ node, watcher }: Slot, sectorBytes: number): Uint8Array {
  const bytes = new Uint8Array(sectorBytes);
  bytes[0] = 1;
  writeText(bytes, 1, node, nameBytesMax);
  if (watcher !== undefined) {
    writeText(bytes, noteAt, noteMagic, noteMagic.length);
    bytes[noteAt + 8] = watcher.isArmed ? 1 : 0;
    view(bytes).setUint32(noteAt + 12, watcher.deathS);
    view(bytes).setUint32(noteSumAt, sumOf(bytes.subarray(0, noteSumAt)));
  }
  return bytes;
}

/** Returns undefined if the slot is free. */
export function decodeSlot(bytes: Uint8Array): Slot | undefined {
  if (bytes[0] === 0) return undefined;
  const node = readText(bytes, 1, nameBytesMax + 1);
  const isNoted = readText(bytes, noteAt, noteMagic.length) === noteMagic;
  if (!isNoted || view(bytes).getUint32(noteSumAt) !== sumOf(bytes.subarray(0, noteSumAt))) return { node };
  return { node, watcher: { isArmed: bytes[noteAt + 8] === 1, deathS: view(bytes).getUint32(noteAt + 12) } };
}

// -- mailboxes ----------------------------------------------------------------------------------

export function encodeMailbox({ message, from }: MailboxContent, sectorBytes: number): Uint8Array {
  const bytes = new Uint8Array(sectorBytes);
  bytes[0] = diskMessages.indexOf(message);
  writeText(bytes, 1, from, nameBytesMax);
  return bytes;
}

/** Returns undefined for an unknown message, which a torn write can produce. */
export function decodeMailbox(bytes: Uint8Array): MailboxContent | undefined {
  const message = diskMessages[bytes[0] ?? 0];
  return message === undefined ? undefined : { message, from: readText(bytes, 1, nameBytesMax + 1) };
}
