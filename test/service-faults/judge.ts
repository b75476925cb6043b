/** Applies the five rules of the service fault table to what was observed during one fault. */
import type { Request, Sample } from './observer.ts';

export type Rule = 'one copy' | 'no lost write' | 'no operator' | 'no harm' | 'the truth';

export interface Expectation {
  /** The fault itself tries to start a second copy, which may run until the cluster has repaired that. */
  readonly startsCopy?: true;
  /** How often the service may be started, if it would have kept working without the cluster. */
  readonly startsMax?: number;
}

export interface Observations {
  readonly requests: readonly Request[];
  readonly samples: readonly Sample[];
  /** Whether the service worked at the end, and all nodes were members. */
  readonly hasRecovered: boolean;
  /** The numbers of all acknowledged writes that could not be read at the end. */
  readonly lostWrites: readonly number[];
  /** What the cluster claimed while it was false. */
  readonly falseClaims: readonly string[];
}

export interface Verdict {
  /** The total time between the successful requests that surround failed ones. */
  readonly outageMs: number;
  readonly violations: Partial<Readonly<Record<Rule, string>>>;
}

export function judge({ startsCopy, startsMax = Infinity }: Expectation, seen: Observations): Verdict {
  const violations: Partial<Record<Rule, string>> = {};
  const twice = (startsCopy === true ? seen.samples.slice(-1) : seen.samples).find(({ copies }) => copies.length > 1);
  if (twice !== undefined) violations['one copy'] = `it ran on ${twice.copies.map(({ node }) => node).join(' and ')}`;
  if (seen.lostWrites.length > 0) violations['no lost write'] = `${seen.lostWrites.length} writes were lost`;
  if (!seen.hasRecovered) violations['no operator'] = 'the service or its redundancy did not return';
  const starts = interruptions(seen.samples);
  if (starts > startsMax) violations['no harm'] = `the serving process was replaced ${starts} times`;
  if (seen.falseClaims[0] !== undefined) violations['the truth'] = seen.falseClaims[0];
  return { outageMs: outageMs(seen.requests), violations };
}

/** How often the process that was serving has exited. A second copy that comes and goes does not count. */
function interruptions(samples: readonly Sample[]): number {
  let serving = samples[0]?.copies[0];
  let count = 0;
  for (const { copies } of samples) {
    if (copies.some(({ node, pid }) => node === serving?.node && pid === serving.pid)) continue;
    if (serving !== undefined) count += 1;
    serving = copies[0];
  }
  return count;
}

function outageMs(requests: readonly Request[]): number {
  let total = 0;
  for (const [index, { at, isOk }] of requests.entries()) {
    const previous = requests[index - 1];
    if (previous !== undefined && !(isOk && previous.isOk)) total += at - previous.at;
  }
  return total;
}
