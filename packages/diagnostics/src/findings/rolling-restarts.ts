/** Reports the rolling restart of a hot standby: its progress, or why it has stopped and how to undo it. */
import type { RollingRestart, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { commandFor, type ResourceNames } from '@systole/cib';
import { listed } from '@systole/kernel';

const revertAdvice =
  'if it is the last change, run: systole configure undo; otherwise find and revert it: systole history configurations';

export const rollingRestartFindings = ({
  rollingRestarts = [],
  impairedStandbys = [],
  resources = [],
}: Partial<Pick<StatusReport, 'rollingRestarts' | 'impairedStandbys' | 'resources'>>): readonly StatusFinding[] =>
  rollingRestarts.map((roll) =>
    findingOf(
      roll,
      impairedStandbys.find((one) => one.resource === roll.resource)?.waitsFor ?? [],
      namesIn({ resources }),
    ),
  );

function findingOf(
  { resource, state, isRequested, updated, outdated, failed, stall }: RollingRestart,
  waitsFor: readonly string[],
  names: ResourceNames,
): StatusFinding {
  const subject = `the ${isRequested ? 'rolling restart' : 'change'} of ${resource}`;
  const applied = updated.length === 0 ? '' : `applied on ${listed(updated)}, `;
  const progress = `${applied}pending on ${listed(outdated)}`;
  const restart = commandFor(names, 'restart', resource);
  // The cluster removes a request as soon as it is idle, which it is during a pause or a stall.
  const cancelled = `the restart is being cancelled; fix the cause, and run it again: ${restart}`;
  const resumption = {
    failed: `fix the cause, and continue with: ${commandFor(names, 'cleanup', resource)}`,
    unreachable: `fix the cause, and run: ${restart}; to continue anyway, add --force`,
    standbyCheck: 'fix the files, after which it continues by itself',
  }[stall?.reason ?? 'failed'];
  const common = { about: { resource }, cures: [] };
  const paused = {
    ...common,
    code: 'roll.paused',
    level: 'warning',
    text: `${subject} is paused: ${progress}`,
  } as const;
  switch (state) {
    case 'running':
      return { ...common, code: 'roll.running', level: 'note', text: `${subject} is in progress: ${progress}` };
    case 'noQuorum':
      return { ...paused, cause: 'this partition has no quorum', advice: 'it continues when quorum returns' };
    case 'lastInstance':
      return {
        ...paused,
        cause: 'no other node has a healthy instance, so the restart would interrupt the service',
        advice: isRequested ? cancelled : `it continues when another node has one; to accept the outage: ${restart}`,
      };
    case 'neededServiceDown':
      return {
        ...paused,
        cause: `an instance could not start again while ${waitsFor.join(' or ') || 'a service that it needs'} is down`,
        advice: isRequested ? cancelled : 'it continues when the needed service is running',
      };
    case 'stalled':
      return {
        ...common,
        code: 'roll.stalled',
        level: 'error',
        text: `${subject} has stalled: ${progress}`,
        cause: `${stall?.text ?? `${resource} failed on ${listed(failed)}`}${isRequested ? '' : '; any other instance that fails also restarts with the new definition'}`,
        advice: isRequested ? cancelled : `${resumption}; or ${revertAdvice}`,
      };
  }
}
