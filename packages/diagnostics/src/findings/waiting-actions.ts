/** Reports slow starts, and the actions that have not started, grouped by what they are waiting for. */
import type { StatusReport, StatusFinding } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { listed } from '@systole/kernel';

type WaitingAction = NonNullable<StatusReport['transition']['waiting']>[number];

export function waitingNotes({
  transition: { waiting = [], waitingUnlisted },
}: StatusReport): readonly StatusFinding[] {
  const notes = [...Map.groupBy(waiting, causeOf)].map(([cause, actions]) => {
    const resource = actions[0]?.waitsFor?.resource;
    return note(`waiting for ${cause}: ${listed(actions.map(nameOf))}`, resource === undefined ? {} : { resource });
  });
  return waitingUnlisted === undefined || notes.length === 0
    ? notes
    : [...notes, note(`${waitingUnlisted} more actions are waiting`, {})];
}

/** A service that is warming up is not available yet, even if it has no failure or move to report. */
export function startingNotes({
  transition: { remaining = [] },
  failures,
  moving = [],
}: StatusReport): readonly StatusFinding[] {
  const reported = new Set([...failures, ...moving].map(({ resource }) => resourceIdOf(resource)));
  const starts = remaining.filter(
    ({ operation, resource = '', waitsFor, cause }) =>
      operation === 'start' && (waitsFor ?? cause) === undefined && !reported.has(resourceIdOf(resource)),
  );
  if (starts.length === 0) return [];
  const text = `still starting: ${listed(starts.map(({ resource, node }) => `${resource} on ${node}`))}`;
  return [{ code: 'resource.starting', level: 'note', text, about: {}, cures: [] }];
}

const note = (text: string, about: StatusFinding['about']): StatusFinding => ({
  code: 'action.waiting',
  level: 'note',
  text,
  about,
  cures: [],
});

function causeOf({ waitsFor, cause }: WaitingAction): string {
  if (waitsFor !== undefined) return `the ${nameOf(waitsFor)}`;
  return cause === 'transition-delay'
    ? 'transition-delay to expire'
    : 'a free slot (batch-limit, node-action-limit or migration-limit)';
}

const nouns: Readonly<Record<string, string>> = {
  promote: 'promotion',
  demote: 'demotion',
  notify: 'notification',
  'reload-agent': 'reload',
  reboot: 'fencing',
  off: 'fencing',
  on: 'unfencing',
};

function nameOf({ operation, resource, node = '?' }: WaitingAction): string {
  if (operation === 'migrate_to') return `migration of ${resource} from ${node}`;
  if (operation === 'migrate_from') return `migration of ${resource} to ${node}`;
  const noun = nouns[operation] ?? operation;
  return resource === undefined ? `${noun} of ${node}` : `${noun} of ${resource} on ${node}`;
}
