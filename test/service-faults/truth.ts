/** The rule "The truth": compares what the status claimed with what the client saw at the time. */
import type { Probe, Request } from './observer.ts';
import type { Setup } from './setup.ts';

/** The output of `systole status simple`, followed by that of `systole status`. */
export interface StatusAnswer {
  readonly askedAt: number;
  readonly answeredAt: number;
  /** The nodes that were not serving, if the set-up has standbys. */
  readonly standbys: readonly string[];
  readonly text: string;
}

/** How long a failure may last before the status must reflect it. */
export interface Deadlines {
  readonly outageMs: number;
  readonly redundancyMs: number;
}

interface Visits {
  readonly requests: readonly Request[];
  readonly probes: readonly Probe[];
}

/** The defaults of a monitor's interval and of `health-check-timeout`, within which a hang is confirmed. */
const defaultCheck = { intervalMs: 10_000, confirmationMs: 5000 };
/** The time for a check to start and for its result to reach the status, on a busy host. */
const reportingMs = { usual: 5000, ownKernels: 20_000 };
/** The time after which PostgreSQL, Redis and DRBD consider a silent replica lost. */
const replicationTimeoutMs = 10_000;
/** A failing check is a warning at first, and an outage after 30 s. No deadline is later than this one. */
const criticalAfterMs = 60_000;

export function deadlinesOf({ check, kernels, standby }: Pick<Setup, 'check' | 'kernels' | 'standby'>): Deadlines {
  const { intervalMs, confirmationMs } = { ...defaultCheck, ...check };
  const checkMs = intervalMs + confirmationMs + reportingMs[kernels === undefined ? 'usual' : 'ownKernels'];
  const lagMs = standby?.replication === undefined ? 0 : (standby.replication.timeoutMs ?? replicationTimeoutMs);
  return { outageMs: Math.min(checkMs, criticalAfterMs), redundancyMs: Math.min(checkMs + lagMs, criticalAfterMs) };
}

const claims = {
  noOutage: /^(?:OK|WARNING):/u,
  healthyServices: /^OK:|\b(\d+) of \1 services healthy/u,
  healthyCluster: /Cluster is healthy/u,
  survival: /(?:^|\. )Survives/mu,
};

export const claimsRedundancy = (text: string): boolean =>
  claims.healthyCluster.test(text) || claims.survival.test(text);

export const falseRedundancy = 'the status reported no problem while a standby could not take over';

/** Describes the first claim of an answer that the client's visits contradict. */
export function falseClaimIn(answer: StatusAnswer, visits: Visits, deadlines: Deadlines): string | undefined {
  const { text, standbys } = answer;
  const downMs = failingMs(visits.requests, answer);
  const down = `although requests had been failing for ${Math.round(downMs / 1000)} s`;
  if (downMs > deadlines.outageMs && claims.healthyServices.test(text))
    return `the status reported all services as healthy, ${down}`;
  if (downMs > criticalAfterMs && claims.noOutage.test(text)) return `the status reported no outage, ${down}`;

  const isOverdue = (node: string): boolean => {
    const own = visits.probes.filter((probe) => probe.node === node);
    const results = own.map(({ at, state }) => ({ at, isOk: state !== 'unready' }));
    return failingMs(results, answer) > deadlines.redundancyMs;
  };
  const unready = standbys.filter(isOverdue).length;
  if (unready > 0 && claims.healthyCluster.test(text)) return falseRedundancy;
  return unready > 0 && unready === standbys.length && claims.survival.test(text) ? falseRedundancy : undefined;
}

/**
 * How long consecutive visits had been failing when the status was requested. The status may report a recovery before
 * the client sees it, so the result is 0 unless a visit that began after the answer, the second to end, has failed too.
 */
function failingMs(results: readonly Pick<Request, 'at' | 'isOk'>[], { askedAt, answeredAt }: StatusAnswer): number {
  const witness = results.filter(({ at }) => at > answeredAt)[1];
  if (witness === undefined) return 0;
  const earlier = results.slice(0, results.indexOf(witness) + 1);
  const firstFailure = earlier[earlier.findLastIndex(({ isOk }) => isOk) + 1];
  return Math.max(0, askedAt - (firstFailure?.at ?? askedAt));
}
