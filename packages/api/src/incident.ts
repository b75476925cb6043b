/** An incident: all findings that have one cause, as the shell, the console and alerts present them. */
import type { Remedy } from './status-finding.ts';

export interface Incident {
  /** Stays the same while the incident lasts. */
  readonly key: string;
  /** `down`: a service is unavailable. The other levels are those of findings. */
  readonly level: 'down' | 'error' | 'warning' | 'note';
  /** The impact: `www is not running`. */
  readonly title: string;
  /** What led to it: `it failed to start on n1 and n2`. */
  readonly reason?: string;
  /** Milliseconds since the Unix epoch. */
  readonly since?: number;
  /** Set if `since` is the time of a past event, not the beginning of a current state. */
  readonly isPast?: true;
  /** The first cause, in the agent's own words if possible, and what the cluster is doing about it. */
  readonly details: readonly string[];
  /** The last lines that the agent printed at the first failure. */
  readonly output?: readonly string[];
  /** The next step for the operator. */
  readonly next?: string;
  /** The more likely first. */
  readonly remedies: readonly Remedy[];
  /** The resources and nodes involved, beginning with the one that caused the incident. */
  readonly resources: readonly string[];
  readonly nodes: readonly string[];
  /** The codes of the findings that the incident summarizes. */
  readonly codes: readonly string[];
}
