/** The outcome of an agent run (result, output and timing), before it is applied to the history. */
import type { AgentResult, Epoch, ProcessEnded } from '@systole/kernel';
import { executionStatus, exitCode } from '@systole/ra';

export interface RunOutcome {
  readonly result: AgentResult;
  /** The agent's standard error if there was any, otherwise its standard output. */
  readonly output: string;
  /** Absent if the agent never started. */
  readonly startedAt?: Epoch;
  readonly execMs?: number;
}

export const cancelled: AgentResult = { status: executionStatus.cancelled, exitCode: exitCode.ok };
export const succeeded: AgentResult = { status: executionStatus.done, exitCode: exitCode.ok };

/** The outcome of a failure injected by an operator. No agent was run. */
export const markedAsFailed = (now: Epoch): RunOutcome => ({
  result: {
    status: executionStatus.done,
    exitCode: exitCode.generic,
    exitReason: 'marked as failed by crm_resource --fail',
  },
  output: '',
  startedAt: now,
  execMs: 0,
});

export const withoutRun = (result: AgentResult): RunOutcome => ({ result, output: '' });

export const afterRun = (result: AgentResult, ended: ProcessEnded): RunOutcome => ({
  result,
  output: ended.stderr.trim() === '' ? ended.stdout : ended.stderr,
  startedAt: ended.startedAt,
  execMs: ended.durationMs,
});
