/**
 * An agent's request to announce its addresses:
 *
 *     BY INTERFACE ADDRESS COUNT INTERVAL REFRESH DUPLICATES SERIAL [CAUSE]
 *     INTERFACE ADDRESS
 *     …
 *
 * SERIAL is a number that distinguishes one start from the next. Each further line names an additional address.
 */
import { isIP } from 'node:net';

export interface PlacedAddress {
  readonly interface: string;
  readonly address: string;
}

export interface Announcement {
  /** Who sends the announcements: the daemon, or a program that the agent has started. */
  readonly by: Announcing;
  readonly addresses: readonly PlacedAddress[];
  /** The number of announcements in the initial burst. The same number follows at one-second intervals. */
  readonly count: number;
  readonly intervalMs: number;
  /** The interval of periodic announcements afterwards, or 0 for none. */
  readonly refreshS: number;
  /** `after` probes for duplicates after announcing. Unless it is `never`, other hosts' claims are listened for. */
  readonly duplicates: string;
  /** `move` if the previous node still has the addresses, `restore` if one had been deleted, or empty. */
  readonly cause: string;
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
  const [first = [], ...rest] = text
    .trim()
    .split('\n')
    .map((line) => line.split(' '));
  const [by, , , count, intervalMs, refreshS, duplicates = '', , cause = ''] = first;
  const addresses = [first.slice(1), ...rest].map(([name = '', address = '']) => ({ interface: name, address }));
  if (addresses.some(({ address }) => isIP(address) === 0) || (by !== 'daemon' && by !== 'agent')) return undefined;
  return {
    by,
    addresses,
    cause,
    count: Number(count),
    intervalMs: Number(intervalMs),
    refreshS: Number(refreshS),
    duplicates,
  };
}

/** How long to wait before each announcement of one address family, in milliseconds. */
export function* pauses({ count, intervalMs, refreshS }: Announcement, family: number): Generator<number> {
  if (family === 6) {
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
