/** The outcome of an action that another node, or an earlier run of this daemon, has applied. It comes from the replicated state. */
import type { ActionOutcome, ConsoleDraft, Draft, OutcomeRequest, StatusReport } from '@systole/api';
import { procedureOfRun, type ProcedureOutcome } from '@systole/cib';
import { wantedByDraft } from '@systole/diagnostics/outcome/wanted-by-draft';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';
import { followRequest, snapshotFor } from './follow-request.ts';
import { parseShown, recordOf } from './shown-plan.ts';

/** The plan was timed by another node. */
const skewMs = 2000;

const fulfilled: ActionOutcome = { isFulfilled: true, unmet: [], warnings: [] };

export const failedWith = (text: string): ActionOutcome => ({ isFulfilled: false, text, unmet: [], warnings: [] });

export const unknownOutcome = (text: string): ActionOutcome => ({ ...failedWith(text), isUnknown: true });

const unrecorded = unknownOutcome(
  'the node that received this action was lost, and no other has a record of it; check the status',
);

/** Undefined while the action is in progress. */
export async function resumedOutcome(
  backend: Backend,
  access: CallerAccess,
  { shown, draft, runId }: OutcomeRequest,
): Promise<ActionOutcome | undefined> {
  if (runId !== undefined) return ofProcedure(backend, access, runId);
  if (!(await access.currentStatus()).quorate) return undefined;
  if (draft !== undefined && 'act' in draft && draft.act === 'fence')
    return fencingOutcome(access.status(), draft, parseShown(shown).at);
  if (draft !== undefined && 'act' in draft)
    return draft.act === 'cleanUp' ? await judged(backend, access, draft) : unrecorded;
  const found = await recordOf(backend, parseShown(shown), access);
  if (!found.ok) return unknownOutcome(found.message);
  if (found.record === undefined) return failedWith('the change was not applied');
  // The state before a restart is lost, so only its end can be checked.
  const lines = (found.record.command ?? '')
    .split('; ')
    .map((line) => line.replace(/^resource restart /, 'resource start '));
  return await judged(backend, access, { lines });
}

function ofProcedure({ node }: Backend, access: CallerAccess, runId: string): ActionOutcome | undefined {
  const outcome = access.outcomes().find((one) => one.runId === runId);
  if (outcome !== undefined)
    return outcome.result === 'succeeded'
      ? { ...fulfilled, answer: describeSuccess(outcome, access.status()) }
      : failedWith(outcome.cause ?? outcome.result);
  const procedure = access.readsAll ? procedureOfRun(node.cib.status, runId) : undefined;
  if (procedure === undefined) return unrecorded;
  return procedure.failure === undefined ? undefined : failedWith(procedure.failure);
}

/** The answer of the command was lost with its node, so the status supplies the versions. */
export function describeSuccess(
  { command, service }: Pick<ProcedureOutcome, 'command' | 'service'>,
  { versions = [] }: Pick<StatusReport, 'versions'>,
): string {
  const installed = versions.filter(
    (one) => one.service === service && one.current !== undefined && one.version === one.current,
  );
  const lines = [...Map.groupBy(installed, ({ kind, current }) => `The ${kind} version ${current}`)].map(
    ([version, rows]) =>
      `${version} is installed on ${rows
        .map(({ node }) => node)
        .toSorted()
        .join(', ')}.`,
  );
  return [`"${command}" has succeeded.`, ...lines].join('\n');
}

/** A node that has requested its own fencing cannot record the result. The cluster then confirms that it is off, as for any lost node. */
export function fencingOutcome(
  { fencing, nodes }: Pick<StatusReport, 'fencing' | 'nodes'>,
  { node, action }: Extract<ConsoleDraft, { readonly act: 'fence' }>,
  shownAt: number,
): ActionOutcome | undefined {
  const rows = fencing.filter(
    (row) => row.target === node && (row.action === 'on') === (action === 'on') && row.startedAt >= shownAt - skewMs,
  );
  if (rows.some(({ state }) => state === 'ok')) return fulfilled;
  if (rows.some(({ state }) => state === 'pending')) return undefined;
  const failure = rows.find(({ originator }) => originator !== node);
  if (failure !== undefined) return failedWith(failure.reason);
  return nodes.some(({ name, unclean }) => name === node && unclean === true) ? undefined : unrecorded;
}

async function judged(backend: Backend, access: CallerAccess, draft: Draft): Promise<ActionOutcome | undefined> {
  const now = await snapshotFor(access);
  const wanted = wantedByDraft(draft, now);
  if (wanted === undefined)
    return unknownOutcome('the change was saved, but the node that followed its effects was lost; check the status');
  if (wanted.unmet(now.status, now.cib).length === 0) return fulfilled;
  if (now.status.transition.state !== 'idle') return undefined;
  return await followRequest(backend, access, { wanted, isForced: false }, { command: '', timeoutMs: 60_000 });
}
