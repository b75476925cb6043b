/**
 * Handles Ctrl-C while a command is waiting: the wait ends, the command runs its cleanup, and the interactive shell
 * returns to the prompt. With no listener registered, Ctrl-C terminates the program as usual.
 */
import process from 'node:process';
import { SystoleError } from '@systole/kernel';

const listeners = new Set<() => void>();

/** Interrupts all waits. @returns false if there were none. */
export function interrupt(): boolean {
  const { size } = listeners;
  for (const listener of listeners) listener();
  return size > 0;
}

/** @returns a function that removes the listener. */
export function onInterrupt(listener: () => void): () => void {
  if (listeners.size === 0) process.on('SIGINT', interrupt);
  listeners.add(listener);
  return () => {
    listeners.delete(listener);
    if (listeners.size === 0) process.off('SIGINT', interrupt);
  };
}

/** Settles like `waiting`, or rejects with `message` on Ctrl-C. */
export async function interruptible<Value>(waiting: Promise<Value>, message: string): Promise<Value> {
  const interrupted = Promise.withResolvers<never>();
  const stop = onInterrupt(() =>
    interrupted.reject(new SystoleError('timedOut', message, { details: { isInterrupted: true } })),
  );
  // A rejection after the interrupt must not crash the program as an unhandled rejection.
  waiting.catch(() => undefined);
  try {
    return await Promise.race([waiting, interrupted.promise]);
  } finally {
    stop();
  }
}
