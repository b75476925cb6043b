/**
 * `/dev/dlm_plock`, through which the kernel requests byte-range locks. Each request is a 64-byte `struct
 * dlm_plock_info` (<linux/dlm_plock.h>), and the reply is the same structure with the result filled in.
 */
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import type { FileAnswer, FileRequest } from '@systole/dlm/contract';
import type { KernelEvents } from '@systole/linux/native/kernel-events';

const size = 64;
const at = { what: 12, isExclusive: 13, isPatient: 14, flags: 15, pid: 16, node: 20, result: 24, space: 28 } as const;
const wideAt = { file: 32, start: 40, end: 48, owner: 56 } as const;
const isCloseFlag = 1;
/** `EAGAIN`, `ENOENT`. */
const [refused, unknown] = [-11, -2];
/** Polling interval if kernel events are unavailable. */
const pollMs = 5;

const kinds: readonly (FileRequest['what'] | undefined)[] = [undefined, 'lock', 'unlock', 'query', 'cancel'];

/** A raw request from the kernel with its parsed form, which is undefined for an unknown operation. */
export interface DeviceQuestion {
  readonly bytes: Buffer;
  /** The lockspace's numeric id. */
  readonly space: number;
  readonly request: FileRequest | undefined;
}

export function readQuestion(bytes: Buffer): DeviceQuestion {
  const wide = (offset: number): string => String(bytes.readBigUInt64LE(offset));
  const what = kinds[bytes.readUInt8(at.what)];
  const space = bytes.readUInt32LE(at.space);
  if (what === undefined) return { bytes, space, request: undefined };
  const request = {
    what,
    file: wide(wideAt.file),
    owner: wide(wideAt.owner),
    pid: bytes.readUInt32LE(at.pid),
    start: wide(wideAt.start),
    end: wide(wideAt.end),
    isExclusive: bytes.readUInt8(at.isExclusive) !== 0,
    isPatient: bytes.readUInt8(at.isPatient) !== 0,
    isClose: (bytes.readUInt8(at.flags) & isCloseFlag) !== 0,
  };
  return { bytes, space, request };
}

/** Fills the result into a copy of the request. `numberOf` maps node names to the kernel's node ids. */
export function withAnswer(question: Buffer, answer: FileAnswer, numberOf: (node: string) => number): Buffer {
  const bytes = Buffer.from(question);
  if (readQuestion(question).request?.what === 'cancel') {
    bytes.writeInt32LE(answer.type === 'cancelled' ? 0 : unknown, at.result);
    return bytes;
  }
  bytes.writeInt32LE(answer.type === 'refused' ? refused : answer.type === 'held' ? 1 : 0, at.result);
  if (answer.type !== 'held') return bytes;
  const { by } = answer;
  bytes.writeUInt8(Number(by.isExclusive), at.isExclusive);
  bytes.writeUInt32LE(by.pid, at.pid);
  bytes.writeInt32LE(numberOf(by.node), at.node);
  bytes.writeBigUInt64LE(BigInt(by.start), wideAt.start);
  bytes.writeBigUInt64LE(BigInt(by.end), wideAt.end);
  return bytes;
}

export class FileLockDevice {
  readonly #file: number;
  readonly #asked: (question: DeviceQuestion) => void;
  #timer: NodeJS.Timeout | undefined;

  /** @throws if the kernel has no DLM. */
  constructor(path: string, events: KernelEvents | undefined, asked: (question: DeviceQuestion) => void) {
    this.#file = openSync(path, 'r+');
    this.#asked = asked;
    if (events === undefined) this.#timer = setInterval(() => this.#read(), pollMs).unref();
    else events.onReadable(this.#file, () => this.#read());
    this.#read();
  }

  #read(): void {
    for (;;) {
      const bytes = Buffer.alloc(size);
      try {
        if (readSync(this.#file, bytes, 0, size, null) < size) return;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return;
        throw error;
      }
      const question = readQuestion(bytes);
      if (question.request === undefined) {
        bytes.writeInt32LE(unknown, at.result);
        this.write(bytes);
      } else this.#asked(question);
    }
  }

  write(bytes: Buffer): void {
    writeSync(this.#file, bytes, 0, size, null);
  }

  close(): void {
    clearInterval(this.#timer);
    closeSync(this.#file);
  }
}
