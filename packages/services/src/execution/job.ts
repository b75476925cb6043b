/** Requests a run of a job, and waits for its result. */
import type { JobRow } from '@systole/api';
import type { JobRun } from '@systole/cib';
import { printable, sh, SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { describeRun } from '../jobs/job-rows.ts';
import type { Answer } from '../planning/plan.ts';
import { ask } from '../planning/planner.ts';
import { type Execution, host } from './host.ts';
import { markLog } from './logs.ts';
import { observe } from './observe.ts';
import type { Session } from './watch.ts';

const pollMs = 1000;

/** The first run that is newer than those of `before`. */
const runAfter = (before: JobRow, { runs }: JobRow): JobRun | undefined =>
  runs.findLast(({ id, result }) => result !== 'missed' && !before.runs.some((one) => one.id === id));

export function* runJob({ command: { name }, plan }: Session): Execution<Answer> {
  const { status, present } = yield* observe();
  const planned = status.jobs?.find(({ service }) => service === name);
  const newLog = yield* markLog(name, planned?.node ?? '', present.now);
  const before = yield* ask('runJob', { name });
  yield* host('started', plan);
  yield* host('announce', `Running ${name} on ${before.node}. If you press Ctrl-C, the run continues.`);
  for (;;) {
    yield* call('sleep', pollMs);
    const job = (yield* observe()).status.jobs?.find(({ resource }) => resource === before.resource);
    if (job === undefined) throw new SystoleError('failed', `${name} was removed`);
    const own = runAfter(before, job);
    if (own === undefined && job.state !== 'enabled')
      throw new SystoleError('failed', `${name} is stopped or in maintenance; the run begins when that ends`);
    if (own?.result === undefined) continue;
    const text = `${name} ${printable(describeRun(own))}${yield* newLog()}`;
    if (own.result === 'succeeded') return { facts: { service: name, run: own }, text };
    throw new SystoleError('failed', `${text}\nFor its whole output: ${sh`systole service logs ${name}`}`, {
      details: { run: own },
    });
  }
}
