/**
 * The zone in which the cluster reads dates without an offset. The daemon says it; without one it is the machine's. The zone
 * that a user has set for a terminal (`TZ`) does not count.
 */
import { readlinkSync } from 'node:fs';
import process from 'node:process';
import type { Present } from '@systole/diagnostics/decision/plan';
import { localTimeZone } from '@systole/kernel';

let known: string | undefined;

/** What a daemon says of itself; nothing from one that does not know to say it. */
export function setTimeZone(timeZone: string | undefined): void {
  known = timeZone ?? known;
}

export const clusterTimeZone = (): string => (known ??= localTimeZone(readlinkSync, process.env['TZ']));

/** Now, as the cluster reads it. */
export const present = (): Present => ({ now: Date.now(), timeZone: clusterTimeZone() });
