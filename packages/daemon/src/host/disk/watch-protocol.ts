/** The messages between the daemon and its disk watcher threads, and their shared clock. */
import type { WantedNote, WatcherEvent } from '@systole/stonith/disk';

export interface WatchThreadData {
  readonly disk: string;
  readonly node: string;
  readonly hasBooted: boolean;
  readonly start: 'always' | 'clean';
  /** The sysrq file that resets the machine when written. */
  readonly trigger: string;
}

export type ToWatchThread = WantedNote;
export type FromWatchThread = WatcherEvent;

/** A monotonic clock that is the same in every thread, unlike `performance.now`. */
export const monotonicMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);
