/** Groups the configuration history into commands, the unit that `configure undo` and the console revert. */
import type { ConfigurationRow } from '@systole/api';
import { commandOfStep } from '@systole/cib';
import { mayWriteAgentState } from '@systole/language/draft/agent-state';

interface UndoCandidate {
  /** The command's last commit. */
  readonly row: ConfigurationRow;
  readonly command: string | undefined;
  /** The configuration before the command's first commit. */
  readonly epochBefore: number;
  readonly commandsSince: readonly (string | undefined)[];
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
      commandsSince: rows.slice(first).map(({ command }) => command),
      isAutomatic: isAutomatic(start),
      isInterleaved: runId !== undefined && rows.slice(0, first).some(({ procedure }) => procedure?.runId === runId),
    };
    last = followUndo(rows, first - 1);
  }
}

/** Whether a change may come from an agent, a hook, the cluster itself or its ticket manager. */
const isAutomatic = ({ user, command }: ConfigurationRow): boolean =>
  user === 'systole' || user === 'sites' || mayWriteAgentState(command);

/**
 * A command that executes its own steps stores no procedure, because the daemons of release 0.6.0 cannot. Its commits
 * can be recognized only by their names.
 */
function runOf(row: ConfigurationRow | undefined): ConfigurationRow['procedure'] {
  if (row?.procedure !== undefined) return row.procedure;
  const command = commandOfStep(row?.command ?? '');
  return command === undefined ? undefined : { runId: command, command };
}

/** The configuration that an undo of the commit at `index` restores. A procedure is never reverted in part. */
export function undoEpoch(rows: readonly ConfigurationRow[], index: number): number {
  const runId = rows[index]?.procedure?.runId;
  const first =
    runId === undefined ? firstCommit(rows, index) : rows.findIndex((row) => row.procedure?.runId === runId);
  return (rows[first]?.version.epoch ?? 0) - 1;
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
  const epoch = /^undo to (\d+)$/.exec(rows[index]?.command ?? '')?.[1];
  if (epoch === undefined) return index;
  const target = rows.findIndex(({ version }) => String(version.epoch) === epoch);
  return target === -1 || target >= index ? index : followUndo(rows, target);
}
