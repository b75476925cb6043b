/**
 * Adds, edits and deletes real servers through generic netlink, up to 64 with one system call.
 * ipvsadm, which opens a socket for each command, handles everything else.
 */
import { existsSync, readSync, writeSync } from 'node:fs';
import { endianness } from 'node:os';
import { familyRequest, familyOf, serverRequest } from './netlink-messages.ts';

/** From <sys/socket.h> and <linux/netlink.h>. */
const [netlinkFamily, genericProtocol] = [16, 16];
const rawSocket = 3 | 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
const [requestFlag, acknowledgeFlag] = [1, 4];
const errorType = 2;

/** The error replies to this many requests fit into the socket's default receive buffer. */
const requestsMax = 64;

export class IpvsSocket {
  readonly #file: number;
  readonly #family: number;
  readonly #reply = Buffer.alloc(8192);
  #sequence = 0;

  private constructor(file: number) {
    this.#file = file;
    writeSync(file, this.#numbered(familyRequest(), requestFlag));
    const reply = this.#receive();
    if (reply.readUInt16LE(4) === errorType) throw new Error('the kernel has no netlink interface for IPVS');
    this.#family = familyOf(reply);
  }

  /** @returns undefined on a kernel without IPVS. @throws Error if netlink is unavailable. */
  static async open(): Promise<IpvsSocket | undefined> {
    if (!existsSync('/proc/net/ip_vs') || endianness() !== 'LE') return undefined;
    const { default: koffi } = await import('koffi');
    const socket: (...values: readonly number[]) => number = koffi.load('libc.so.6').func('int socket(int, int, int)');
    const file = socket(netlinkFamily, rawSocket, genericProtocol);
    if (file < 0) throw new Error(`cannot open a netlink socket: errno ${koffi.errno()}`);
    return new IpvsSocket(file);
  }

  /**
   * Applies ipvsadm commands in order, and returns those that are left to ipvsadm: the ones that the kernel has refused,
   * and all from the first that has no netlink form here.
   *
   * @throws Error if the socket fails. Some commands may have been applied.
   */
  apply(commands: readonly string[]): readonly string[] {
    const requests: Buffer[] = [];
    for (const command of commands) {
      const request = serverRequest(this.#family, command);
      if (request === undefined) break;
      requests.push(request);
    }
    const refused = new Set<number>();
    for (let first = 0; first < requests.length; first += requestsMax)
      for (const index of this.#send(requests.slice(first, first + requestsMax))) refused.add(first + index);
    return commands.filter((_command, index) => index >= requests.length || refused.has(index));
  }

  /** Returns the positions of the refused requests. The kernel replies only to those and to the last one. */
  #send(requests: readonly Buffer[]): readonly number[] {
    const first = this.#sequence + 1;
    const last = requests.length - 1;
    const flags = (index: number): number => requestFlag | (index === last ? acknowledgeFlag : 0);
    writeSync(this.#file, Buffer.concat(requests.map((request, index) => this.#numbered(request, flags(index)))));
    const refused: number[] = [];
    for (;;) {
      const reply = this.#receive();
      const index = reply.readUInt32LE(8) - first;
      if (index >= 0 && reply.readInt32LE(16) !== 0) refused.push(index);
      if (index === last) return refused;
    }
  }

  #numbered(request: Buffer, flags: number): Buffer {
    this.#sequence += 1;
    request.writeUInt16LE(flags, 6);
    request.writeUInt32LE(this.#sequence, 8);
    return request;
  }

  /** The kernel handles requests within the write, so their replies are there when it returns. */
  #receive(): Buffer {
    return this.#reply.subarray(0, readSync(this.#file, this.#reply));
  }
}
