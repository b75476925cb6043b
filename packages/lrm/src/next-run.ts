/**
 * When a monitor with a health check runs next. Runs are moved forward to common points in time, because waking the daemon and the
 * resident process costs more than the check does. Other operations keep their exact interval, as under Pacemaker.
 */
import type { Instant } from '@systole/kernel';

/** The distance between those points. A larger one would start more agents at once. */
const gridMs = 500;
/** A shorter interval would change noticeably. */
const intervalMinMs = 4 * gridMs;

/** Never longer than the interval, so that no failure is detected later. */
export const delayToNextRun = (now: Instant, intervalMs: number): number =>
  intervalMs < intervalMinMs ? intervalMs : intervalMs - ((now + intervalMs) % gridMs);
