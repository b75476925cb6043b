/**
 * The on-disk encoding of records, designed so that damage is always detected. A record can be corrupted, truncated by
 * a power failure, replaced by an old copy, or deleted. Each therefore has a length, a checksum and a serial number,
 * and is stored twice. A node that silently lost its last promise or its newest CIB would be unsafe.
 */
import { crc32 } from 'node:zlib';

interface Decoded<Content> {
  /** Undefined if no copy is intact. */
  readonly content: Content | undefined;
  /** Whether any copy differs from what was written. */
  readonly isDamaged: boolean;
}

// ---- files that are replaced atomically ----

const magic = 'systole-record-';
const version = 1;

interface FileRecord {
  readonly text: string;
  /** Increases with each write. */
  readonly serial: number;
}

export function encodeRecord({ text, serial }: FileRecord): Uint8Array {
  const content = new TextEncoder().encode(text);
  const header = `${magic}${version} ${content.length} ${crc32(content).toString(16)} ${serial}\n`;
  return Buffer.concat([new TextEncoder().encode(header), content]);
}

/** If a later release wrote the record, returns its format, such as `systole-record-2`. */
export function laterRecordFormat(bytes: Uint8Array): string | undefined {
  const [word = ''] = textOf(bytes.subarray(0, magic.length + 8)).split(' ', 1);
  return word.startsWith(magic) && Number(word.slice(magic.length)) > version ? word : undefined;
}

export const recordFormat = `${magic}${version}`;

/** Picks the newest intact copy of a record. `files` is in write order, with undefined for a missing file. */
export function newestRecord(files: readonly (Uint8Array | undefined)[]): Decoded<FileRecord> {
  const found = files.map((bytes) => (bytes === undefined ? undefined : decodeRecord(bytes)));
  const content = found.reduce(
    (newest, one) => ((one?.serial ?? -1) > (newest?.serial ?? -1) ? one : newest),
    undefined,
  );
  const isDamaged = found.some((one) => one?.serial !== content?.serial);
  return { content, isDamaged: isDamaged || (content === undefined && files.some((bytes) => bytes !== undefined)) };
}

/** Returns undefined if the record is damaged. */
export function decodeRecord(bytes: Uint8Array): FileRecord | undefined {
  const end = bytes.indexOf(0x0a);
  const [word, length, checksum, serial] = textOf(bytes.subarray(0, Math.max(0, end))).split(' ');
  const content = bytes.subarray(end + 1, end + 1 + Number(length));
  const isWhole =
    word === recordFormat &&
    serial !== undefined &&
    Number(length) === content.length &&
    checksum === crc32(content).toString(16);
  return isWhole ? { text: textOf(content), serial: Number(serial) } : undefined;
}

// ---- slots that are overwritten alternately ----

/** The size of one copy. A membership record for 32 nodes takes about 3 KiB. */
const copyBytes = 16 * 1024;
export const slotBytes = 2 * copyBytes;

interface SlotContent {
  /** Increases with each write. The highest value wins. */
  readonly counter: number;
  readonly content: string;
}

/** @throws Error if the content does not fit. */
export function encodeSlot({ counter, content }: SlotContent): Uint8Array {
  const body = new TextEncoder().encode(`${counter} ${content}`);
  const header = new TextEncoder().encode(`${body.length} ${crc32(body).toString(16)}\n`);
  if (header.length + body.length > copyBytes)
    throw new Error(`a record of ${body.length} bytes does not fit its slot`);
  const bytes = new Uint8Array(slotBytes);
  bytes.set(header);
  bytes.set(body, header.length);
  bytes.copyWithin(copyBytes, 0, copyBytes);
  return bytes;
}

/**
 * Decodes a slot. An interrupted write leaves two copies of different ages, of which the newer wins, or no intact copy.
 */
function decodeSlot(bytes: Uint8Array): Decoded<SlotContent> {
  const copies = [bytes.subarray(0, copyBytes), bytes.subarray(copyBytes, slotBytes)].filter((copy) =>
    copy.some((byte) => byte !== 0),
  );
  const read = copies.map(readSlotCopy);
  const whole = read.filter((copy) => copy !== undefined);
  return {
    content: whole.toSorted((a, b) => b.counter - a.counter)[0],
    isDamaged: whole.length < read.length,
  };
}

export interface SlotsRead {
  /** Undefined if nothing was ever written, or no copy is intact. */
  readonly content?: string;
  /** 0 if no copy is intact. */
  readonly counter: number;
  /** Whether any copy differs from what was written. */
  readonly isDamaged: boolean;
  /** Whether a whole slot is lost, which may have held the last write. */
  readonly mayBeOld: boolean;
}

/** Decodes the two slots of a record. An empty slot counts as lost if the record has been written more than once. */
export function readSlots(files: readonly (Uint8Array | undefined)[]): SlotsRead {
  const slots = files.map((bytes) => decodeSlot(bytes ?? new Uint8Array()));
  const newest = slots.flatMap(({ content }) => content ?? []).toSorted((a, b) => b.counter - a.counter)[0];
  const counter = newest?.counter ?? 0;
  const mayBeOld = slots.some(({ content, isDamaged }) => content === undefined && (isDamaged || counter > 1));
  const isDamaged = mayBeOld || slots.some((slot) => slot.isDamaged);
  return { ...(newest === undefined ? {} : { content: newest.content }), counter, isDamaged, mayBeOld };
}

function readSlotCopy(bytes: Uint8Array): SlotContent | undefined {
  const end = bytes.indexOf(0x0a);
  const [length, checksum] = textOf(bytes.subarray(0, Math.max(0, end))).split(' ');
  const body = bytes.subarray(end + 1, end + 1 + Number(length));
  if (end < 0 || body.length !== Number(length) || crc32(body).toString(16) !== checksum) return undefined;
  const text = textOf(body);
  const space = text.indexOf(' ');
  return { counter: Number(text.slice(0, space)), content: text.slice(space + 1) };
}

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
