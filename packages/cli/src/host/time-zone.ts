/**
 * The time zone in which the cluster interprets dates without an offset. It comes from the daemon, or else from this
 * machine; the user's `TZ` does not override the machine's zone.
 */
import { readlinkSync } from 'node:fs';
import process from 'node:process';
import type { Present } from '@systole/diagnostics/decision/plan';
import { localTimeZone } from '@systole/kernel';

let known: string | undefined;

/** Records the daemon's time zone. */
export function setTimeZone(timeZone: string | undefined): void {
  known = timeZone ?? known;
}

export const clusterTimeZone = (): string => (known ??= localTimeZone(readlinkSync, process.env['TZ']));

/** The current time and the cluster's time zone. */
export const present = (): Present => ({ now: Date.now(), timeZone: clusterTimeZone() });
