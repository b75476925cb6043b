/**
 * A small record that is written often and must be written even when the disk is full: two files of a fixed size,
 * overwritten where they stand, first one and a moment later the other. A write that is cut short damages only its own
 * slot, and the other still holds the record before it; at rest both hold the newest, so that a file that is lost costs
 * nothing. What has rotted since it was written is another matter: each slot holds its record twice.
 *
 * Rejected: writing aside and renaming. It needs a new block each time, which a full disk does not have, and flushes
 * twice; membership would stand still while the disk is full.
 */
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { decodeSlot, encodeSlot, newestSlot, slotBytes, type SlotsRead } from '@systole/node';
import { readDisk } from './read-disk.ts';

/** After the last write the other slot follows: not at once, for a change of the membership writes several times. */
const followMs = 100;

export class SlotRecord {
  readonly #slots: readonly [FileHandle, FileHandle];
  #counter: number;
  #turn: Promise<void> = Promise.resolve();
  #following: NodeJS.Timeout | undefined;

  private constructor(slots: readonly [FileHandle, FileHandle], counter: number) {
    this.#slots = slots;
    this.#counter = counter;
  }

  /** What `NAME.0` and `NAME.1` hold, without touching them. */
  static async read(folder: string, name: string): Promise<SlotsRead> {
    const slots = [0, 1].map(async (index) => decodeSlot((await readDisk(pathOf(folder, name, index))) ?? nothing));
    return newestSlot(await Promise.all(slots));
  }

  /** Opens `NAME.0` and `NAME.1` in `folder`, taking their room on the disk now. Also gives what they hold. */
  static async open(folder: string, name: string): Promise<SlotsRead & { readonly record: SlotRecord }> {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const found = await SlotRecord.read(folder, name);
    const handles: FileHandle[] = [];
    for (const index of [0, 1]) {
      const handle = await open(pathOf(folder, name, index), constants.O_RDWR | constants.O_CREAT, 0o600);
      const { size } = await handle.stat();
      if (size < slotBytes) {
        await writeWhole(handle, Buffer.alloc(slotBytes - size), size);
        await handle.sync();
      }
      handles.push(handle);
    }
    const record = new SlotRecord(handles as unknown as readonly [FileHandle, FileHandle], found.counter);
    return { ...found, record };
  }

  /** Fulfilled when the content is on disk. @throws on EIO and the like, and where it does not fit a slot. */
  save(content: string): Promise<void> {
    clearTimeout(this.#following);
    const turn = this.#turn.catch(() => undefined).then(() => this.#write(content));
    this.#turn = turn;
    return turn;
  }

  async close(): Promise<void> {
    await this.#turn.catch(() => undefined);
    clearTimeout(this.#following);
    for (const slot of this.#slots) await slot.close();
  }

  async #write(content: string): Promise<void> {
    // Counts only once it is on disk: another attempt goes to the same slot, and the other keeps the last record.
    const counter = this.#counter + 1;
    const bytes = encodeSlot({ counter, content });
    const [even, odd] = this.#slots;
    const [first, second] = counter % 2 === 0 ? [even, odd] : [odd, even];
    await writeSlot(first, bytes);
    this.#counter = counter;
    clearTimeout(this.#following);
    // It keeps its thread alive: messaging's would else rest through it (`native/event-loop.ts`).
    this.#following = setTimeout(() => {
      // A disk that fails says so at the next save.
      this.#turn = this.#turn.catch(() => undefined).then(() => writeSlot(second, bytes).catch(() => undefined));
    }, followMs);
  }
}

const nothing = new Uint8Array();

const pathOf = (folder: string, name: string, index: number): string => join(folder, `${name}.${index}`);

async function writeSlot(slot: FileHandle, bytes: Uint8Array): Promise<void> {
  await writeWhole(slot, bytes, 0);
  await slot.datasync();
}

/** The kernel may write a part and say so only in its count; the reason comes with the next attempt. */
async function writeWhole(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, done, bytes.length - done, position + done);
    if (bytesWritten === 0) throw new Error(`only ${done} of ${bytes.length} bytes were written`);
    done += bytesWritten;
  }
}
