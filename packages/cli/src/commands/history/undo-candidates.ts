/** Groups the configuration history into commands, the unit that `configure undo` reverts. */
import type { ConfigurationRow } from '@systole/api';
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

/** A service command that executes its own steps stores no procedure. Its commits are named `COMMAND: STEP`. */
function runOf(row: ConfigurationRow | undefined): ConfigurationRow['procedure'] {
  if (row?.procedure !== undefined) return row.procedure;
  const command = /^(service (?:add|remove|deploy) .*?): /.exec(row?.command ?? '')?.[1];
  return command === undefined ? undefined : { runId: command, command };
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
