/** Scheduled jobs in the status. Times are seconds since the Unix epoch. */
import type { JobRecord, JobRun } from '@systole/cib';

export const jobProblemKinds = ['failed', 'interrupted', 'missed', 'overlong', 'unscheduled'] as const;

export interface JobProblem {
  readonly kind: 'failed' | 'interrupted' | 'missed' | 'overlong' | 'unscheduled';
  readonly text: string;
  /** The interrupted run is being repeated, or will be, without a command. */
  readonly isRepeated?: true;
}

export interface JobRow extends Omit<JobRecord, 'plannedAt' | 'runs'> {
  /** The latest runs, newest first. Their output is in the logs of the service. */
  readonly runs: readonly Omit<JobRun, 'boot' | 'output'>[];
  /** That of its service, unless the service has other programs. */
  readonly name: string;
  readonly service: string;
  readonly resource: string;
  /** `paused`: it is unmanaged or in maintenance. */
  readonly state: 'enabled' | 'paused' | 'stopped';
  /** Where its next run would begin. */
  readonly node?: string;
  readonly problem?: JobProblem;
}
