/**
 * TCP sockets that test a port without the server noticing. A completed connection that sends nothing is an error to many servers:
 * they log it, and MySQL and OpenSSH block a client that keeps doing it.
 *
 * With TCP_DEFER_ACCEPT, Linux holds back the last packet of a client's handshake for 200 ms, and with a linger time of zero, closing
 * sends a reset instead. The server's kernel therefore never passes the connection on.
 */
import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { type Call, callC } from './library.ts';

/** From <sys/socket.h> and <netinet/tcp.h>. */
const families = { 4: 2, 6: 10 } as const;
const streamSocket = 1 | 0o4000 | 0o2000000; // SOCK_NONBLOCK, SOCK_CLOEXEC
const [socketLevel, linger] = [1, 13];
const [tcpLevel, deferAccept] = [6, 9];

/** Returns an unconnected socket, or undefined if the system refuses one. Close it as soon as it has connected. */
export type OpenHalfOpen = (family: 4 | 6) => Socket | undefined;

export const halfOpenSockets = (): Promise<OpenHalfOpen> =>
  callC((c) => {
    const socket: Call = c.func('int socket(int, int, int)');
    const setOption: Call = c.func('int setsockopt(int, int, int, const void *, int)');
    return (family) => {
      const fd = socket(families[family], streamSocket, 0);
      if (fd < 0) return undefined;
      const set = (level: number, name: number, ...values: readonly number[]): boolean =>
        setOption(fd, level, name, Int32Array.from(values), 4 * values.length) === 0;
      if (set(tcpLevel, deferAccept, 1) && set(socketLevel, linger, 1, 0)) return new Socket({ fd, readable: false });
      closeSync(fd);
      return undefined;
    };
  });
