/** Asks an NFS server for the attributes of a directory, as a client does when it mounts it (RFC 7530, over RFC 5531). */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { bad, type CheckResult, connectionFailure, good, type Target } from './result.ts';

const nfsProgram = 100_003;
const compound = 1;
const operations = { getAttributes: 9, lookUp: 15, useRoot: 24 };
/** The attribute `size`, which needs the file system. */
const sizeMask = 1 << 4;
const authSys = 1;
const lastFragment = 0x80_00_00_00;
/** A longer message is not a reply to our request. */
const replyBytesMax = 65_536;

const statusNames: Readonly<Record<number, string>> = {
  1: 'operation not permitted',
  2: 'no such directory',
  5: 'I/O error',
  13: 'access denied',
  70: 'stale file handle',
  10_006: 'server fault',
  10_008: 'the server is not ready',
  10_016: 'the export needs another security flavor',
  10_021: 'NFSv4.0 is disabled',
};
/** The statuses that show a fault even if this host is not an allowed client. */
const faults: ReadonlySet<number> = new Set([5, 10_006, 10_008]);

function words(...values: readonly number[]): Buffer {
  const buffer = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) buffer.writeUInt32BE(value, 4 * index);
  return buffer;
}

const padded = (length: number): number => Math.ceil(length / 4) * 4;
const opaque = (bytes: Buffer): Buffer => Buffer.concat([words(bytes.length), bytes], 4 + padded(bytes.length));

function request(path: string): Buffer {
  const names = path.split('/').filter((name) => name !== '');
  // The stamp, an empty machine name, the user and group root, and no other groups.
  const credentials = Buffer.concat([words(authSys), opaque(words(0, 0, 0, 0, 0))]);
  const call = Buffer.concat([
    words(process.pid, 0, 2, nfsProgram, 4, compound),
    credentials,
    words(0, 0), // no verifier
    words(0, 0, names.length + 2, operations.useRoot), // no tag, minor version 0
    ...names.flatMap((name) => [words(operations.lookUp), opaque(Buffer.from(name))]),
    words(operations.getAttributes, 1, sizeMask),
  ]);
  return Buffer.concat([words(lastFragment + call.length), call]);
}

function judge(reply: Buffer, path: string | undefined): CheckResult {
  const isDenied = reply.readUInt32BE(8) !== 0;
  if (isDenied) return path === undefined ? good : bad('the NFS server denies access to this host');
  const result = 20 + padded(reply.readUInt32BE(16));
  if (reply.readUInt32BE(result) !== 0) return bad('the server does not provide NFSv4');
  const status = reply.readUInt32BE(result + 4);
  if (status === 0 || (path === undefined && !faults.has(status))) return good;
  return bad(`NFS cannot read ${path ?? '/'}: ${statusNames[status] ?? `status ${status}`}`);
}

/** Without a path, a refusal also passes, because the exports need not include this host. The caller limits the time. */
export async function checkNfs({ host, port }: Target, path: string | undefined): Promise<CheckResult> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect');
    socket.write(request(path ?? '/'));
    let received = Buffer.alloc(0);
    for await (const part of socket as AsyncIterable<Buffer>) {
      received = Buffer.concat([received, part]);
      const length = received.length < 4 ? 0 : received.readUInt32BE(0) % lastFragment;
      if (length > replyBytesMax) return bad('the response is not NFS');
      if (received.length >= 4 + length && length > 0) return judge(received.subarray(4), path);
    }
    return bad('the NFS server closed the connection');
  } catch (error) {
    return bad(error instanceof RangeError ? 'the response is not NFS' : connectionFailure(error as Error));
  } finally {
    socket.destroy();
  }
}

/** Whether the kernel's server runs and still refuses new opens. `control` is where the `nfsd` file system is mounted. */
export function isInGracePeriod(control: string): boolean {
  const read = (name: string): string => readFileSync(`${control}/${name}`, 'utf8').trim();
  try {
    return Number(read('threads')) > 0 && read('v4_end_grace') === 'N';
  } catch (error) {
    // Another server responds, or this container cannot see the kernel's.
    if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}
