/** Weighs the members' reports about one instance. One success outweighs any number of failures. */
import type { ProbeFailure, ProbeTarget } from './contract.ts';
import { endpointOf, isFailure, isReached, type ProbeReport, type ProbeRequest, resultOf } from './reports.ts';

/** By member, including this one. */
export type Reports = ReadonlyMap<string, ProbeReport>;

/** An endpoint that was reached before, and that no observer reaches now. */
export interface Loss {
  readonly target: ProbeTarget;
  readonly observers: readonly string[];
  readonly failure: Exclude<ProbeFailure, 'error'>;
}

export interface Evidence {
  readonly reached: readonly ProbeTarget[];
  readonly losses: readonly Loss[];
  /** Observers fail to connect to a target that nobody has ever reached. */
  readonly hasUnknownFailure: boolean;
  /** Every target has a result from some observer. */
  readonly isComplete: boolean;
}

export const ownTargets = (node: string, request: ProbeRequest | undefined): readonly ProbeTarget[] =>
  request?.ports.map((port) => ({ node, port })) ?? [];

const outside = (reports: Reports, node: string) => [...reports].filter(([observer]) => observer !== node);

/** An observer is at fault itself if it has lost another instance, which a third party still reaches. */
function isAtFault(reports: Reports, report: ProbeReport, judged: string): boolean {
  return outside(reports, judged).some(([node, { request }]) =>
    ownTargets(node, request).some(
      (target) =>
        isFailure(resultOf(report, target, request)) &&
        report.known?.includes(endpointOf(target)) === true &&
        outside(reports, node).some(([, other]) => resultOf(other, target, request) === 'reached'),
    ),
  );
}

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
      isKnown: witnesses.some(([, report]) => knows(report)),
      hasResult: !isAwaited && results.some(({ result }) => result !== undefined),
    };
  });
  const failed = rows.filter(({ isOpen, failures }) => !isOpen && failures.length > 0);
  return {
    reached: rows.filter(({ isOpen }) => isOpen).map(({ target }) => target),
    losses: failed
      .filter(({ isKnown }) => isKnown)
      .map(({ target, failures }) => ({
        target,
        observers: failures.map(({ observer }) => observer),
        failure: failures[0]?.result ?? 'timeout',
      })),
    hasUnknownFailure: failed.some(({ isKnown }) => !isKnown),
    isComplete: rows.every(({ hasResult, isOpen }) => hasResult || isOpen),
  };
}

const failureTexts: Readonly<Record<Loss['failure'], string>> = {
  refused: 'connection refused',
  timeout: 'connection timed out',
  unreachable: 'no route to host',
  rejected: 'the health check fails',
};

/** `10.0.0.100:80 from n2, n3: connection refused`. */
export const describeLosses = (losses: readonly Loss[]): string =>
  [...Map.groupBy(losses, ({ observers, failure }) => `from ${observers.join(', ')}: ${failureTexts[failure]}`)]
    .map(([text, own]) => `${own.map(({ target }) => endpointOf(target)).join(', ')} ${text}`)
    .join('; ');
