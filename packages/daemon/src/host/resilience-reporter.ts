/**
 * Lets the DC send an alert when the cluster stops surviving the loss of any one node or a standby check fails, and another
 * when that is over. The alert is triggered by a private attribute, like that of a failed state disk.
 */
import { nodeFacts, factUpdate, stated, type FactRequest } from '@systole/cib';
import type { ClusterNode } from '@systole/node';
import type { ResilienceMonitor } from '@systole/status/resilience-monitor';
import { isAlreadyDegraded } from '@systole/status/resilience/summary';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

/** A weak point is reported when two checks in a row find it, so a rolling restart sends no alert. */
const checkIntervalMs = 15_000;
/** How many failed standby checks an alert lists. */
const problemsMax = 3;

interface ResilienceReporterParts {
  readonly node: ClusterNode;
  readonly resilience: Pick<ResilienceMonitor, 'current'>;
  readonly publish: (update: FactRequest) => Promise<unknown>;
}

/** Runs a reporter on the DC of a cluster that has alerts. */
export const alertCheck = (node: ClusterNode, reporter: { check(): Promise<void> }): PeriodicCheck => ({
  intervalMs: checkIntervalMs,
  isNeeded: () => node.controller.state.dc === node.self && node.cib.configuration.alerts.length > 0,
  run: () => void reporter.check(),
});

export class ResilienceReporter {
  readonly #parts: ResilienceReporterParts;
  #previous: string | undefined;

  constructor(parts: ResilienceReporterParts) {
    this.#parts = parts;
  }

  async check(): Promise<void> {
    const { node, resilience, publish } = this.#parts;
    // A rolling reboot lowers resilience on purpose, and sends an alert of its own if it fails.
    const { procedure } = node.cib.status;
    if (procedure?.kind === 'reboot' && procedure.failure === undefined) return;
    const result = await resilience.current('background');
    const { state, summary, fix, standbyProblems = [] } = result;
    // A service that is already down has an alert of its own.
    if (state === 'unknown' || isAlreadyDegraded(result)) return;
    const weakPoints = [
      ...(state === 'resilient' ? [] : [{ text: summary, fix }]),
      ...standbyProblems.filter((problem) => state === 'resilient' || problem.fix !== fix).slice(0, problemsMax),
    ];
    const value =
      weakPoints.length === 0 ? undefined : weakPoints.map((one) => `${one.text}. Fix: ${one.fix ?? ''}`).join('. ');
    const isConfirmed = value === this.#previous;
    this.#previous = value;
    const update = factUpdate(node.cib, node.self, stated(nodeFacts.resilience, value));
    if (isConfirmed && update !== undefined) await publish(update);
  }
}
