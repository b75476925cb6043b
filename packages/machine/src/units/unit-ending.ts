/** Decides from a service's properties how its run has ended, whether a timer or the cluster has started it. */
import type { Ending } from '@systole/services/jobs/records';

type Verdict = Omit<Ending, 'endedAt'>;

/** The job agent asks for the same ones. */
export const endingProperties =
  'Result,SubState,ExecMainCode,ExecMainStatus,ConditionResult,ConditionTimestampMonotonic,AssertResult,AssertTimestampMonotonic';

/** Reads the output of `systemctl show`. */
export const valueIn = (shown: string, name: string): string =>
  new RegExp(`^${name}=(.*)$`, 'm').exec(shown)?.[1] ?? '';

/** The result of a test that has never been made is also `no`. */
export const hasFailedTest = (shown: string, test: 'Condition' | 'Assert'): boolean =>
  valueIn(shown, `${test}Result`) === 'no' && Number(valueIn(shown, `${test}TimestampMonotonic`)) > 0;

const failed = (cause: string): Verdict => ({ result: 'failed', cause });

export const skipped = (unit: string): Verdict => failed(`systemd skipped ${unit}, because a condition is not met`);

/** `isStarted` is false if `systemctl start` has failed. The properties may then be those of an earlier run. */
export function unitEnding(unit: string, shown: string, isStarted = true): Verdict {
  const [result, status] = [valueIn(shown, 'Result'), valueIn(shown, 'ExecMainStatus')];
  if (hasFailedTest(shown, 'Condition') || result === 'exec-condition') return skipped(unit);
  if (hasFailedTest(shown, 'Assert')) return failed(`an assertion of ${unit} has failed`);
  if (result === 'timeout') return { result: 'timedOut' };
  // Code 2 is a signal. systemd counts SIGTERM as a success, unless the service is a one-shot.
  if (valueIn(shown, 'ExecMainCode') === '2' && status === '15')
    return { result: 'interrupted', cause: 'it was stopped' };
  if (result === '') return failed(`systemd has not reported the result of ${unit}`);
  if (result !== 'success') return failed(result === 'exit-code' && status !== '0' ? `exit code ${status}` : result);
  return isStarted ? { result: 'succeeded' } : failed(`systemd could not start ${unit}, or a unit that it requires`);
}

/** The same for a service that the job agent runs. It is still active afterwards only if it has left processes, which the agent then stops. */
export function stoppedUnitEnding(unit: string, shown: string, isStarted: boolean): Verdict {
  const ending = unitEnding(unit, shown, isStarted);
  const hasProcesses = valueIn(shown, 'SubState') === 'exited';
  return ending.result === 'succeeded' && hasProcesses
    ? failed(`${unit} left processes running, which were terminated`)
    : ending;
}
