/** Signal-driven I/O, which Node lacks. It lets a program that cannot poll a socket wait for a connection. */
import { callC } from './library.ts';
import { declareSocketCalls } from './socket-calls.ts';

/** From <fcntl.h>: F_GETFL, F_SETFL, F_SETOWN and O_ASYNC. */
const getFlags = 3;
const setFlags = 4;
const setOwner = 8;
const signalsInput = 0o20000;

/** Returns a function that makes the kernel send SIGIO to a process whenever a socket gets input. It throws ESRCH if there is no such process. */
export const signalOnInput = (): Promise<(socket: number, pid: number) => void> =>
  callC((c, koffi) => {
    const fcntl: (...values: readonly number[]) => number = c.func('int fcntl(int, int, int)');
    const { must } = declareSocketCalls(c, koffi);
    return (socket, pid) => {
      must(fcntl(socket, setOwner, pid), 'F_SETOWN');
      must(fcntl(socket, setFlags, must(fcntl(socket, getFlags, 0), 'F_GETFL') | signalsInput), 'F_SETFL');
    };
  });
