/**
 * The on-disk format of a witness. It starts 1 MiB into the device, so that the same LUN can hold our fencing slots
 * before it (or sbd's, with 512-byte sectors). Bytes 1024 to 2048 of each slot are reserved for a message to its node.
 *
 *     header   4096 bytes   "SYSTOLE-WITNESS", version, cluster, the nodes in slot order
 *     reserved 4096 bytes
 *     slots    4096 bytes each, one per node, written only by that node
 *
 * A slot contains magic u32, version u8, released u8, node u16, incarnation u48, promised ballot u48, accepted ballot u48, view
 * number u48, view hash u32, sequence u32, voter set generation u16 and revision u32, and members (count u8, u16 each).
 * Its last 4 bytes are a CRC-32 of the rest, which detects a write torn by a power failure.
 *
 * From byte 2048, a slot may hold the record of which nodes have the newest state: number u48, ballot u48, nodes (count
 * u8, u16 each), at byte 2192 the view that they must remember (u48, 0 for none), and at byte 2300 a separate CRC-32.
 * The record lies within one sector, so it remains readable if the slot is torn. For the same reason, a copy of the view
 * may follow at byte 2304: number u48, hash u32 and a CRC-32 of both.
 */
import { crc32 } from 'node:zlib';
import type { NodeId } from '@systole/kernel';
import type { ViewName } from '../voters/view-name.ts';

export const SLOT_BYTES = 4096;
/** Byte offset of the witness area on the device. */
export const AREA_OFFSET = 1024 * 1024;
export const SLOTS_MAX = 64;
/** Size of the witness area: the header, the reserved block and the slots. */
export const AREA_BYTES = (2 + SLOTS_MAX) * SLOT_BYTES;

const slotMagic = 0x53595357;
const headerMark = 'SYSTOLE-WITNESS';
const version = 1;
const membersMax = 64;
const noteAt = 2048;
const noteSinceAt = 2192;
const noteSumAt = 2300;
const viewAt = 2304;
const viewSumAt = 2314;

export interface Slot {
  readonly node: NodeId;
  readonly incarnation: number;
  /** The highest ballot that this node has started. It takes part in no lower one. */
  readonly promised: number;
  /** The ballot under which this node took the vote for `view`; 0 if it never has. */
  readonly accepted: number;
  readonly view: ViewName;
  readonly members: readonly NodeId[];
  readonly base: { readonly generation: number; readonly revision: number };
  /** Incremented on each renewal. */
  readonly sequence: number;
  /** The lease has ended early. */
  readonly isReleased?: boolean;
  readonly newest?: UpToDateRecord;
  /** A copy of `view` that survives a torn write. */
  readonly viewCopy?: ViewName;
}

/**
 * Records which nodes alone have the latest acknowledged changes. Notes are ordered by number, then by ballot, and the
 * highest applies.
 */
export interface UpToDateRecord {
  readonly number: number;
  /** The ballot under which the writer last held the vote. */
  readonly ballot: number;
  /** The nodes in ascending order. */
  readonly nodes: readonly NodeId[];
  /** The number of a view that these nodes must remember. */
  readonly since?: number;
}

export function encodeSlot(slot: Slot): Uint8Array {
  const bytes = new Uint8Array(SLOT_BYTES);
  const view = new DataView(bytes.buffer);
  const u48 = (at: number, value: number): void => setU48(view, at, value);
  view.setUint32(0, slotMagic);
  view.setUint8(4, version);
  view.setUint8(5, slot.isReleased === true ? 1 : 0);
  view.setUint16(6, slot.node);
  u48(8, slot.incarnation);
  u48(14, slot.promised);
  u48(20, slot.accepted);
  u48(26, slot.view.number);
  view.setUint32(32, slot.view.hash);
  view.setUint32(36, slot.sequence);
  view.setUint16(40, slot.base.generation);
  view.setUint32(42, slot.base.revision);
  const members = slot.members.slice(0, membersMax);
  view.setUint8(46, members.length);
  for (const [index, node] of members.entries()) view.setUint16(48 + 2 * index, node);
  if (slot.newest !== undefined) encodeUpToDateRecord(bytes, slot.newest);
  if (slot.viewCopy !== undefined) encodeViewCopy(bytes, slot.viewCopy);
  view.setUint32(SLOT_BYTES - 4, crc32(bytes.subarray(0, SLOT_BYTES - 4)));
  return bytes;
}

function setU48(view: DataView, at: number, value: number): void {
  view.setUint16(at, Math.floor(value / 2 ** 32));
  view.setUint32(at + 2, value >>> 0);
}

const getU48 = (view: DataView, at: number): number => view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);

function encodeUpToDateRecord(bytes: Uint8Array, { number, ballot, nodes, since = 0 }: UpToDateRecord): void {
  const view = new DataView(bytes.buffer);
  setU48(view, noteAt, number);
  setU48(view, noteAt + 6, ballot);
  const kept = nodes.slice(0, membersMax);
  view.setUint8(noteAt + 12, kept.length);
  for (const [index, node] of kept.entries()) view.setUint16(noteAt + 13 + 2 * index, node);
  setU48(view, noteSinceAt, since);
  view.setUint32(noteSumAt, crc32(bytes.subarray(noteAt, noteSumAt)));
}

