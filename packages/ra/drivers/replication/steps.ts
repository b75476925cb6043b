/** Connects the generators of the replication core with promises. */
import type { Steps } from '../../src/replication/member.ts';

export function* awaiting<Result>(promise: Promise<Result>): Steps<Result> {
  const outcomes: PromiseSettledResult<Result>[] = [];
  const settled = Promise.allSettled([promise]).then((all) => outcomes.push(...all));
  yield (resume) => void settled.then(resume);
  const [outcome] = outcomes;
  if (outcome?.status !== 'fulfilled') throw outcome?.reason;
  return outcome.value;
}

/** Takes no further step once the signal is aborted. */
export async function perform<Result>(steps: Steps<Result>, signal: AbortSignal): Promise<Result> {
  for (;;) {
    signal.throwIfAborted();
    const step = steps.next();
    if (step.done === true) return step.value;
    await new Promise<void>(step.value);
  }
}
