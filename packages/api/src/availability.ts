/** Availability records and figures, and how the shell and the console compare them with a target. */

export interface Period {
  /** Milliseconds since the Unix epoch. */
  readonly from: number;
  readonly to: number;
}

export interface RecordedOutage {
  /** Milliseconds since the Unix epoch. */
  readonly from: number;
  /** Absent while the outage continues. */
  readonly to?: number;
  readonly cause: string;
  /** Set if this entry sums up several old outages of one day. */
  readonly count?: number;
  /** The service was running, but clients could not connect. */
  readonly isUnreachable?: true;
  /** It began while the service was meant to run. */
  readonly isUnplanned?: true;
}

export interface Outage extends RecordedOutage {
  readonly to: number;
  /** No member saw it begin. `from` is when it was last known to be up, which can be 30 seconds too early. */
  readonly isEstimated?: true;
}

/** One member's record of when each service was down. Lists are oldest first. */
export interface AvailabilityRecord {
  /** When the member was part of a quorate cluster. The record says nothing about other times. */
  readonly observed: readonly { readonly from: number; readonly to?: number }[];
  /** One entry for each primitive, and one named `service:NAME` for each whole service. */
  readonly services: readonly {
    readonly name: string;
    /** For a whole service: the primitives that it has had. */
    readonly parts?: readonly string[];
    /** The periods in which it was deleted for so long that they are not outages. */
    readonly absences?: readonly Period[];
    readonly firstUp?: number;
    readonly deletedAt?: number;
    readonly outages: readonly RecordedOutage[];
  }[];
}

export interface Availability {
  /** The name of a service, or the ID of a resource. */
  readonly resource: string;
  readonly since: number;
  /** Of the measured time; 0 if there is none. */
  readonly percent: number;
  /** The time after `since` for which there is data. */
  readonly measuredMs?: number;
  /** The periods after `since` without data. */
  readonly gaps?: readonly Period[];
  readonly downMs: number;
  readonly outages: readonly Outage[];
  readonly meanRepairMs?: number;
  /** Present if the service no longer exists. The figures end then. */
  readonly removedAt?: number;
}

export const outageCount = (outages: readonly Pick<Outage, 'count'>[]): number =>
  outages.reduce((sum, { count = 1 }) => sum + count, 0);

/**
 * `partial`: there was no miss, but the measurements begin after `since`, the start of the requested period.
 * `unknown`: nothing was measured, or the gaps in the data could hide a miss.
 */
export function verdictOn(
  row: Availability,
  target: number,
  since = row.since,
): 'met' | 'missed' | 'partial' | 'unknown' {
  const { percent, downMs, measuredMs, gaps = [] } = row;
  if (measuredMs === 0) return 'unknown';
  if (percent < target) return 'missed';
  const gapMs = gaps.reduce((sum, { from, to }) => sum + to - from, 0);
  if (measuredMs !== undefined && (100 * (measuredMs - downMs)) / (measuredMs + gapMs) < target) return 'unknown';
  return row.since > since ? 'partial' : 'met';
}
