/** Finds out whether this command is part of the run of a job, for which it then must not wait. */
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { type Cib, currentRuns } from '@systole/cib';
import { ignoringCodes } from '@systole/kernel';

/** Returns the job's resource. A command has it in its environment, and a unit is known by its control group. */
export function callingJob(cib: Cib): string | undefined {
  const groups = ignoringCodes(['ENOENT'], () => readFileSync('/proc/self/cgroup', 'utf8'))?.split(/[/\n]/) ?? [];
  return currentRuns(cib).find(
    ({ job: { resource, unit } }) =>
      resource === process.env['SYSTOLE_JOB'] ||
      (unit !== undefined && groups.includes(unit.replace(/\.timer$/, '.service'))),
  )?.job.resource;
}
