/**
 * A small record that is written often and must be writable even on a full disk. It has two files of fixed size that
 * are overwritten in place, one shortly after the other. An interrupted write damages only its own slot, while the
 * other still has the previous record. When idle, both have the newest, so losing a file loses nothing. Each slot also
 * holds its record twice, against later corruption.
 *
 * Writing a temporary file and renaming it would need a new block and two flushes each time, so membership changes
 * would stall on a full disk.
 */
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { encodeSlot, readSlots, slotBytes, slotsOf, type SlotsRead } from '@systole/node';
import { readDisk } from './read-disk.ts';

/** Delay before the second slot is updated. A membership change writes several times in quick succession. */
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

  /** Reads `NAME.0` and `NAME.1` without modifying them. */
  static async read(directory: string, name: string): Promise<SlotsRead> {
    return readSlots(await Promise.all(slotsOf(join(directory, name)).map(readDisk)));
  }

  /** Opens `NAME.0` and `NAME.1`, preallocates their space, and returns their content. */
  static async open(directory: string, name: string): Promise<SlotsRead & { readonly record: SlotRecord }> {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const found = await SlotRecord.read(directory, name);
    const handles: FileHandle[] = [];
    for (const path of slotsOf(join(directory, name))) {
      const handle = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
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

  /** Resolves once the content is on disk. @throws on an I/O error, or if the content does not fit a slot. */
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
    // Advance the counter only after a successful write, so that a retry uses the same slot and the other keeps the
    // last record.
    const counter = this.#counter + 1;
    const bytes = encodeSlot({ counter, content });
    const [even, odd] = this.#slots;
    const [first, second] = counter % 2 === 0 ? [even, odd] : [odd, even];
    await writeSlot(first, bytes);
    this.#counter = counter;
    clearTimeout(this.#following);
    this.#following = setTimeout(() => {
      // Errors are ignored here; a failing disk is reported by the next save.
      this.#turn = this.#turn.catch(() => undefined).then(() => writeSlot(second, bytes).catch(() => undefined));
    }, followMs);
  }
}

async function writeSlot(slot: FileHandle, bytes: Uint8Array): Promise<void> {
  await writeWhole(slot, bytes, 0);
  await slot.datasync();
}

/** Repeats short writes. The kernel reports the error only on the following attempt. */
async function writeWhole(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, done, bytes.length - done, position + done);
    if (bytesWritten === 0) throw new Error(`only ${done} of ${bytes.length} bytes were written`);
    done += bytesWritten;
  }
}
