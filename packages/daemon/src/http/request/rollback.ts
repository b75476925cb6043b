/** The configuration that `undo`, `history revert` and `history restore` go back to, for the shell and the console. */
import type { ConfigurationRow, Draft, UndoRequest } from '@systole/api';
import {
  applyChange,
  type Change,
  type Cib,
  type Configuration,
  type ConfigurationRecord,
  diff,
  earlierConfigurations,
  emptyCib,
  hasEnded,
  isRollingBack,
  maskCommandLine,
  originOf,
  outcomeOfRun,
  storedOutcome,
  type Procedure,
  proceduresIn,
} from '@systole/cib';
import { migrateCopies } from '@systole/cib/migrations';
import { keptVersions } from '@systole/diagnostics/history/kept-versions';
import { hasSameStatements, withoutCommand } from '@systole/diagnostics/history/revert';
import { commandRows, commandSpan } from '@systole/diagnostics/history/undo-candidates';
import { defined, fail, ok, type Result, SystoleError } from '@systole/kernel';
import { rolledBack } from '@systole/language/draft/agent-state';
import { withDataRecords } from '@systole/language/draft/data-records';
import { protectedRestore } from '@systole/language/draft/restored';
import { LanguageProblem } from '@systole/language/text/problem';
import { isDriven } from '@systole/procedures/driven-record';
import { disabledBy } from '@systole/services/definition/disabled-units';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';

interface Refusal {
  readonly code: 'notFound' | 'refused';
  readonly message: string;
}

export function configurationToRestore(
  { node }: Pick<Backend, 'node'>,
  { epoch, isUndo = false }: UndoRequest,
): Result<Configuration, Refusal> {
  const { replica } = node.controller;
  const live = node.cib.configuration;
  const earlier = replica.configurationAt(epoch);
  if (!earlier.ok) return fail({ code: 'notFound', message: earlier.error });
  const origins = replica.state.records.filter(({ version }) => version.epoch > epoch).map(originOf);
  try {
    const migrated = node.cib.status.copies === undefined ? earlier.value : migrateCopies(earlier.value).configuration;
    const wanted = isUndo ? migrated : protectedRestore(live, migrated, epoch).configuration;
    return ok(withDataRecords(live, rolledBack(live, wanted, origins), earlierConfigurations(replica.state)));
  } catch (error) {
    if (error instanceof LanguageProblem) return fail({ code: 'refused', message: error.message });
    throw error;
  }
}

/** @throws SystoleError `notFound` if the history does not reach that far. */
export function configurationAt({ node }: Pick<Backend, 'node'>, epoch: number): Configuration {
  const found = node.controller.replica.configurationAt(epoch);
  if (found.ok) return found.value;
  throw new SystoleError('notFound', found.error);
}

/** The configuration that a draft restores, or that its user has edited. @throws SystoleError if there is none. */
export function earlierFor(
  { node }: Pick<Backend, 'node'>,
  draft: Draft,
  access: CallerAccess,
): Configuration | undefined {
  const { replica } = node.controller;
  const at = (epoch: number): Configuration => configurationAt({ node }, epoch);
  const needFinished = (epoch: number): void => {
    if (interruptsProcedure({ node }, epoch))
      throw new SystoleError(
        'refused',
        'a procedure is still making changes; to roll it back, run: systole cluster cancel',
      );
  };
  if ('lines' in draft)
    return draft.base === undefined || draft.base === node.cib.version.epoch ? undefined : at(draft.base);
  if ('undo' in draft) {
    const restored = configurationToRestore({ node }, { epoch: draft.undo });
    if (!restored.ok) throw new SystoleError(restored.error.code, restored.error.message);
    needFinished(draft.undo);
    if (!hasSameStatements(node.cib.configuration, restored.value)) return restored.value;
    throw new SystoleError(
      'refused',
      ['these changes have left nothing to undo', ...notUndone({ node }, draft, access)].join('\n'),
    );
  }
  if (!('revert' in draft)) return undefined;
  // A conflict quotes the history.
  const denied = access.refusalToReadAll('read the history of changes');
  if (denied !== undefined) throw new SystoleError(denied.code, denied.message);
  const span = commandSpan(configurationRows({ node }), draft.revert);
  needFinished(span.before);
  const live = node.cib.configuration;
  try {
    return withDataRecords(live, withoutCommand(live, span, at), earlierConfigurations(replica.state));
  } catch (error) {
    throw error instanceof LanguageProblem ? new SystoleError('refused', error.message) : error;
  }
}

