/**
 * Configures the kernel's DLM (`fs/dlm`) through configfs and sysfs: a directory of peers, a directory of members for
 * each lockspace, and a control file that stops and starts each lockspace.
 */
import { access, mkdir, readdir, rmdir, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { bytesOf } from '../announcer/links.ts';

/** A node as the kernel knows it. */
export interface KernelPeer {
  readonly id: number;
  readonly address: string;
  readonly isSelf: boolean;
}

const exists = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );

/** Creates a configfs directory, which the kernel populates. Returns true if it did not exist. */
async function made(path: string): Promise<boolean> {
  if (await exists(path)) return false;
  await mkdir(path);
  return true;
}

const removed = (path: string): Promise<void> => rmdir(path).catch(ignoreCodes('ENOENT'));

/**
 * Builds the `sockaddr_storage` that the kernel expects in a single write. The port is left at 0, since the DLM uses a
 * fixed one.
 */
export function socketAddress(address: string): Buffer {
  const buffer = Buffer.alloc(128);
  if (!isIPv6(address)) {
    buffer.writeUInt16LE(2, 0);
    for (const [index, part] of address.split('.').entries()) buffer.writeUInt8(Number(part), 4 + index);
    return buffer;
  }
  buffer.writeUInt16LE(10, 0);
  const [plain = ''] = address.split('%');
  // The URL parser normalizes every IPv6 notation and never outputs an embedded IPv4 part.
  buffer.set(bytesOf(plain), 8);
  return buffer;
}

export class KernelFiles {
  readonly #cluster: string;
  readonly #lockspaces: string;

  /** `sys` is the mount point of sysfs. */
  constructor(sys = '/sys') {
    this.#cluster = join(sys, 'kernel/config/dlm/cluster');
    this.#lockspaces = join(sys, 'kernel/dlm');
  }

  /**
   * Initializes the DLM's cluster settings. A file system is created for one cluster name and cannot be mounted under
   * another.
   */
  async begin(clusterName: string): Promise<void> {
    await made(this.#cluster);
    await writeFile(join(this.#cluster, 'cluster_name'), clusterName);
    await writeFile(join(this.#cluster, 'recover_callbacks'), '1');
  }

  /** The lockspaces that are active in the kernel or waiting to join. */
  async lockspaces(): Promise<readonly string[]> {
    return (await exists(this.#lockspaces)) ? readdir(this.#lockspaces) : [];
  }

  async addPeer({ id, address, isSelf }: KernelPeer): Promise<void> {
    const directory = join(this.#cluster, 'comms', String(id));
    if (!(await made(directory))) return;
    await writeFile(join(directory, 'nodeid'), String(id));
    await writeFile(join(directory, 'addr'), socketAddress(address));
    if (isSelf) await writeFile(join(directory, 'local'), '1');
  }

  /**
   * Removes a peer. The kernel treats a departed member whose peer entry is gone as dead, and otherwise as having left.
   */
  removePeer(id: number): Promise<void> {
    return removed(join(this.#cluster, 'comms', String(id)));
  }

  #members(space: string): string {
    return join(this.#cluster, 'spaces', space, 'nodes');
  }

  /**
   * Sets a lockspace's members. Those in `rejoined` are removed and added again, because they have rebooted or been
   * replaced.
   */
  async setMembers(space: string, ids: readonly number[], rejoined: readonly number[]): Promise<void> {
    await made(join(this.#cluster, 'spaces', space));
    const directory = this.#members(space);
    const before = (await readdir(directory)).map(Number);
    for (const id of before) if (!ids.includes(id) || rejoined.includes(id)) await removed(join(directory, String(id)));
    for (const id of ids) {
      if (await made(join(directory, String(id)))) await writeFile(join(directory, String(id), 'nodeid'), String(id));
    }
  }

  async removeSpace(space: string): Promise<void> {
    const directory = this.#members(space);
    if (!(await exists(directory))) return;
    for (const id of await readdir(directory)) await removed(join(directory, id));
    await removed(join(this.#cluster, 'spaces', space));
  }

  /** Sets the lockspace's id, which must be the same on all nodes. */
  setId(space: string, id: number): Promise<void> {
    return this.#writeControl(space, 'id', id);
  }

  stop(space: string): Promise<void> {
    return this.#writeControl(space, 'control', 0);
  }

  start(space: string): Promise<void> {
    return this.#writeControl(space, 'control', 1);
  }

  /** Lets the waiting mount or unmount continue. */
  answer(space: string): Promise<void> {
    return this.#writeControl(space, 'event_done', 0);
  }

  #writeControl(space: string, file: string, value: number): Promise<void> {
    return writeFile(join(this.#lockspaces, space, file), String(value));
  }
}
