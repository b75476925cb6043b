/** Groups the configuration history into commands, the unit that `configure undo` and the console revert. */
import type { CommandRow, ConfigurationRow } from '@systole/api';
import { mayWriteAgentState, operationKinds, type Origin, originOf, type ProcedureRun } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { whyIrreversible } from './kept-versions.ts';
import { epochOfRun } from './operation-outcomes.ts';

interface UndoCandidate {
  /** The command's last commit. */
  readonly row: ConfigurationRow;
  readonly command: string | undefined;
  /** The configuration before the command's first commit. */
  readonly epochBefore: number;
  readonly originsSince: readonly Origin[];
  readonly isAutomatic: boolean;
  /** Another command was committed between two of its commits. */
  readonly isInterleaved: boolean;
}

/** The commands that produced the current configuration, newest first. */
export function* undoCandidates(rows: readonly ConfigurationRow[]): Generator<UndoCandidate> {
  for (let last = followUndo(rows, rows.length - 1); ;) {
    const first = firstCommit(rows, last);
    const [before, start, row] = [rows[first - 1], rows[first], rows[last]];
    if (before === undefined || start === undefined || row === undefined) return;
    const runId = row.procedure?.runId;
    yield {
      row,
      command: runOf(row)?.command ?? row.command,
      epochBefore: before.version.epoch,
      originsSince: rows.slice(first).map(originOf),
      isAutomatic: isAutomatic(start),
      isInterleaved: runId !== undefined && rows.slice(0, first).some(({ procedure }) => procedure?.runId === runId),
    };
    last = followUndo(rows, first - 1);
  }
}

/** A command in the history, by the epochs of the configurations around it. */
export interface CommandSpan {
  readonly command: string;
  readonly before: number;
  readonly after: number;
  /** The commits of operators since. */
  readonly later: readonly ConfigurationRow[];
  readonly originsSince: readonly Origin[];
}

/** The command to which the commit `epoch` belongs. @throws SystoleError if there is none, or it cannot be reverted on its own. */
export function commandSpan(rows: readonly ConfigurationRow[], epoch: number): CommandSpan {
  const row = rows.find(({ version }) => version.epoch === epoch);
  if (row === undefined) throw new SystoleError('notFound', `the history has no change with the number ${epoch}`);
  const run = runOf(row);
  const command = run?.command ?? row.command ?? 'unnamed';
  const isOwn = (one: ConfigurationRow): boolean =>
    one === row || (run !== undefined && runOf(one)?.runId === run.runId);
  const [first, last] = [rows.findIndex(isOwn), rows.findLastIndex(isOwn)];
  const before = (rows[first]?.version.epoch ?? epoch) - 1;
  const irreversible = whyNoUndo(rows.filter(isOwn));
  if (irreversible !== undefined) throw new SystoleError('refused', irreversible);
  if (firstCommit(rows, last) > first)
    throw new SystoleError(
      'conflict',
      `"${command}" overlapped with another change; to revert it and all later changes, run: systole history restore ${before}`,
    );
  return {
    command,
    before,
    after: rows[last]?.version.epoch ?? epoch,
    later: rows.slice(last + 1).filter((one) => !isAutomatic(one)),
    originsSince: rows.slice(first).map(originOf),
  };
}

const whyNoUndo = (commits: readonly ConfigurationRow[]): string | undefined =>
  commits.map((row) => whyIrreversible(originOf(row))).find(Boolean);

function whyNothingToUndo(outcome: ConfigurationRow['outcome']): string | undefined {
  if (outcome?.result === 'rolledBack') return 'the rollback has left nothing to undo';
  return outcome?.kind === operationKinds.restart ? 'a restart cannot be undone' : undefined;
}

/** One row for each command, in place of its last commit. That includes the commit with which the cluster has finished it. */
export function commandRows(rows: readonly ConfigurationRow[]): readonly CommandRow[] {
  const commandOf = (row: ConfigurationRow): string | number =>
    runOf(row)?.runId ?? epochOfRun(row.outcome?.runId ?? '') ?? row.version.epoch;
  return [...Map.groupBy(rows, commandOf).values()]
    .map((commits): CommandRow => {
      const [first, last] = [commits[0], commits.at(-1)] as [ConfigurationRow, ConfigurationRow];
      const { outcome } = commits.findLast((one) => one.outcome !== undefined) ?? {};
      return {
        ...(runOf(last) === undefined ? first : last),
        ...defined({ command: runOf(last)?.command ?? first.command, outcome }),
        ...defined({ whyNoUndo: whyNoUndo(commits) ?? whyNothingToUndo(outcome) }),
        epochs: commits.map(({ version }) => version.epoch),
        undoEpoch: first.version.epoch - 1,
      };
    })
    .toSorted((a, b) => a.version.epoch - b.version.epoch);
}

/** Whether a change may come from an agent, a hook, the cluster itself or its ticket manager. */
const isAutomatic = (row: ConfigurationRow): boolean =>
  row.user === 'systole' || row.user === 'sites' || mayWriteAgentState(originOf(row));

/** A command that executes its own steps stores no procedure, so only the origin of its commits names the run. */
function runOf(row: ConfigurationRow | undefined): ProcedureRun | undefined {
  const origin = originOf(row ?? {});
  return row?.procedure ?? (origin.type === 'service' ? origin.run : undefined);
}

/** The index of the first consecutive commit of the run that made commit `last`. Automatic changes do not end a run. */
function firstCommit(rows: readonly ConfigurationRow[], last: number): number {
  const runId = runOf(rows[last])?.runId;
  if (runId === undefined) return last;
  const isOwn = (row: ConfigurationRow): boolean => runOf(row)?.runId === runId;
  const other = rows.findLastIndex((row, index) => index < last && !isOwn(row) && !isAutomatic(row));
  return rows.findIndex((row, index) => index > other && isOwn(row));
}

/**
 * Returns the index of the change that produced the configuration at `index`, following undo entries back to their
 * targets.
 */
function followUndo(rows: readonly ConfigurationRow[], index: number): number {
  const origin = originOf(rows[index] ?? {});
  if (origin.type !== 'undo') return index;
  const target = rows.findLastIndex(({ version }) => version.epoch <= origin.epoch);
  return target === -1 || target >= index ? index : followUndo(rows, target);
}