/** Decodes a slot's record, even if the slot is torn. Returns undefined if there is no intact record. */
export function decodeUpToDateRecord(bytes: Uint8Array): UpToDateRecord | undefined {
  if (bytes.length !== SLOT_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const [number, count] = [getU48(view, noteAt), view.getUint8(noteAt + 12)];
  if (number === 0 || count > membersMax) return undefined;
  if (view.getUint32(noteSumAt) !== crc32(bytes.subarray(noteAt, noteSumAt))) return undefined;
  const nodes = Array.from({ length: count }, (_, index) => view.getUint16(noteAt + 13 + 2 * index));
  const since = getU48(view, noteSinceAt);
  return { number, ballot: getU48(view, noteAt + 6), nodes, ...(since === 0 ? {} : { since }) };
}

function encodeViewCopy(bytes: Uint8Array, { number, hash }: ViewName): void {
  const view = new DataView(bytes.buffer);
  setU48(view, viewAt, number);
  view.setUint32(viewAt + 6, hash);
  view.setUint32(viewSumAt, crc32(bytes.subarray(viewAt, viewSumAt)));
}

/** Decodes a slot's copy of the view, even if the slot is torn. Returns undefined if there is no intact copy. */
export function decodeViewCopy(bytes: Uint8Array): ViewName | undefined {
  if (bytes.length !== SLOT_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (view.getUint32(viewSumAt) !== crc32(bytes.subarray(viewAt, viewSumAt))) return undefined;
  return { number: getU48(view, viewAt), hash: view.getUint32(viewAt + 6) };
}

/** Returns `empty` for a slot that was never written, and `torn` for a corrupt one whose contents are unknown. */
export function decodeSlot(bytes: Uint8Array): Slot | 'empty' | 'torn' {
  if (bytes.length !== SLOT_BYTES) return 'torn';
  if (bytes.every((byte) => byte === 0)) return 'empty';
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const u48 = (at: number): number => getU48(view, at);
  const newest = decodeUpToDateRecord(bytes);
  const viewCopy = decodeViewCopy(bytes);
  const isWhole = view.getUint32(SLOT_BYTES - 4) === crc32(bytes.subarray(0, SLOT_BYTES - 4));
  const count = view.getUint8(46);
  if (!isWhole || view.getUint32(0) !== slotMagic || view.getUint8(4) !== version || count > membersMax) return 'torn';
  return {
    node: view.getUint16(6),
    incarnation: u48(8),
    promised: u48(14),
    accepted: u48(20),
    view: { number: u48(26), hash: view.getUint32(32) },
    sequence: view.getUint32(36),
    base: { generation: view.getUint16(40), revision: view.getUint32(42) },
    members: Array.from({ length: count }, (_, index) => view.getUint16(48 + 2 * index)),
    ...(view.getUint8(5) === 1 ? { isReleased: true } : {}),
    ...(newest === undefined ? {} : { newest }),
    ...(viewCopy === undefined ? {} : { viewCopy }),
  };
}

export interface WitnessHeader {
  readonly cluster: string;
  /** The owner of each slot, in slot order. */
  readonly nodes: readonly NodeId[];
}

export function encodeHeader({ cluster, nodes }: WitnessHeader): Uint8Array {
  const text = new TextEncoder().encode(`${headerMark} ${JSON.stringify({ version, cluster, nodes })}\n`);
  const bytes = new Uint8Array(SLOT_BYTES);
  bytes.set(text);
  new DataView(bytes.buffer).setUint32(SLOT_BYTES - 4, crc32(bytes.subarray(0, SLOT_BYTES - 4)));
  return bytes;
}

/** Returns undefined if the block is not a witness header or is corrupt. */
export function decodeHeader(bytes: Uint8Array): WitnessHeader | undefined {
  const end = bytes.indexOf(0x0a);
  if (bytes.length !== SLOT_BYTES || end < 0) return undefined;
  const sum = new DataView(bytes.buffer, bytes.byteOffset).getUint32(SLOT_BYTES - 4);
  const text = new TextDecoder().decode(bytes.subarray(0, end));
  if (!text.startsWith(`${headerMark} `) || sum !== crc32(bytes.subarray(0, SLOT_BYTES - 4))) return undefined;
  const read = JSON.parse(text.slice(headerMark.length + 1)) as Partial<WitnessHeader & { version: number }>;
  if (read.version !== version || typeof read.cluster !== 'string' || !Array.isArray(read.nodes)) return undefined;
  return { cluster: read.cluster, nodes: read.nodes };
}

/** Byte offset on the device of the slot with this index. */
export const slotOffset = (index: number): number => AREA_OFFSET + (2 + index) * SLOT_BYTES;
