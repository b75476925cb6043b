/**
 * Closes the connections that another process has accepted, without its cooperation. `pidfd_getfd` borrows each socket, so this covers
 * Unix sockets too, and needs no optional kernel feature. It needs Linux 5.6, and the permission to trace that process.
 */
import { closeSync, readdirSync } from 'node:fs';
import { type Call, callC, type Koffi, type Library } from './library.ts';
import { declareSocketCalls, socketLevel } from './socket-calls.ts';

/** From <sys/syscall.h>, which are the same on all architectures, and from <sys/socket.h>. */
const [pidfdOpen, pidfdGetfd] = [434, 438];
const [soPeerCred, soAcceptConn] = [17, 30];
const [unixFamily, addressBytesMax, bothDirections] = [1, 128, 2];

/** The other end: the port of a TCP connection, or the process that has connected to a Unix socket. */
type Peer = { readonly port: number } | { readonly pid: number };

/** @param isSpared Gets the peers of all connections too. */
export type CutConnections = (pid: number, isSpared: (peer: Peer, all: readonly Peer[]) => boolean) => void;

interface Description {
  /** The local port or path. */
  readonly endpoint: string;
  /** Undefined for a listening socket. */
  readonly peer: Peer | undefined;
}

function declare(c: Library, koffi: Koffi): CutConnections {
  const { must } = declareSocketCalls(c, koffi);
  const syscall: Call = c.func('long syscall(long, long, long, long)');
  const getOption: Call = c.func('int getsockopt(int, int, int, void *, void *)');
  const localName: Call = c.func('int getsockname(int, void *, void *)');
  const peerName: Call = c.func('int getpeername(int, void *, void *)');
  const shutdown: Call = c.func('int shutdown(int, int)');

  const read = (call: (value: Buffer, length: Int32Array) => number): Buffer | undefined => {
    const value = Buffer.alloc(addressBytesMax);
    return call(value, new Int32Array([value.length])) === 0 ? value : undefined;
  };
  const option = (fd: number, name: number): number | undefined =>
    read((value, length) => getOption(fd, socketLevel, name, value, length))?.readInt32LE();

  /** Undefined unless it is a socket that listens or is connected. */
  function describe(fd: number): Description | undefined {
    const local = read((value, length) => localName(fd, value, length));
    if (local === undefined) return undefined;
    const isUnix = local.readUint16LE() === unixFamily;
    const endpoint = isUnix ? local.toString('latin1', 2) : String(local.readUint16BE(2));
    if (option(fd, soAcceptConn) === 1) return { endpoint, peer: undefined };
    const remote = read((value, length) => peerName(fd, value, length));
    return (
      remote && { endpoint, peer: isUnix ? { pid: option(fd, soPeerCred) ?? 0 } : { port: remote.readUint16BE(2) } }
    );
  }

  /** Borrows one socket at a time, because the process may have more of them than this one may open. */
  function visit(pid: number, use: (socket: Description, fd: number) => void): void {
    const process = must(syscall(pidfdOpen, pid, 0, 0), 'pidfd_open');
    using _process = { [Symbol.dispose]: () => closeSync(process) };
    for (const name of readdirSync(`/proc/${pid}/fd`)) {
      const fd = syscall(pidfdGetfd, process, Number(name), 0);
      if (fd < 0 && koffi.errno() === koffi.os.errno['EBADF']) continue;
      must(fd, 'pidfd_getfd');
      using _fd = { [Symbol.dispose]: () => closeSync(fd) };
      const socket = describe(fd);
      if (socket !== undefined) use(socket, fd);
    }
  }

  return (pid, isSpared) => {
    const sockets: Description[] = [];
    visit(pid, (socket) => sockets.push(socket));
    const listening = new Set(sockets.flatMap(({ endpoint, peer }) => (peer === undefined ? endpoint : [])));
    const all = sockets.flatMap(({ endpoint, peer }) => (listening.has(endpoint) ? (peer ?? []) : []));
    visit(pid, ({ endpoint, peer }, fd) => {
      // This fails only for a connection that has ended.
      if (peer !== undefined && listening.has(endpoint) && !isSpared(peer, all)) shutdown(fd, bothDirections);
    });
  };
}

let loading: Promise<CutConnections> | undefined;

export const connectionCutter = (): Promise<CutConnections> => (loading ??= callC(declare));
