/** The findings that the result of a console action lists besides its outcome. */
import type { ConsoleDraft, StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';

/** New errors and failures, a rolling restart that has paused, and the constraint of a move that the cluster could not remove. */
export function newProblems(draft: ConsoleDraft, before: StatusReport, now: StatusReport): readonly StatusFinding[] {
  const known = new Set(before.troubles?.map(({ text }) => text));
  return (now.troubles ?? []).filter(
    (one) =>
      (one.level === 'error' || ['resource.failures', 'roll.paused', 'move.leftover'].includes(one.code)) &&
      !known.has(one.text) &&
      addsToOutcome(one, draft, now),
  );
}

/** A `service` command itself reports any other service that it has stopped, and a fencing request its own failure. */
function addsToOutcome({ code, about }: StatusFinding, draft: ConsoleDraft, status: StatusReport): boolean {
  if ('service' in draft)
    return about.resource === undefined || namesIn(status).serviceOf(about.resource) === draft.service;
  return !('act' in draft && draft.act === 'fence' && code === 'fencing.failed' && about.node === draft.node);
}
