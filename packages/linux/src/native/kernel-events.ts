/**
 * Kernel notifications of process exits and of changes to addresses and mounts, none of which Node exposes. One thread of Node's pool waits for all of them in `epoll_wait`, at no CPU cost.
 */
import { close as closeAside, closeSync, openSync } from 'node:fs';
import process from 'node:process';
import { type Call, callC, ifAvailable, type Koffi, type Library, type Native } from './library.ts';
import { openNetworkEvents } from './network-events.ts';

/** From <sys/epoll.h> and <asm-generic/unistd.h>. */
const closeOnExec = 0o2000000;
const add = 1;
const remove = 2;
const readable = 1;
const priority = 2;
const openProcess = 434;

/** Maximum number of events per `epoll_wait` call. */
const eventsMax = 64;
/** `struct epoll_event` is packed only on x86-64. */
const [eventBytes, dataAt] = process.arch === 'x64' ? [12, 4] : [16, 8];
/**
 * Delay before retrying a failed wait. A signal can interrupt the wait, and a permanent failure must not cause a busy
 * loop.
 */
const waitAgainMs = 100;

export interface KernelEvents {
  /** Calls `ended` once when the process exits. Returns false if the process does not exist. */
  readonly onEnd: (pid: number, ended: () => void) => boolean;
  /** Calls `changed` on every change of interfaces or addresses. @throws Error if netlink is unavailable. */
  readonly onNetworkChange: (changed: () => void) => void;
  readonly onMountChange: (changed: () => void) => void;
  /**
   * Calls back whenever the file descriptor is readable (level-triggered). The descriptor must stay open until the
   * process exits.
   */
  readonly onReadable: (file: number, notify: () => void) => void;
  readonly close: () => void;
}

/** Returns the kernel event source, or the reason why it is unavailable, such as a kernel before Linux 5.3. */
export const kernelEvents = (): Promise<Native<KernelEvents>> => ifAvailable(callC(listenThrough));

/** @throws Error if the kernel lacks a required system call. */
function listenThrough(c: Library, koffi: Koffi): KernelEvents {
  const system: Call = c.func('long syscall(long, int, uint32_t)');
  const createEventFile: Call = c.func('int eventfd(uint32_t, int)');
  const write: Call = c.func('long write(int, const void *, size_t)');
  const control: Call = c.func('int epoll_ctl(int, int, int, void *)');
  const wait = c.func('int epoll_wait(int, void *, int, int)');
  const must = (result: number, what: string): number => {
    if (result < 0) throw new Error(`the system does not provide ${what}`);
    return result;
  };

  const self = must(system(openProcess, process.pid, 0), 'process file descriptors');
  closeSync(self);
  const epoll = must((c.func('int epoll_create1(int)') as Call)(closeOnExec), 'an epoll instance');
  const listeners = new Map<number, () => void>();
  const listen = (file: number, events: number, notify: () => void): void => {
    const event = new DataView(new ArrayBuffer(eventBytes));
    event.setUint32(0, events, true);
    event.setUint32(dataAt, file, true);
    must(control(epoll, add, file, new Uint8Array(event.buffer)), 'events for this file descriptor');
    listeners.set(file, notify);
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
      for (const file of files) listeners.get(file)?.();
      waitForMore();
    });
  };

  // Node waits for its thread pool on exit, so an eventfd is used to interrupt the wait.
  const end = must(createEventFile(0, closeOnExec), 'an eventfd');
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
        listeners.delete(file);
        control(epoll, remove, file, new Uint8Array(eventBytes));
        closeAside(file, () => undefined);
        ended();
      });
      return true;
    },
    onNetworkChange: (changed) => {
      const { file, drain } = openNetworkEvents(c, koffi);
      listen(file, readable, () => {
        if (drain()) changed();
      });
    },
    onReadable: (file, notify) => listen(file, readable, notify),
    onMountChange: (changed) => listen(openSync('/proc/self/mountinfo', 'r'), priority, changed),
    close,
  };
}
