/** Reports the jobs whose last run was not successful, or whose next run is overdue or missing. */
import type { JobProblem, JobRow, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { printable, sh } from '@systole/kernel';
import { cleanUp } from '@systole/language/edits/remedies';

function remedyOf(
  { service, state, node, runs }: JobRow,
  { kind, isRepeated }: JobProblem,
): Pick<StatusFinding, 'code' | 'advice'> {
  const [show, run] = [sh`systole service show ${service}`, sh`systole service run ${service}`];
  const logs = sh`systole service logs ${service}`;
  const dismiss = `to dismiss this: ${sh`systole service cleanup ${service}`}`;
  switch (kind) {
    case 'failed':
      return { code: 'job.failed', advice: `read its output (${logs}), fix the cause, and run: ${run}; ${dismiss}` };
    case 'interrupted':
      if (isRepeated === true)
        return { code: 'job.interrupted', advice: `it is repeated automatically; for the result: ${show}` };
      return { code: 'job.interrupted', advice: `check what it has done; to repeat it: ${run}; ${dismiss}` };
    case 'missed': {
      if (runs[0]?.result === 'missed' && state === 'enabled' && node !== undefined)
        return { code: 'job.missed', advice: `to make it up: ${run}; ${dismiss}` };
      const action = state === 'paused' ? 'end the maintenance' : `see: ${sh`systole service explain ${service}`}`;
      return { code: 'job.missed', advice: `it is made up as soon as possible; ${action}` };
    }
    case 'unscheduled':
      return {
        code: 'job.unscheduled',
        advice: `change it (${sh`systole service set ${service} --schedule`} CALENDAR), or stop or remove the job; if the schedule is right, look for job.error in the log${node === undefined ? '' : ` of ${node}`}`,
      };
    case 'overlong':
      return {
        code: 'job.overlong',
        advice: `read its output (${logs}); to end it, stop and start the service`,
      };
  }
}

/** The problem is the result of the last run, and no other run is due because of it. */
const isDismissible = ({ runs }: JobRow, { kind, isRepeated }: JobProblem): boolean =>
  kind === 'failed' ||
  (kind === 'interrupted' && isRepeated !== true) ||
  (kind === 'missed' && runs[0]?.result === kind);

export function jobFindings({
  jobs = [],
  resources,
}: Pick<StatusReport, 'jobs' | 'resources'>): readonly StatusFinding[] {
  const names = namesIn({ resources });
  return jobs.flatMap((job): readonly StatusFinding[] => {
    const { name, resource, problem } = job;
    if (problem === undefined) return [];
    return [
      {
        ...remedyOf(job, problem),
        level: 'warning',
        text: printable(`job ${name}: ${problem.text}`),
        about: { resource },
        cures: isDismissible(job, problem) ? [{ ...cleanUp(names, resource), label: 'Dismiss' }] : [],
      },
    ];
  });
}
