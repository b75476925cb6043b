/** The shell's polling loop, with a timeout, a progress line and Ctrl-C. */
import { setTimeout as sleep } from 'node:timers/promises';
import { interruptible } from './interrupt.ts';
import type { Terminal } from './terminal.ts';

export interface Wait {
  /** Completes "waiting for". */
  readonly what: string;
  readonly timeoutMs: number;
  readonly pollMs?: number;
  /** Where to show what is being waited for. */
  readonly terminal?: Pick<Terminal, 'progress'>;
}

/**
 * Calls `probe`, at least once, until its result is neither false nor undefined.
 *
 * @returns that result, or undefined after the timeout.
 * @throws SystoleError `timedOut` on Ctrl-C.
 */
export async function until<Value>(
  { what, timeoutMs, pollMs = 200, terminal }: Wait,
  probe: () => Value | false | undefined | Promise<Value | false | undefined>,
): Promise<Value | undefined> {
  const end = performance.now() + timeoutMs;
  try {
    for (;;) {
      const value = await probe();
      if (value !== false && value !== undefined) return value;
      if (performance.now() >= end) return undefined;
      terminal?.progress(`waiting for ${what}`);
      await interruptible(sleep(pollMs), `stopped waiting for ${what}`);
    }
  } finally {
    terminal?.progress();
  }
}
