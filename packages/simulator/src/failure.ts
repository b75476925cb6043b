/** Builds the report for a violated law: the seed, the law, the shrunk plan and the end of its transcript. */
import type { Violation } from './laws/shared/law.ts';
import { type FaultPlan } from './plan/fault-plan.ts';
import { describeFault } from './plan/fault.ts';
import { run, type RunResult, type Subject } from './run.ts';
import { shrink } from './plan/shrink.ts';

/** Maximum number of runs spent on shrinking a plan. */
const SHRINK_RUNS_MAX = 150;
/** How much of the transcript before the violation is printed, and the maximum number of lines. */
const EXCERPT_MS = 8000;
const LINES_MAX = 120;

export interface Failure {
  readonly law: string;
  /** The smallest plan found that still violates the law. */
  readonly plan: FaultPlan;
  readonly lines: readonly string[];
}

export interface FailureOptions {
  readonly subject: Subject;
  readonly mayShrink: boolean;
  readonly isLate: () => boolean;
}

export function explainFailure(
  { plan, violation, transcript }: RunResult,
  { subject, mayShrink, isLate }: FailureOptions,
): Failure {
  if (violation === undefined) throw new RangeError('no law was broken');
  const { law } = violation;
  const fails = (candidate: FaultPlan): boolean => run(candidate, subject).violation?.law === law;
  const smallest = mayShrink ? shrink(plan, fails, { runsMax: SHRINK_RUNS_MAX, isLate }) : plan;
  const small = smallest === plan ? undefined : run(smallest, subject);
  const end = small?.violation?.at ?? violation.at;
  const excerpt = (small?.transcript ?? transcript).lines(end - EXCERPT_MS, end);
  const lines = [
    '',
    `seed ${plan.seed}: law ${law} broken at ${violation.at / 1000} s`,
    `  ${violation.text}`,
    ...(mayShrink ? [`shrunk from ${plan.entries.length} to ${smallest.entries.length} faults`] : []),
    describePlan(smallest),
    ...excerpt.slice(-LINES_MAX),
  ];
  return { law, plan: smallest, lines };
}

/** A key that groups violations which differ only in node numbers, times and counts. */
export const kindOf = ({ law, text }: Violation): string => `${law} ${text.replace(/\d+/g, '#').slice(0, 120)}`;

export function describePlan({ seed, settings, faultsMs, entries }: FaultPlan): string {
  const { nodes, spares, links, quorum, fencing, watchdog, noQuorumPolicy, resources } = settings;
  const how = fencing ? (watchdog === true ? 'by watchdog' : 'on') : 'off';
  const head = `seed ${seed}: ${nodes} nodes${spares === undefined ? '' : ` (${spares} spare)`}, ${links} links, quorum ${quorum}, fencing ${how}, no-quorum-policy ${noQuorumPolicy}, ${resources.map(({ id }) => id).join(' ')}; faults for ${faultsMs / 1000} s`;
  return [head, ...entries.map(({ at, fault }) => `  +${(at / 1000).toFixed(3)}s ${describeFault(fault)}`)].join('\n');
}
