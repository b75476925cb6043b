/** Adds an IPv4 address to an interface through netlink, without starting a process. Requires the optional package koffi. */
import { getSystemErrorName } from 'node:util';
import { type Call, callC, mustBeUsualLayout, type Native } from './library.ts';

/** From <sys/socket.h> and <linux/rtnetlink.h>. */
const [netlinkFamily, inetFamily] = [16, 2];
const rawSocket = 3 | 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
const newAddress = 20;
const createOrReplace = 0x1 | 0x4 | 0x100 | 0x400; // NLM_F_REQUEST, NLM_F_ACK, NLM_F_REPLACE, NLM_F_CREATE
const [addressAttribute, localAttribute] = [1, 2];
const headerBytes = 16;

/** Does what `ip address replace` does. `address` has four bytes. @throws Error if the kernel refuses. */
export type AddAddress = (interfaceIndex: number, address: Uint8Array, prefix: number) => void;

export const addressAdder = (): Promise<Native<AddAddress>> =>
  callC((c, koffi): AddAddress => {
    mustBeUsualLayout(koffi);
    const socket: Call = c.func('int socket(int, int, int)');
    const send: Call = c.func('long send(int, const void *, size_t, int)');
    const receive: Call = c.func('long recv(int, void *, size_t, int)');
    const close: Call = c.func('int close(int)');
    const failure = (errno: number): Error => new Error(`netlink: ${getSystemErrorName(-errno)}`);
    return (interfaceIndex, address, prefix) => {
      // struct nlmsghdr, struct ifaddrmsg, and two attributes of eight bytes.
      const request = Buffer.alloc(headerBytes + 8 + 16);
      request.writeUInt32LE(request.length, 0);
      request.writeUInt16LE(newAddress, 4);
      request.writeUInt16LE(createOrReplace, 6);
      request.set([inetFamily, prefix], headerBytes);
      request.writeUInt32LE(interfaceIndex, headerBytes + 4);
      request.set([8, 0, localAttribute, 0, ...address, 8, 0, addressAttribute, 0, ...address], headerBytes + 8);
      const file = socket(netlinkFamily, rawSocket, 0);
      if (file < 0) throw failure(koffi.errno());
      try {
        // The kernel handles the request within the call, so the acknowledgement is there when it returns.
        const reply = Buffer.alloc(256);
        if (send(file, request, request.length, 0) < 0 || receive(file, reply, reply.length, 0) < 0)
          throw failure(koffi.errno());
        const result = reply.readInt32LE(headerBytes);
        if (result < 0) throw failure(-result);
      } finally {
        close(file);
      }
    };
  });
