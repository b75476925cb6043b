/** Delays the next run of a job while a procedure could interrupt it. */
import {
  type Cib,
  hasEnded,
  isServiceProcedure,
  type Job,
  prerequisitesOf,
  type Procedure,
  proceduresIn,
  serviceOf,
} from '@systole/cib';
import { isDriven, type Progress, progressOf } from '@systole/procedures/driven-record';
import { type RolloutMemory, rolloutsOf } from '../versions/rollouts.ts';

function mayInterrupt(cib: Cib, procedure: Procedure, job: Job, node: string | undefined): boolean {
  if (!isServiceProcedure(procedure)) return !isDriven(procedure) && procedure.node === node;
  const progress: Progress<RolloutMemory> | undefined = progressOf(procedure);
  const { awaited, memory = {} } = progress ?? {};
  // That wait may be long, and the other jobs are safe until it is over.
  if (awaited !== undefined) return awaited.resource === job.resource;
  const names = [job.service, ...prerequisitesOf(cib.configuration, job.service).map(({ name }) => name)];
  const changed = [serviceOf(procedure), ...rolloutsOf(memory).map(({ service }) => service)];
  return names.some((name) => changed.includes(name));
}

/** Whether a run must not begin on this node yet. A procedure that has failed or stalled delays none. `now` is in Unix milliseconds. */
export const isDelayed = (cib: Cib, job: Job, node: string | undefined, now: number): boolean =>
  proceduresIn(cib.status).some(
    (procedure) =>
      procedure.failure === undefined &&
      now <= (procedure.deadline ?? 0) * 1000 &&
      !hasEnded(procedure) &&
      mayInterrupt(cib, procedure, job, node),
  );
