/**
 * A device or file that several machines share, accessed with `O_DIRECT`: reads see other machines' writes, and writes
 * are on the device when the call returns. Any call can block for as long as the storage path hangs, so use this only
 * in a dedicated thread or process.
 */
import { closeSync, constants, existsSync, fstatSync, openSync, readFileSync, readSync, writeSync } from 'node:fs';
import { deviceNumber } from '@systole/linux/system/device-number';

/** `O_DIRECT` requires page-aligned buffers, which only WebAssembly memory guarantees. */
declare const WebAssembly: {
  readonly Memory: new (size: { readonly initial: number }) => { readonly buffer: ArrayBuffer };
};
const wasmPageBytes = 65_536;

export class DirectFile {
  readonly #file: number;
  readonly #buffer: Uint8Array;
  /**
   * False if the file system does not support direct I/O, as with older tmpfs. Writes are then visible only on this
   * machine.
   */
  readonly isDirect: boolean;

  private constructor(file: number, isDirect: boolean, bytesMax: number) {
    this.#file = file;
    this.isDirect = isDirect;
    this.#buffer = new Uint8Array(new WebAssembly.Memory({ initial: Math.ceil(bytesMax / wasmPageBytes) }).buffer);
  }

  /** `bytesMax` is the largest single read or write. @throws if the path cannot be opened. */
  static open(path: string, bytesMax: number): DirectFile {
    const flags = constants.O_RDWR | constants.O_DSYNC;
    try {
      return new DirectFile(openSync(path, flags | constants.O_DIRECT), true, bytesMax);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
      return new DirectFile(openSync(path, flags), false, bytesMax);
    }
  }

  /** The device's logical sector size, or 512 for a regular file. */
  get sectorBytes(): number {
    const status = fstatSync(this.#file, { bigint: true });
    if (!status.isBlockDevice()) return 512;
    const device = `/sys/dev/block/${deviceNumber(status.rdev).join(':')}`;
    const place = [`${device}/queue`, `${device}/../queue`].find((directory) => existsSync(directory));
    return place === undefined ? 512 : Number(readFileSync(`${place}/logical_block_size`, 'utf8'));
  }

  /** The size of a regular file. Undefined for a device. */
  get fileBytes(): number | undefined {
    const status = fstatSync(this.#file);
    return status.isFile() ? status.size : undefined;
  }

  /** @throws on an I/O error or at the end of the disk. */
  read(offset: number, length: number): Uint8Array {
    for (let done = 0; done < length;) {
      const count = readSync(this.#file, this.#buffer, done, length - done, offset + done);
      if (count === 0) throw new Error(`the disk ends after ${offset + done} bytes`);
      done += count;
    }
    return this.#buffer.slice(0, length);
  }

  /** @throws on an I/O error. */
  write(offset: number, content: Uint8Array): void {
    this.#buffer.set(content);
    const count = writeSync(this.#file, this.#buffer, 0, content.length, offset);
    if (count !== content.length) throw new Error(`only ${count} of ${content.length} bytes were written`);
  }

  close(): void {
    closeSync(this.#file);
  }
}
