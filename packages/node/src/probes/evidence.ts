/** Weighs the members' reports about one instance. One success outweighs any number of failures. */
import type { ProbeFailure, ProbeTarget } from './contract.ts';
import { endpointOf, isFailure, isReached, type ProbeReport, type ProbeRequest, resultOf } from './reports.ts';

/** By member, including this one. */
export type Reports = ReadonlyMap<string, ProbeReport>;

/** An endpoint that no observer reaches. */
export interface Loss {
  readonly target: ProbeTarget;
  readonly observers: readonly string[];
  readonly failure: Exclude<ProbeFailure, 'error'>;
}

export interface Evidence {
  readonly reached: readonly ProbeTarget[];
  /** The failed targets that were reached before. */
  readonly losses: readonly Loss[];
  /** The failed targets that nobody has ever reached. */
  readonly misses: readonly Loss[];
  /** An observer has paused its probes. */
  readonly isPaused: boolean;
  /** Every target has a result from some observer. */
  readonly isComplete: boolean;
}

export const ownTargets = (node: string, request: ProbeRequest | undefined): readonly ProbeTarget[] =>
  request?.ports.map((port) => ({ node, port })) ?? [];

export const floatingTargets = (node: string, request: ProbeRequest | undefined): readonly ProbeTarget[] =>
  request?.addresses.flatMap((address) => request.ports.map((port) => ({ node, address, port }))) ?? [];

const outside = (reports: Reports, node: string) => [...reports].filter(([observer]) => observer !== node);

/** An observer is at fault itself if it has lost another instance, which a third party still reaches. */
function isAtFault(reports: Reports, report: ProbeReport, judged: string): boolean {
  return outside(reports, judged).some(([node, { request }]) => {
    const targets = [...ownTargets(node, request), ...floatingTargets(node, request)];
    const isReachedAt = (port: number): boolean =>
      outside(reports, node).some(([, other]) =>
        targets.some((one) => one.port === port && resultOf(other, one, request) === 'reached'),
      );
    return targets.some((target) => {
      const result = resultOf(report, target, request);
      const hasFailed = isFailure(result) || result === 'paused';
      return hasFailed && report.known?.includes(endpointOf(target)) === true && isReachedAt(target.port);
    });
  });
}

/** Whether a member has ever reached another instance than `node`'s, or a floating address, on this port. */
export function isKnownElsewhere(reports: Reports, node: string, addresses: readonly string[], port: number): boolean {
  return reports.entries().some(([observer, { known = [] }]) => {
    const siblings = [...reports.keys()].filter((one) => one !== node && one !== observer);
    const targets = [
      ...siblings.map((one) => ({ node: one, port })),
      ...addresses.map((address) => ({ node, address, port })),
    ];
    return targets.some((target) => known.includes(endpointOf(target)));
  });
}

/** Whether the instance on `node` has begun to deny the HTTP requests of an observer. */
export const deniesRequests = (reports: Reports, node: string, { serial }: ProbeRequest): boolean =>
  outside(reports, node).some(([, { observations }]) => {
    const observation = observations?.[node];
    return observation?.serial === serial && observation.isDenied === true;
  });

/** All targets must be on `node`. */
export function evidenceFor(reports: Reports, node: string, targets: readonly ProbeTarget[]): Evidence {
  const { request } = reports.get(node) ?? {};
  const observers = outside(reports, node);
  const rows = targets.map((target) => {
    const results = observers.map(([observer, report]) => ({
      observer,
      report,
      result: resultOf(report, target, request),
    }));
    const failures = results.flatMap(({ observer, report, result }) =>
      isFailure(result) && !isAtFault(reports, report, node) ? { observer, result } : [],
    );
    // This node may have reached the floating address while another one had it. Its own address proves nothing to it.
    const witnesses = target.address === undefined ? observers : [...reports];
    const knows = ({ known }: ProbeReport): boolean => known?.includes(endpointOf(target)) === true;
    // An observer that has reached the target before may be about to reach it again.
    const isAwaited = results.some(
      ({ report, result }) => result === undefined && knows(report) && report.observations?.[node] !== undefined,
    );
    return {
      target,
      failures: isAwaited ? [] : failures,
      isOpen: results.some(({ result }) => isReached(result)),
      isPaused: results.some(({ result }) => result === 'paused'),
      isKnown: witnesses.some(([, report]) => knows(report)),
      hasResult: !isAwaited && results.some(({ result }) => result !== undefined),
    };
  });
  const failed = rows.filter(({ isOpen, failures }) => !isOpen && failures.length > 0);
  const lossOf = ({ target, failures }: (typeof rows)[number]): Loss => ({
    target,
    observers: failures.map(({ observer }) => observer),
    failure: failures[0]?.result ?? 'timeout',
  });
  return {
    reached: rows.filter(({ isOpen }) => isOpen).map(({ target }) => target),
    losses: failed.filter(({ isKnown }) => isKnown).map(lossOf),
    misses: failed.filter(({ isKnown }) => !isKnown).map(lossOf),
    isPaused: rows.some(({ isPaused }) => isPaused),
    isComplete: rows.every(({ hasResult, isOpen }) => hasResult || isOpen),
  };
}

const failureTexts: Readonly<Record<Loss['failure'], string>> = {
  refused: 'connection refused',
  timeout: 'connection timed out',
  unreachable: 'no route to host',
  rejected: 'HTTP request failed, although the local health check passes',
};

/** `10.0.0.100:80 from n2, n3: connection refused`. */
export const describeLosses = (losses: readonly Loss[]): string =>
  [...Map.groupBy(losses, ({ observers, failure }) => `from ${observers.join(', ')}: ${failureTexts[failure]}`)]
    .map(([text, own]) => `${own.map(({ target }) => endpointOf(target)).join(', ')} ${text}`)
    .join('; ');
