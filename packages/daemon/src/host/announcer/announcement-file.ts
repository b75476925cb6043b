/**
 * An agent's request to announce an address. The file has one line with these fields in order, followed by the agent's
 * pid, which distinguishes one start from the next.
 */
import { isIP } from 'node:net';

export interface Announcement {
  /** Who sends the announcements: the daemon, or a program that the agent has started. */
  readonly by: Announcing;
  readonly interface: string;
  readonly address: string;
  /** The number of announcements in the initial burst. The same number follows at one-second intervals. */
  readonly count: number;
  readonly intervalMs: number;
  /** The interval of periodic announcements afterwards, or 0 for none. */
  readonly refreshS: number;
  /** `after` checks for a duplicate address after announcing. */
  readonly duplicates: string;
}

export type Announcing = 'daemon' | 'agent';

const second = 1000;
/**
 * RFC 4861 allows this many unsolicited advertisements (MAX_NEIGHBOR_ADVERTISEMENT), one second apart (RetransTimer).
 */
const advertisementsMax = 3;
/** The longest delay that Node's timers support. */
const pauseMax = 2 ** 31 - 1;

/** Returns undefined if the file is empty or not completely written yet. */
export function readAnnouncement(text: string): Announcement | undefined {
  if (!text.endsWith('\n')) return undefined;
  const [by, name = '', address = '', count, intervalMs, refreshS, duplicates = ''] = text.trim().split(' ');
  if (isIP(address) === 0 || (by !== 'daemon' && by !== 'agent')) return undefined;
  return {
    by,
    interface: name,
    address,
    count: Number(count),
    intervalMs: Number(intervalMs),
    refreshS: Number(refreshS),
    duplicates,
  };
}

/** How long to wait before each announcement, in milliseconds. */
export function* pauses({ address, count, intervalMs, refreshS }: Announcement): Generator<number> {
  if (isIP(address) === 6) {
    for (let index = 0; index < Math.min(2 * count, advertisementsMax); index++) yield index === 0 ? 0 : second;
  } else {
    for (let index = 0; index < count; index++) yield index === 0 ? 0 : Math.min(intervalMs, pauseMax);
    for (let index = 0; index < count; index++) yield second;
  }
  yield* refreshes(refreshS);
}

/** Only the periodic delays, for an address that an earlier announcer has already announced. */
export function* refreshes(refreshS: number): Generator<number> {
  while (refreshS > 0) yield Math.min(refreshS * second, pauseMax);
}
