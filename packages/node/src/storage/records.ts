/**
 * Records as they stand on a disk: whole, or known not to be. What was written can rot, be cut short by a power cut, be
 * replaced by an old copy or vanish, so each carries its length, a checksum and a number that grows with each write, and
 * each is there twice, in two files where they are replaced as a whole. A node that forgot its last promise, or its newest
 * CIB, could do harm.
 */
import { crc32 } from 'node:zlib';

interface Decoded<Content> {
  /** Undefined: no copy is whole. */
  readonly content: Content | undefined;
  /** Something there is not what was written. */
  readonly isDamaged: boolean;
}

// -- files that are replaced as a whole -----------------------------------------------------------

const magic = 'systole-record-';
const version = 1;

interface FileRecord {
  readonly text: string;
  /** Grows with each write. 0: written by a release that did not count. */
  readonly serial: number;
}

export function encodeRecord({ text, serial }: FileRecord): Uint8Array {
  const content = new TextEncoder().encode(text);
  const header = `${magic}${version} ${content.length} ${crc32(content).toString(16)} ${serial}\n`;
  return Buffer.concat([new TextEncoder().encode(header), content]);
}

/** Undefined: it is damaged. Earlier releases wrote the record twice into its file; either copy will do. */
export function decodeRecord(bytes: Uint8Array): FileRecord | undefined {
  return readCopy(bytes) ?? readCopy(bytes.subarray(Math.floor(bytes.length / 2)));
}

/** The format of a record that a later release has written, as `systole-record-2`. */
export function laterRecordFormat(bytes: Uint8Array): string | undefined {
  const [word = ''] = textOf(bytes.subarray(0, magic.length + 8)).split(' ', 1);
  return word.startsWith(magic) && Number(word.slice(magic.length)) > version ? word : undefined;
}

export const recordFormat = `${magic}${version}`;

/**
 * The newest whole record of those in a record's files (undefined: there is no such file), the one that is written first
 * coming first. One that does not count its writes comes from an earlier release, which knows only the first file.
 */
export function newestRecord(files: readonly (Uint8Array | undefined)[]): Decoded<FileRecord> {
  const found = files.map((bytes) => (bytes === undefined ? undefined : decodeRecord(bytes)));
  const [first] = found;
  const content =
    first?.serial === 0
      ? first
      : found.reduce((newest, one) => ((one?.serial ?? -1) > (newest?.serial ?? -1) ? one : newest), first);
  const isDamaged = content?.serial !== 0 && found.some((one) => one?.serial !== content?.serial);
  return { content, isDamaged: isDamaged || (content === undefined && files.some((bytes) => bytes !== undefined)) };
}

function readCopy(bytes: Uint8Array): FileRecord | undefined {
  const end = bytes.indexOf(0x0a);
  const [word, length, checksum, serial = '0'] = textOf(bytes.subarray(0, Math.max(0, end))).split(' ');
  const content = bytes.subarray(end + 1, end + 1 + Number(length));
  const isWhole =
    word === recordFormat && Number(length) === content.length && checksum === crc32(content).toString(16);
  return isWhole ? { text: textOf(content), serial: Number(serial) } : undefined;
}

// -- slots that are overwritten in turn -----------------------------------------------------------

/** Of one copy. A membership record of 32 nodes takes about 3 KiB. */
const copyBytes = 16 * 1024;
export const slotBytes = 2 * copyBytes;

interface SlotContent {
  /** Grows with each write: the newest counts. */
  readonly counter: number;
  readonly content: string;
}

/** @throws Error where it does not fit. */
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

/** A write that was cut short leaves two copies of different age, of which the newer counts, or none that is whole. */
export function decodeSlot(bytes: Uint8Array): Decoded<SlotContent> {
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
  /** Undefined: nothing was ever written, or nothing of it is whole. */
  readonly content?: string;
  /** 0: nothing is whole. */
  readonly counter: number;
  /** Something there is not what was written. */
  readonly isDamaged: boolean;
  /** All of one slot is lost: it may have held what was written last. */
  readonly mayBeOld: boolean;
}

/** Both slots of a record together. One that is empty beside a record that was written twice has lost what it had. */
export function newestSlot(slots: readonly Decoded<SlotContent>[]): SlotsRead {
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
