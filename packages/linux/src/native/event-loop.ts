/**
 * Blocks in `poll` until this thread's event loop has something to read. Requires the optional package koffi. A wake-up
 * by a Node timer costs three times as much, because the code of the event loop and the timer lists is no longer in the
 * CPU cache.
 *
 * The event loop does not run during the wait. Sockets, files and messages from other threads end it; timers and
 * promises do not.
 */
import process from 'node:process';
import { type Call, callC, type Native } from './library.ts';

/** From <poll.h>. */
const readable = 1;

export interface EventLoop {
  /** Whether no other timer is pending, ignoring unreferenced ones. Must be called from a timer callback. */
  readonly hasNoOtherTimer: () => boolean;
  /** Blocks for up to `ms`. Returns true if no event arrived. */
  readonly staysIdle: (ms: number) => boolean;
}

const hasNoOtherTimer = (): boolean =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout' || kind === 'Immediate').length <= 1;

/** Returns the calling thread's event loop, or the reason why it cannot be polled. */
export const eventLoop = (): Promise<Native<EventLoop>> =>
  callC((node, koffi) => {
    const loopOf: Call = node.func('int napi_get_uv_event_loop(void *, _Out_ void **)');
    const fileOf: Call = node.func('int uv_backend_fd(void *)');
    const poll: Call = node.func('int poll(void *, unsigned long, int)');
    const loop: unknown[] = [null];
    const file = loopOf(koffi.node.env, loop) === 0 ? fileOf(loop[0]) : -1;
    if (file < 0) throw new Error('the event loop cannot be polled');
    const watched = new Uint8Array(8); // struct pollfd
    new Int32Array(watched.buffer)[0] = file;
    new Int16Array(watched.buffer)[2] = readable;
    return { hasNoOtherTimer, staysIdle: (ms) => poll(watched, 1, Math.max(0, ms)) === 0 };
  }, null);
