/** Lets planned work wait for the runs of jobs. `driven/advance.ts` does the same for the procedures that the daemons execute. */
import { type Cib, type CurrentRun, currentRuns, describeCurrentRun } from '@systole/cib';
import { listed } from '@systole/kernel';
import { call, type Observation, type Steps } from './host.ts';
import { refused, type Run } from './run.ts';

/** How long a command waits before it refuses. It lets the runs of frequent jobs end. */
export const commandWaitMs = 60_000;

/** Waits until `runsIn` finds none, unless the command is forced. @throws SystoleError `refused` if they take too long. */
export function* awaitRuns(run: Run, runsIn: (cib: Cib) => readonly CurrentRun[]): Steps {
  const describe = ({ cib }: Observation): string => listed(runsIn(cib).map(describeCurrentRun));
  const awaited = run.options.isForced ? '' : describe(yield* run.observe());
  if (awaited === '') return;
  const timeoutMs = Math.min(run.timeoutMs, commandWaitMs);
  yield* call('remark', `waiting up to ${Math.round(timeoutMs / 1000)} s for ${awaited}`);
  if (run.procedure !== undefined) yield* run.renew();
  const left = describe(yield* run.poll((seen) => describe(seen) === '', timeoutMs));
  if (left !== '') throw refused(`this would interrupt ${left}. Try again when it has ended, or use --force`);
}

export const runsOn = (cib: Cib, node: string): readonly CurrentRun[] =>
  currentRuns(cib).filter((run) => run.node === node);
