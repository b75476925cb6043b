/**
 * The witness area on a shared disk. It is accessed with direct I/O, so that other machines' writes are visible and
 * this one's are durable on return. Any call can block for as long as the storage path hangs, so this runs in its own
 * thread.
 */
import {
  AREA_BYTES,
  AREA_OFFSET,
  decodeHeader,
  encodeHeader,
  SLOT_BYTES,
  slotOffset,
  SLOTS_MAX,
  type WitnessHeader,
} from '@systole/quorum';
import { decodeHeader as decodeMailboxHeader, headerBytesMax, slotsEnd } from '@systole/stonith/disk';
import { DirectFile } from '../disk/direct-file.ts';

export class WitnessArea {
  readonly #file: DirectFile;

  private constructor(file: DirectFile) {
    this.#file = file;
  }

  /**
   * False if the file system does not support direct I/O, as with tmpfs. Writes are then visible only on this machine.
   */
  get isDirect(): boolean {
    return this.#file.isDirect;
  }

  /** @throws if the disk cannot be opened or is too small. */
  static open(path: string): WitnessArea {
    const file = DirectFile.open(path, AREA_BYTES);
    const bytes = file.fileBytes ?? Number.POSITIVE_INFINITY;
    if (bytes >= AREA_OFFSET + AREA_BYTES) return new WitnessArea(file);
    file.close();
    throw new Error(`${path} has ${bytes} bytes; a witness needs ${AREA_OFFSET + AREA_BYTES}`);
  }

  /** Reads the header and all slots. @throws Error if the disk has no witness area. */
  read(): { readonly header: WitnessHeader; readonly slots: readonly Uint8Array[] } {
    const area = this.#file.read(AREA_OFFSET, AREA_BYTES);
    const header = decodeHeader(area.slice(0, SLOT_BYTES));
    if (header === undefined)
      throw new Error('there is no witness on this disk; create one with "systoled --config FILE --make-witness"');
    const slots = header.nodes.map((_, index) => {
      const at = slotOffset(index) - AREA_OFFSET;
      return area.slice(at, at + SLOT_BYTES);
    });
    return { header, slots };
  }

  writeSlot(index: number, bytes: Uint8Array): void {
    this.#file.write(slotOffset(index), bytes);
  }

  /** Checks that this cluster could use the disk, and rewrites an unused block. @throws Error if not, as `make` does. */
  check(cluster: string): void {
    const reserved = AREA_OFFSET + SLOT_BYTES;
    const zero = `dd if=/dev/zero of=DISK bs=${SLOT_BYTES} seek=${AREA_OFFSET / SLOT_BYTES} count=${AREA_BYTES / SLOT_BYTES} conv=notrunc,fsync`;
    this.#usableHeader(cluster, `use another disk or, if nothing needs that data, erase it: ${zero}`);
    this.#file.write(reserved, this.#file.read(reserved, SLOT_BYTES));
  }

  /** Returns the header, if there is one. With `advice`, data that is not this cluster's is an error. */
  #usableHeader(cluster: string, advice: string | undefined): WitnessHeader | undefined {
    const mailboxes = decodeMailboxHeader(this.#file.read(0, headerBytesMax));
    // On a disk with 4096-byte sectors, sbd's own layout takes 2 MiB and so overlaps.
    if (mailboxes.ok && slotsEnd(mailboxes.value) > AREA_OFFSET) {
      const { slots, sectorBytes } = mailboxes.value;
      const what = `${slots} slots of two sectors of ${sectorBytes} bytes, which overlap the witness area`;
      const remedy = 'stop all daemons, zero its first sector, and recreate the slots with "systole sbd device add"';
      throw new Error(`this disk fences nodes with ${what}; use another disk, or ${remedy}`);
    }
    const area = this.#file.read(AREA_OFFSET, AREA_BYTES);
    const header = decodeHeader(area.slice(0, SLOT_BYTES));
    if (advice === undefined) return header;
    if (header !== undefined && header.cluster !== cluster)
      throw new Error(`this disk is the witness of the cluster ${header.cluster}; ${advice}`);
    if (header === undefined && area.some((byte) => byte !== 0))
      throw new Error(`this disk contains data at offset ${AREA_OFFSET}; ${advice}`);
    return header;
  }

  /**
   * Creates the witness area, or appends slots for nodes that have none. Existing slots are kept. @throws Error if
   * another cluster uses the disk, unless `isForced`, and always if fencing slots overlap the area.
   */
  make(wanted: WitnessHeader, isForced: boolean): WitnessHeader {
    const before = this.#usableHeader(wanted.cluster, isForced ? undefined : '--force overwrites it');
    const isSame = before?.cluster === wanted.cluster;
    const kept = isSame ? before.nodes : [];
    const header = { ...wanted, nodes: [...kept, ...wanted.nodes.filter((node) => !kept.includes(node))] };
    if (header.nodes.length > SLOTS_MAX) throw new Error(`a witness has at most ${SLOTS_MAX} slots`);
    const empty = new Uint8Array(SLOT_BYTES);
    for (let index = kept.length; index < SLOTS_MAX; index += 1) this.writeSlot(index, empty);
    this.#file.write(AREA_OFFSET, encodeHeader(header));
    return header;
  }

  close(): void {
    this.#file.close();
  }
}
