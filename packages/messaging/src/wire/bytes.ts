/**
 * Big-endian readers and writers. The reader never throws: past the end of its input it returns zeros and sets
 * `failed`. It checks each count against the remaining input before allocating.
 */

const two32 = 2 ** 32;

/** Larger buffers get an allocation of their own. */
const smallBytesMax = 8 * 1024;
/**
 * A slab has room for this many buffers like its first. On an idle node it is then used up within seconds, and freed by
 * a minor garbage collection.
 */
const buffersPerSlab = 48;
const slabBytesMax = 64 * 1024;

/**
 * Returns an allocator of zeroed buffers. Small buffers are carved from a slab, because a separate off-heap allocation
 * per frame and datagram costs more than filling it, and doubles the frequency of garbage collection.
 *
 * A slab stays alive as long as any buffer in it, so long-lived buffers should use their own allocator.
 */
export function byteSource(): (size: number) => Uint8Array {
  let slab = new ArrayBuffer(0);
  let used = 0;
  return (size) => {
    if (size > smallBytesMax) return new Uint8Array(size);
    if (used + size > slab.byteLength) {
      slab = new ArrayBuffer(Math.min(size * buffersPerSlab, slabBytesMax));
      used = 0;
    }
    const start = used;
    used += size;
    return new Uint8Array(slab, start, size);
  };
}

export const freshBytes = byteSource();

export const u16At = (bytes: Uint8Array, at: number): number =>
  ((bytes[at] as number) << 8) | (bytes[at + 1] as number);

export const u32At = (bytes: Uint8Array, at: number): number => u16At(bytes, at) * 2 ** 16 + u16At(bytes, at + 2);

const nothing = new Uint8Array(0);

export class ByteReader {
  #bytes: Uint8Array = nothing;
  #at = 0;
  #end = 0;
  /** Set by a read past the end or of an invalid value. The whole input is then malformed. */
  failed = false;

  constructor(bytes: Uint8Array = nothing, start = 0) {
    this.begin(bytes, start);
  }

  /** Resets the reader to a new input. */
  begin(bytes: Uint8Array, start: number): void {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = bytes.length;
    this.failed = false;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  /** Restricts reading to the next `length` bytes until `leavePart()` is called. */
  enterPart(length: number): void {
    if (length > this.left) this.failed = true;
    else this.#end = this.#at + length;
  }

  /** Skips to the end of the part, however much of it was read. */
  leavePart(): void {
    this.#at = this.#end;
    this.#end = this.#bytes.length;
  }

  #take(size: number): number {
    const at = this.#at;
    if (this.failed || size > this.#end - at) {
      this.failed = true;
      return -1;
    }
    this.#at = at + size;
    return at;
  }

  u8(): number {
    const at = this.#take(1);
    return at < 0 ? 0 : (this.#bytes[at] as number);
  }

  u16(): number {
    const at = this.#take(2);
    return at < 0 ? 0 : u16At(this.#bytes, at);
  }

  u32(): number {
    const at = this.#take(4);
    return at < 0 ? 0 : u32At(this.#bytes, at);
  }

  u48(): number {
    const at = this.#take(6);
    return at < 0 ? 0 : u16At(this.#bytes, at) * two32 + u32At(this.#bytes, at + 2);
  }

  /** A view into the input, not a copy. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return at < 0 ? new Uint8Array(0) : this.#bytes.subarray(at, at + length);
  }

  /** Whether `count` elements of at least `size` bytes fit in the remaining input. Sets `failed` if not. */
  fits(count: number, size: number): boolean {
    if (!this.failed && count * size <= this.left) return true;
    this.failed = true;
    return false;
  }

  /** Reads `count` elements of at least `size` bytes each. */
  list<T>(count: number, size: number, read: () => T): T[] {
    if (!this.fits(count, size)) return [];
    const elements: T[] = [];
    for (let index = 0; index < count && !this.failed; index++) elements.push(read());
    return elements;
  }
}

export class ByteWriter {
  #bytes: Uint8Array;
  #view: DataView;
  length = 0;

  constructor(size = 2048) {
    this.#bytes = new Uint8Array(size);
    this.#view = new DataView(this.#bytes.buffer);
  }

  #room(size: number): number {
    const at = this.length;
    if (at + size > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(2 * this.#bytes.length, at + size));
      larger.set(this.#bytes);
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    this.length = at + size;
    return at;
  }

  u8(value: number): void {
    const at = this.#room(1);
    this.#bytes[at] = value;
  }

  u16(value: number): void {
    const at = this.#room(2);
    this.#view.setUint16(at, value);
  }

  u32(value: number): void {
    const at = this.#room(4);
    this.#view.setUint32(at, value);
  }

  u48(value: number): void {
    const at = this.#room(6);
    this.#view.setUint16(at, Math.floor(value / two32));
    this.#view.setUint32(at + 2, value >>> 0);
  }

  bytes(value: Uint8Array): void {
    const at = this.#room(value.length);
    this.#bytes.set(value, at);
  }

  setU16(at: number, value: number): void {
    this.#view.setUint16(at, value);
  }

  reset(): void {
    this.length = 0;
  }

  /** Returns a copy of the bytes written. */
  copy(): Uint8Array {
    const copied = freshBytes(this.length);
    copied.set(this.#bytes.subarray(0, this.length));
    return copied;
  }
}
