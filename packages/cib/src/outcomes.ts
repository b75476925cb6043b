/** The outcome of the last procedure, restart or move of each service and node. It is committed together with its end. */
import { defined } from '@systole/kernel';
import type { Change } from './changes/change.ts';
import { servicesOfConfiguration } from './configuration/services.ts';
import type { Cib } from './model/cib.ts';
import type { Procedure, ProcedureOutcome, Status } from './model/status.ts';
import { echoesInCib, withoutCredentials, withoutLoggedSecrets } from './secret-echoes.ts';
import { maskCommandLine } from './secrets/command-line.ts';
import { serviceOf } from './changes/turn.ts';

/** The outcomes of removed services and nodes that are kept, so that a client can still find the result of a removal. */
export const formerSubjectsMax = 32;
/** For the command and for the cause. */
const textLengthMax = 500;

/** `now` is Unix time in milliseconds. */
export type Ending = Pick<ProcedureOutcome, 'result' | 'cause' | 'reasonCode' | 'failedOn'> & { readonly now: number };

/** The kinds of outcomes that no procedure has: the DC stores them when it finishes a pending operation. */
export const operationKinds = { restart: 'resource-restart', move: 'resource-move' } as const;

export const isOfOperation = ({ kind }: Pick<ProcedureOutcome, 'kind'>): boolean =>
  kind === operationKinds.restart || kind === operationKinds.move;

const shortened = (text: string): string => text.slice(0, textLengthMax).toWellFormed();

/** Replaces the previous outcome of the procedure's service or node. */
export function withOutcome(cib: Cib, procedure: Procedure, { now, cause, ...ending }: Ending): Cib {
  const { runId, kind, user, holder, startedAt, command, node } = procedure;
  const service = serviceOf(procedure);
  const outcome: ProcedureOutcome = {
    ...(service === undefined ? { id: `node:${node}`, node } : { id: `service:${service}`, service }),
    runId,
    kind,
    user,
    holder,
    command: shortened(maskCommandLine(command)),
    startedAt,
    endedAt: Math.floor(now / 1000),
    ...ending,
    ...defined({ cause: cause && withoutLoggedSecrets(shortened(withoutCredentials(cause, echoesInCib(cib)))) }),
  };
  const earlier = cib.status.outcomes ?? [];
  const index = earlier.findIndex(({ id }) => id === outcome.id);
  const all = index < 0 ? [...earlier, outcome] : earlier.with(index, outcome);
  const current = new Set([
    ...cib.configuration.nodes.map(({ name }) => `node:${name}`),
    ...servicesOfConfiguration(cib.configuration).map(({ name }) => `service:${name}`),
  ]);
  const former = all.filter((one) => one !== outcome && !current.has(one.id));
  const dropped = former.toSorted((a, b) => b.endedAt - a.endedAt).slice(formerSubjectsMax - 1);
  return withOutcomes(
    cib,
    all.filter((one) => !dropped.includes(one)),
  );
}

export function withOutcomes(cib: Cib, outcomes: readonly ProcedureOutcome[]): Cib {
  const { outcomes: _outcomes, ...status } = cib.status;
  return { ...cib, status: outcomes.length === 0 ? status : { ...status, outcomes } };
}

export const outcomeOfRun = ({ outcomes }: Pick<Status, 'outcomes'>, runId: string): ProcedureOutcome | undefined =>
  outcomes?.find((one) => one.runId === runId);

/** The outcome that a commit has stored, from the change that undoes the commit. */
export function storedOutcome({ edits }: Change): ProcedureOutcome | undefined {
  const listOf = (value: unknown): readonly ProcedureOutcome[] => [value ?? []].flat() as ProcedureOutcome[];
  // The previous release edits the fields of an outcome one by one.
  const own = edits.filter(({ path }) => path[0] === 'status' && path[1] === 'outcomes' && path.length <= 3);
  return own.flatMap((edit) => {
    if (edit.type !== 'set') return edit.type === 'remove' ? listOf(edit.value) : [];
    return listOf(edit.before).filter(({ runId }) => !listOf(edit.after).some((one) => one.runId === runId));
  })[0];
}

/** Records that no command has read the outcome of a run. */
export const withUnreportedOutcome = (cib: Cib, runId: string): Cib =>
  withOutcomes(
    cib,
    (cib.status.outcomes ?? []).map((one) => (one.runId === runId ? { ...one, isUnreported: true } : one)),
  );

/** Completes a sentence whose subject is the procedure. */
export const outcomeResults: Readonly<Record<ProcedureOutcome['result'], string>> = {
  succeeded: 'succeeded',
  rolledBack: 'was rolled back',
  failed: 'failed',
  cancelled: 'was cancelled',
  abandoned: 'was abandoned',
};
