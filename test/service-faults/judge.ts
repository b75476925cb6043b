/** Applies the five rules of the service fault table to what was observed during one fault. */
import type { Copy, Probe, Request, Sample } from './observer.ts';
import { type Deadlines, falseClaimIn, type StatusAnswer } from './truth.ts';

export type Rule = 'one copy' | 'no lost write' | 'no operator' | 'no harm' | 'the truth';

export interface Expectation {
  /** The fault itself tries to start a second copy, which may run until the cluster has repaired that. */
  readonly startsCopy?: true;
  /** How often the service may be started, if it would have kept working without the cluster. */
  readonly startsMax?: number;
  /** How long two nodes may have the address of a stateless service, because a move adds it before it removes it. */
  readonly overlapMsMax?: number | undefined;
  /** How long requests may fail in total, if the fault leaves a healthy node that could serve them. */
  readonly outageMsMax?: number;
  /** How many acknowledged writes asynchronous replication may lose. */
  readonly lostWritesMax?: number;
  /** For how long asynchronous replication may acknowledge writes that are then lost. */
  readonly lossMsMax?: number | undefined;
}

export interface Observations {
  readonly requests: readonly Request[];
  readonly samples: readonly Sample[];
  readonly probes: readonly Probe[];
  /** Whether the service worked at the end, all nodes were members, and all standbys were ready. */
  readonly hasRecovered: boolean;
  /** The numbers of the acknowledged writes that can no longer be read after this fault. */
  readonly lostWrites: readonly number[];
  /** When those of the concurrent clients were acknowledged. */
  readonly lostAt?: readonly number[];
  /** What the status reported during the fault, and how soon it had to reflect a failure. */
  readonly status: { readonly answers: readonly StatusAnswer[]; readonly deadlines: Deadlines };
  /** The false claims that the fault itself has found. */
  readonly falseClaims: readonly string[];
}

export interface Verdict {
  /** The total time between the successful requests that surround failed ones. */
  readonly outageMs: number;
  readonly violations: Partial<Readonly<Record<Rule, string>>>;
}

/** The concurrent clients write at least once in this time. */
const lossResolutionMs = 100;

export function judge(expectation: Expectation, seen: Observations): Verdict {
  const { startsCopy, overlapMsMax = 0, startsMax = Infinity, outageMsMax = Infinity, lostWritesMax = 0 } = expectation;
  const violations: Partial<Record<Rule, string>> = {};
  const twice = startsCopy === true ? overlap(seen.samples.slice(-1), 0) : overlap(seen.samples, overlapMsMax);
  if (twice !== undefined) violations['one copy'] = `it ran on ${twice.copies.map(({ node }) => node).join(' and ')}`;
  const writers = concurrentWriters(seen.probes);
  if (writers !== undefined) violations['one copy'] = `${writers.join(' and ')} both accepted writes`;
  if (seen.lostWrites.length > lostWritesMax)
    violations['no lost write'] = `${seen.lostWrites.length} writes were lost`;
  const lossMs = new Set(seen.lostAt?.map((at) => Math.floor(at / lossResolutionMs))).size * lossResolutionMs;
  if (lossMs > (expectation.lossMsMax ?? Infinity))
    violations['no lost write'] = `the writes of ${(lossMs / 1000).toFixed(1)} s were lost`;
  if (!seen.hasRecovered) violations['no operator'] = 'the service or its redundancy did not return';
  const exited = interruptions(seen.samples).map(({ node, pid }) => `${pid ?? 'none'} on ${node}`);
  if (exited.length > startsMax)
    violations['no harm'] = `the serving process was replaced ${exited.length} times: ${exited.join(', ')}`;
  const failedMs = outageMs(seen.requests);
  if (failedMs > outageMsMax) violations['no harm'] = `requests failed for ${Math.round(failedMs / 1000)} s`;
  const { answers, deadlines } = seen.status;
  const [falseClaim] = [...seen.falseClaims, ...answers.flatMap((one) => falseClaimIn(one, seen, deadlines) ?? [])];
  if (falseClaim !== undefined) violations['the truth'] = falseClaim;
  return { outageMs: failedMs, violations };
}

/** The first sample in which there have been several copies for that long, or the last one if it has several. */
function overlap(samples: readonly Sample[], toleratedMs: number): Sample | undefined {
  let since: number | undefined;
  return samples.find(({ at, copies }, index) => {
    since = copies.length > 1 ? (since ?? at) : undefined;
    return since !== undefined && (at - since >= toleratedMs || index === samples.length - 1);
  });
}

/** Two nodes, one of which acknowledged a write between two consecutive acknowledged writes of the other. */
function concurrentWriters(probes: readonly Probe[]): readonly string[] | undefined {
  /** For each node whose latest probe was a write: another node that has accepted a write since. */
  const writers = new Map<string, string | undefined>();
  for (const { node, state } of probes) {
    const other = writers.get(node);
    writers.delete(node);
    if (state !== 'writable') continue;
    if (other !== undefined) return [node, other];
    for (const earlier of writers.keys()) writers.set(earlier, node);
    writers.set(node, undefined);
  }
  return undefined;
}

/** The processes that have exited while they were serving. A second copy that comes and goes does not count. */
function interruptions(samples: readonly Sample[]): readonly Copy[] {
  let serving = samples[0]?.copies[0];
  const exited: Copy[] = [];
  for (const { copies } of samples) {
    if (copies.some(({ node, pid }) => node === serving?.node && pid === serving.pid)) continue;
    if (serving !== undefined) exited.push(serving);
    serving = copies.find(({ pid }) => pid !== undefined);
  }
  return exited;
}

function outageMs(requests: readonly Request[]): number {
  let total = 0;
  for (const [index, { at, isOk }] of requests.entries()) {
    const previous = requests[index - 1];
    if (previous !== undefined && !(isOk && previous.isOk)) total += at - previous.at;
  }
  return total;
}
