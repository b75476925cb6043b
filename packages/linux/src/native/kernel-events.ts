/**
 * The kernel's word that a process has ended, or that addresses or mounts are others now, through the optional package koffi.
 * Node can wait for none of these. One thread of its pool waits for all of them at once, and costs nothing while it does.
 */
import { close as closeAside, closeSync, openSync } from 'node:fs';
import process from 'node:process';
import { type Call, callC, type Koffi, type Library, mustBeUsualLayout, type Native } from './library.ts';
import { openNetworkNews } from './network-news.ts';

/** From <sys/epoll.h> and <asm-generic/unistd.h>. */
const closeOnExec = 0o2000000;
const add = 1;
const remove = 2;
const readable = 1;
const priority = 2;
const openProcess = 434;

/** One call brings so many; the next brings the rest. */
const eventsMax = 64;
/** The structure is packed on this processor only. */
const [eventBytes, dataAt] = process.arch === 'x64' ? [12, 4] : [16, 8];
/** A signal may end a wait early; should it fail for good, the daemon is not kept busy by it. */
const waitAgainMs = 100;

export interface KernelEvents {
  /** Tells once that a process has ended. False: there is no such process. */
  readonly onEnd: (pid: number, ended: () => void) => boolean;
  /** Tells of every change of links and addresses. @throws Error where there is no such socket. */
  readonly onNetworkChange: (changed: () => void) => void;
  readonly onMountChange: (changed: () => void) => void;
  /** Tells that an open file can be read, again and again until it was. It stays open until the program ends. */
  readonly onReadable: (file: number, tell: () => void) => void;
  readonly close: () => void;
}

/** These events, or why they are not to be had here. */
export const kernelEvents = (): Promise<Native<KernelEvents>> => callC(listenThrough);

/** @throws Error where the system does not know these events. */
function listenThrough(c: Library, koffi: Koffi): KernelEvents {
  mustBeUsualLayout(koffi);
  const system: Call = c.func('long syscall(long, int, uint32_t)');
  const createEventFile: Call = c.func('int eventfd(uint32_t, int)');
  const write: Call = c.func('long write(int, const void *, size_t)');
  const control: Call = c.func('int epoll_ctl(int, int, int, void *)');
  const wait = c.func('int epoll_wait(int, void *, int, int)');
  const must = (result: number, what: string): number => {
    if (result < 0) throw new Error(`the system gives no ${what}`);
    return result;
  };

  const self = must(system(openProcess, process.pid, 0), 'events of processes');
  closeSync(self);
  const epoll = must((c.func('int epoll_create1(int)') as Call)(closeOnExec), 'file for events');
  const heard = new Map<number, () => void>();
  const listen = (file: number, events: number, tell: () => void): void => {
    const event = new DataView(new ArrayBuffer(eventBytes));
    event.setUint32(0, events, true);
    event.setUint32(dataAt, file, true);
    must(control(epoll, add, file, new Uint8Array(event.buffer)), 'event of this kind');
    heard.set(file, tell);
  };

  let isClosed = false;
  const room = new DataView(new ArrayBuffer(eventBytes * eventsMax));
  const waitForMore = (): void => {
    if (isClosed) return;
    wait.async(epoll, new Uint8Array(room.buffer), eventsMax, -1, (error: unknown, count: number) => {
      if (error !== null || count < 0) {
        setTimeout(waitForMore, waitAgainMs).unref();
        return;
      }
      const files = Array.from({ length: count }, (_, index) => room.getUint32(index * eventBytes + dataAt, true));
      for (const file of files) heard.get(file)?.();
      waitForMore();
    });
  };

  // Node waits for its pool when it exits: this ends the wait.
  const end = must(createEventFile(0, closeOnExec), 'file for its own events');
  listen(end, readable, () => undefined);
  const close = (): void => {
    if (isClosed) return;
    isClosed = true;
    process.removeListener('exit', close);
    write(end, new BigUint64Array([1n]), 8);
  };
  process.on('exit', close);
  waitForMore();

  return {
    onEnd: (pid, ended) => {
      const file = system(openProcess, pid, 0);
      if (file < 0) return false;
      listen(file, readable, () => {
        heard.delete(file);
        control(epoll, remove, file, new Uint8Array(eventBytes));
        closeAside(file, () => undefined);
        ended();
      });
      return true;
    },
    onNetworkChange: (changed) => {
      const { file, hasCome } = openNetworkNews(c, koffi);
      listen(file, readable, () => {
        if (hasCome()) changed();
      });
    },
    onReadable: (file, tell) => listen(file, readable, tell),
    onMountChange: (changed) => listen(openSync('/proc/self/mountinfo', 'r'), priority, changed),
    close,
  };
}
