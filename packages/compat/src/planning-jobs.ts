/** Runs the policy engine for the tools. The daemon's main thread must not load this file. */
import { explain, schedule } from '@systole/pe';
import type { CommandContext, PlanningResult } from './call/command-context.ts';
import type { PlanningJob, ReasonsJob } from './call/planning.ts';
import { runSimulation } from './simulate/simulation.ts';

export const runPlanningJob = <Job extends PlanningJob>(job: Job): PlanningResult<Job> =>
  (job.type === 'simulate' ? runSimulation(job) : reasonsFor(job)) as PlanningResult<Job>;

/** For a process that may block. */
export const planHere: CommandContext['plan'] = (job) => Promise.resolve({ ok: true, value: runPlanningJob(job) });

function reasonsFor({ cib, resources, node, now, timeZone }: ReasonsJob): PlanningResult<ReasonsJob> {
  const decision = schedule(cib, { now, timeZone });
  const reasonsOf = (resource: string): readonly string[] =>
    (explain(decision, resource, node)?.instances ?? []).flatMap(({ sentence, held, nodes }) => [
      ...(node === undefined ? [sentence] : nodes.map((each) => each.sentence)),
      ...held,
    ]);
  return new Map(resources.map((resource) => [resource, [...new Set(reasonsOf(resource))]]));
}
