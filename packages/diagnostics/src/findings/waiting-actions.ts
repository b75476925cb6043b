/** Reports slow starts, and the actions that have not started, grouped by what they are waiting for. */
import type { StatusReport, StatusFinding } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';
import { namesIn } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';
import { listed } from '@systole/kernel';
import { describeAction, describeActions } from '../text/actions.ts';

type WaitingAction = NonNullable<StatusReport['transition']['waiting']>[number];

export function waitingNotes(report: StatusReport): readonly StatusFinding[] {
  const { waiting = [], waitingUnlisted } = report.transition;
  const names = namesIn(report);
  const notes = [...Map.groupBy(waiting, (action) => causeOf(action, names))].map(([cause, actions]) => {
    const resource = actions[0]?.waitsFor?.resource;
    const text = `waiting for ${cause}; next: ${listed(describeActions(actions, names))}`;
    return note(text, resource === undefined ? {} : { resource });
  });
  return waitingUnlisted === undefined || notes.length === 0
    ? notes
    : [...notes, note(`${waitingUnlisted} more actions are waiting`, {})];
}

/** A service that is warming up is not available yet, even if it has no failure or move to report. */
export function startingNotes(report: StatusReport): readonly StatusFinding[] {
  const {
    transition: { remaining = [] },
    failures,
    moving = [],
  } = report;
  const reported = new Set([...failures, ...moving].map(({ resource }) => resourceIdOf(resource)));
  const starts = remaining.filter(
    ({ operation, resource = '', waitsFor, cause }) =>
      operation === 'start' && (waitsFor ?? cause) === undefined && !reported.has(resourceIdOf(resource)),
  );
  if (starts.length === 0) return [];
  const text = `still starting: ${listed(starts.map(({ resource = '', node }) => `${namesIn(report).of(resource)} on ${node}`))}`;
  return [{ code: 'resource.starting', level: 'note', text, about: {}, cures: [] }];
}

const note = (text: string, about: StatusFinding['about']): StatusFinding => ({
  code: 'action.waiting',
  level: 'note',
  text,
  about,
  cures: [],
});

function causeOf({ waitsFor, cause }: WaitingAction, names: ResourceNames): string {
  if (waitsFor !== undefined) return `the ${describeAction(waitsFor, names)}`;
  return cause === 'transition-delay'
    ? 'transition-delay to expire'
    : 'a free slot (batch-limit, node-action-limit or migration-limit)';
}
