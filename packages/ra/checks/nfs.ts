/** Asks an NFS server for the attributes of a directory, as a client does when it mounts it (RFC 7530, over RFC 5531). */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { bad, type CheckResult, connectionFailure, good, type Target } from './result.ts';

const nfsProgram = 100_003;
const compound = 1;
const operations = { getAttributes: 9, lookUp: 15, useRoot: 24, setAttributes: 34 };
/** The attribute `size`, which needs the file system. */
const sizeMask = 1 << 4;
const authSys = 1;
const lastFragment = 0x80_00_00_00;
/** A longer message is not a reply to our request. */
const replyBytesMax = 65_536;
const graceStatus = 10_013;
const graceProbeMs = 1000;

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

const readSize = words(operations.getAttributes, 1, sizeMask);
/** The anonymous state id, no attributes and no values. */
const changeNothing = words(operations.setAttributes, 0, 0, 0, 0, 0, 0);

function request(path: string, operation: Buffer): Buffer {
  const names = path.split('/').filter((name) => name !== '');
  // The stamp, an empty machine name, the user and group root, and no other groups.
  const credentials = Buffer.concat([words(authSys), opaque(words(0, 0, 0, 0, 0))]);
  const call = Buffer.concat([
    words(process.pid, 0, 2, nfsProgram, 4, compound),
    credentials,
    words(0, 0), // no verifier
    words(0, 0, names.length + 2, operations.useRoot), // no tag, minor version 0
    ...names.flatMap((name) => [words(operations.lookUp), opaque(Buffer.from(name))]),
    operation,
  ]);
  return Buffer.concat([words(lastFragment + call.length), call]);
}

/** @throws RangeError if the reply is malformed. */
function statusIn(reply: Buffer): number | 'denied' | 'unsupported' {
  if (reply.readUInt32BE(8) !== 0) return 'denied';
  const result = 20 + padded(reply.readUInt32BE(16));
  return reply.readUInt32BE(result) === 0 ? reply.readUInt32BE(result + 4) : 'unsupported';
}

type Answer = ReturnType<typeof statusIn> | { readonly failure: string };

async function ask({ host, port }: Target, call: Buffer, signal?: AbortSignal): Promise<Answer> {
  const socket = connect({ host, port, ...(signal && { signal }) });
  try {
    await once(socket, 'connect');
    socket.write(call);
    let received = Buffer.alloc(0);
    for await (const part of socket as AsyncIterable<Buffer>) {
      received = Buffer.concat([received, part]);
      const length = received.length < 4 ? 0 : received.readUInt32BE(0) % lastFragment;
      if (length > replyBytesMax) return { failure: 'the response is not NFS' };
      if (received.length >= 4 + length && length > 0) return statusIn(received.subarray(4));
    }
    return { failure: 'the NFS server closed the connection' };
  } catch (error) {
    return { failure: error instanceof RangeError ? 'the response is not NFS' : connectionFailure(error as Error) };
  } finally {
    socket.destroy();
  }
}

/** Without a path, a refusal also passes, because the exports need not include this host. The caller limits the time. */
export async function checkNfs(target: Target, path: string | undefined, signal?: AbortSignal): Promise<CheckResult> {
  const answer = await ask(target, request(path ?? '/', readSize), signal);
  if (typeof answer === 'object') return bad(answer.failure);
  if (answer === 'denied') return path === undefined ? good : bad('the NFS server denies access to this host');
  if (answer === 'unsupported') return bad('the server does not provide NFSv4');
  if (answer === 0 || (path === undefined && !faults.has(answer))) return good;
  return bad(`NFS cannot read ${path ?? '/'}: ${statusNames[answer] ?? `status ${answer}`}`);
}

/**
 * Whether the server still refuses new opens. `control` is where the kernel's `nfsd` file system is mounted.
 *
 * nfs-ganesha reveals this by refusing a change to a writable export, even an empty one. A real open would register this
 * host as a client, for which the next grace period would then wait.
 */
export async function isInGracePeriod(target: Target, path: string | undefined, control: string): Promise<boolean> {
  const inKernel = await kernelGracePeriod(control);
  if (inKernel !== undefined || path === undefined) return inKernel === true;
  // A file system that is frozen for a snapshot may block the change, which must not fail the check.
  return (await ask(target, request(path, changeNothing), AbortSignal.timeout(graceProbeMs))) === graceStatus;
}

/** Undefined if the kernel's server is not running, or this container cannot see it. */
async function kernelGracePeriod(control: string): Promise<boolean | undefined> {
  const read = async (name: string): Promise<string> => (await readFile(`${control}/${name}`, 'utf8')).trim();
  try {
    return Number(await read('threads')) > 0 ? (await read('v4_end_grace')) === 'N' : undefined;
  } catch (error) {
    if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
    throw error;
  }
}
