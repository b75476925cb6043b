/**
 * Waits in the kernel until this thread's event loop has something to read, through the optional package koffi. To be woken by a
 * timer of Node costs three times as much: the loop's round and Node's lists of timers are code that no cache holds any more.
 *
 * The event loop stands meanwhile. Sockets, files and messages of other threads end the wait; timers and promises do not.
 */
import process from 'node:process';
import { type Call, callC, type Native } from './library.ts';

/** From <poll.h>. */
const readable = 1;

export interface EventLoop {
  /** Asked in a timer's callback: whether no other timer waits, but for those that would not keep the thread alive. */
  readonly hasNoOtherTimer: () => boolean;
  /** Answers with whether nothing has come in so many milliseconds. */
  readonly staysIdle: (ms: number) => boolean;
}

const hasNoOtherTimer = (): boolean =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout' || kind === 'Immediate').length <= 1;

/** That of the calling thread, or why it cannot be waited for here. */
export const eventLoop = (): Promise<Native<EventLoop>> =>
  callC((node, koffi) => {
    const loopOf: Call = node.func('int napi_get_uv_event_loop(void *, _Out_ void **)');
    const fileOf: Call = node.func('int uv_backend_fd(void *)');
    const poll: Call = node.func('int poll(void *, unsigned long, int)');
    const loop: unknown[] = [null];
    const file = loopOf(koffi.node.env, loop) === 0 ? fileOf(loop[0]) : -1;
    if (file < 0) throw new Error('the event loop cannot be waited for');
    const watched = new Uint8Array(8); // struct pollfd
    new Int32Array(watched.buffer)[0] = file;
    new Int16Array(watched.buffer)[2] = readable;
    return { hasNoOtherTimer, staysIdle: (ms) => poll(watched, 1, Math.max(0, ms)) === 0 };
  }, null);
