/** A service cannot start while a service that it needs is down, so a restart waits for that one, or is refused. */
import { cannotStartAgain } from '@systole/language/edits/restart';
import { type ClusterState, startBlockers } from '@systole/pe';
import { call, type Observation, type Steps } from '@systole/procedures/host';
import type { Run } from '@systole/procedures/run';
import { stateIn } from '@systole/procedures/take-out';

/** @throws SystoleError `refused` if the service could not start again. */
export function needStartable(state: ClusterState, name: string): void {
  const needed = startBlockers(state, name);
  if (needed.length > 0) throw cannotStartAgain(name, needed);
}

/** Waits while a needed service is down and the cluster is busy, as it is during a failover. */
export function* awaitNeededServices(run: Run, ids: readonly string[]): Steps {
  const awaited = (seen: Observation): readonly string[] =>
    seen.isIdle ? [] : [...new Set(ids.flatMap((id) => startBlockers(stateIn(seen), id)))];
  const needed = awaited(yield* run.observe());
  if (needed.length === 0) return;
  yield* call('remark', `warning: the restart waits until ${needed.join(' and ')} is running`);
  yield* run.poll((seen) => awaited(seen).length === 0, run.timeoutMs);
}
