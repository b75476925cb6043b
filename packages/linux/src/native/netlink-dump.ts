/** Reads a kernel table through netlink. The kernel walks the table inside the system calls, so they run in Node's thread pool. */
import { closeSync, read, write } from 'node:fs';
import { getSystemErrorName, promisify } from 'node:util';
import { callC } from './library.ts';
import { declareSocketCalls, socketFlags } from './socket-calls.ts';

/** From <sys/socket.h> and <linux/netlink.h>. */
const netlinkFamily = 16;
const rawSocket = 3 | socketFlags;
const dumpRequest = 0x301;
const [errorType, doneType] = [2, 3];
const headerBytes = 16;
/** The kernel's largest batch of replies. */
const batchBytes = 32 * 1024;

export interface DumpRequest {
  readonly protocol: number;
  readonly type: number;
  readonly body: Uint8Array;
}

/** Calls `take` with the body of each reply, which is valid only during the call. @throws Error if the kernel refuses. */
export type NetlinkDump = (request: DumpRequest, take: (reply: Buffer) => void) => Promise<void>;

export const netlinkDumps = (): Promise<NetlinkDump> =>
  callC((c, koffi) => {
    const { socket, must } = declareSocketCalls(c, koffi);
    const [send, receive] = [promisify(write), promisify(read)];
    const spareRooms: Buffer[] = [];
    return async ({ protocol, type, body }, take) => {
      const request = Buffer.concat([Buffer.alloc(headerBytes), body]);
      request.writeUint32LE(request.length, 0);
      request.writeUint16LE(type, 4);
      request.writeUint16LE(dumpRequest, 6);
      const fd = must(socket(netlinkFamily, rawSocket, protocol), 'cannot open a netlink socket');
      const room = spareRooms.pop() ?? Buffer.alloc(batchBytes);
      try {
        await send(fd, request);
        for (let isDone = false; !isDone;) {
          const { bytesRead } = await receive(fd, room, 0, room.length, null);
          isDone = takeReplies(room.subarray(0, bytesRead), take);
        }
      } finally {
        closeSync(fd);
        spareRooms.push(room);
      }
    };
  });

/** Returns whether the batch was the last. */
function takeReplies(batch: Buffer, take: (reply: Buffer) => void): boolean {
  for (let at = 0; at < batch.length; at += (batch.readUint32LE(at) + 3) & ~3) {
    const type = batch.readUint16LE(at + 4);
    const body = batch.subarray(at + headerBytes, at + batch.readUint32LE(at));
    if (type !== errorType && type !== doneType) take(body);
    else if (body.readInt32LE() === 0) return true;
    else throw new Error(`the kernel has refused a netlink request: ${getSystemErrorName(body.readInt32LE())}`);
  }
  return false;
}

/** Finds a netlink attribute by its type, and by those of the attributes that enclose it. */
export function attribute(
  attributes: Buffer | undefined,
  type: number,
  ...inner: readonly number[]
): Buffer | undefined {
  for (let at = 0; attributes !== undefined && at < attributes.length; at += (attributes.readUint16LE(at) + 3) & ~3) {
    if ((attributes.readUint16LE(at + 2) & 0x3fff) !== type) continue;
    const value = attributes.subarray(at + 4, at + attributes.readUint16LE(at));
    const [next, ...rest] = inner;
    return next === undefined ? value : attribute(value, next, ...rest);
  }
  return undefined;
}