/** What a return to an earlier configuration leaves as it is. */
export const notUndone = ({ node }: Pick<Backend, 'node'>, draft: Draft, access: CallerAccess): readonly string[] =>
  'undo' in draft && access.readsAll ? keptVersions(node.cib.configuration, configurationAt({ node }, draft.undo)) : [];

export function configurationRows({ node }: Pick<Backend, 'node'>): readonly ConfigurationRow[] {
  const { records, cib } = node.controller.replica.state;
  return records.map((record) => rowOf(record, cib));
}

/**
 * The configuration that the commits from `first` to `last` would have produced without the commands that ran at the same time.
 *
 * @throws SystoleError `notFound` if the history does not reach that far.
 */
export function configurationAfterCommand(backend: Pick<Backend, 'node'>, first: number, last: number): Configuration {
  const { epochs = [] } = commandRows(configurationRows(backend)).find((row) => row.epochs.includes(last)) ?? {};
  const cibAt = (epoch: number): Cib => ({ ...emptyCib, configuration: configurationAt(backend, epoch) });
  if (epochs[0] !== first || epochs.length > last - first) return cibAt(last).configuration;
  const edits = epochs.filter((one) => one <= last).flatMap((one) => diff(cibAt(one - 1), cibAt(one)).edits);
  const alone = applyChange(cibAt(first - 1), { base: emptyCib.version, edits });
  // Its later commits may rely on the changes of others.
  return (alone.ok ? alone.value : cibAt(last)).configuration;
}

/** A procedure commits its progress together with each edit, so the stored change identifies the run. */
function rowOf({ inverse, ...record }: ConfigurationRecord, { status }: Cib): ConfigurationRow {
  // A record may have been stored by a release that masked less.
  const row = record.command === undefined ? record : { ...record, command: maskCommandLine(record.command) };
  const procedure = editedProcedure(inverse);
  const ending = (procedure && outcomeOfRun(status, procedure.runId)) ?? storedOutcome(inverse);
  const outcome = ending && {
    runId: ending.runId,
    kind: ending.kind,
    result: ending.result,
    ...defined({ cause: ending.cause }),
  };
  if (procedure === undefined) return { ...row, ...defined({ outcome }) };
  const run = { runId: procedure.runId, command: maskCommandLine(procedure.command) };
  const rollback = isRollingBack(procedure)
    ? ({ runId: run.runId, kind: procedure.kind, result: 'rolledBack' } as const)
    : undefined;
  return { ...row, procedure: run, ...defined({ disabled: disabledBy(procedure), outcome: outcome ?? rollback }) };
}

function editedProcedure({ edits }: Change): Procedure | undefined {
  const [first, other] = ['procedure', 'concurrent'].map((field) =>
    edits.find(({ path }) => path[0] === 'status' && path[1] === field),
  );
  const edit = first ?? other;
  if (edit?.type !== 'set') return undefined;
  // When the first procedure is released, another takes its place. The edit is inverted, so `after` is the released one.
  const value = (other === undefined ? (edit.before ?? edit.after) : (edit.after ?? edit.before)) as unknown;
  const isList = edit === other && edit.path.length === 2;
  return isList ? Object.values(value as Readonly<Record<string, Procedure>>)[0] : (value as Procedure);
}

/** Whether a return to this configuration would revert steps of a procedure that is still in progress. */
function interruptsProcedure({ node }: Pick<Backend, 'node'>, epoch: number): boolean {
  const running = proceduresIn(node.cib.status).filter((one) => isDriven(one) && !hasEnded(one));
  if (running.length === 0) return false;
  const isStep = (row: ConfigurationRow): boolean =>
    row.version.epoch > epoch && running.some(({ runId }) => row.procedure?.runId === runId);
  return configurationRows({ node }).some(isStep);
}
