/**
 * Runs the resilience analysis on demand and caches its result. It runs only while the cluster is idle, so it never competes
 * with a failover. A small cluster is analyzed in this thread, one node per turn of the event loop. A large one is analyzed in
 * the low-priority query process, with one bounded question per node.
 */
import type { Resilience, ResiliencePreview, ResiliencePreviewRequest, StatusReport } from '@systole/api';
import { applyChange, type Cib, withQuorum } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { epoch, sh, SystoleError } from '@systole/kernel';
import { inject } from '@systole/pe';
import { readCib } from './status-report.ts';
import type { StatusSources } from './status-sources.ts';
import { memberFacts } from './finding-facts.ts';
import { analyzeLosses, type LossFacts, type Predict } from './resilience/losses.ts';
import { loweredLosses, summarizeLosses, unknownResilience } from './resilience/summary.ts';

const nextTurn = (): Promise<void> =>
  new Promise((resolve) => {
    setImmediate(resolve);
  });

/** Resources times nodes. Up to this size the policy engine needs a few tens of milliseconds for one loss. */
const smallClusterMax = 300;
/** How long the result for a large cluster stays valid while only node attributes and operation records change. */
const largeResultMs = 300_000;

export interface ResilienceParts {
  readonly sources: StatusSources;
  readonly report: () => Promise<StatusReport>;
}

interface Analysis {
  readonly key: string;
  readonly cib: Cib;
  readonly startedAt: number;
  readonly result: Promise<Resilience>;
  isDone: boolean;
}

const isSmall = ({ nodes, resources }: LossFacts['report']): boolean =>
  nodes.length * resources.length <= smallClusterMax;

const noPlacement: Predict = () => Promise.resolve({ resources: [], reasons: [], missingOn: [] });

export class ResilienceMonitor {
  readonly #parts: ResilienceParts;
  #analysis: Analysis | undefined;

  constructor(parts: ResilienceParts) {
    this.#parts = parts;
  }

  /** `background`: do not wait for the analysis of a large cluster. */
  async current(mode: 'wait' | 'background'): Promise<Resilience> {
    const { node, now } = this.#parts.sources;
    const report = await this.#parts.report();
    if (!report.quorate) return unknownResilience('the cluster has no quorum');
    if (report.transition.state !== 'idle') return unknownResilience('the cluster is busy');
    const facts = this.#factsOf(node.cib, report);
    const key = JSON.stringify([node.cib.version.epoch, facts.report, facts.links, facts.downLinks]);
    const known = this.#analysis;
    const isFresh =
      known?.key === key && (known.cib === node.cib || (!isSmall(report) && now() - known.startedAt < largeResultMs));
    const isRunning = unknownResilience('the analysis is still running; run "systole resilience" to wait for it');
    const analysis = isFresh ? known : this.#start(key, facts);
    return analysis.isDone || isSmall(report) || mode === 'wait' ? await analysis.result : isRunning;
  }

  /** In a large cluster only quorum and fencing are previewed, because placement would delay the command by many seconds. */
  async preview({ change, stoppedNode }: ResiliencePreviewRequest): Promise<ResiliencePreview> {
    const { node, wall, timeZone } = this.#parts.sources;
    const report = await this.#parts.report();
    if (!report.quorate || report.transition.state !== 'idle') return { lowered: [] };
    const present = { now: wall(), timeZone };
    const before = this.#factsOf(node.cib, report);
    const changed = change === undefined ? { ok: true as const, value: before.cib } : applyChange(before.cib, change);
    if (!changed.ok) throw new SystoleError('conflict', 'the change does not apply to the current configuration');
    const stopped = inject(changed.value, { nodesDown: stoppedNode === undefined ? [] : [stoppedNode] }, present.now);
    if (!stopped.ok) throw new SystoleError('notFound', stopped.error.join('; '));
    const cib = isSmall(report) ? settled(stopped.value, present) : stopped.value;
    const reading = readCib(cib, { isQuorate: true, dc: report.dc, at: present.now, timeZone });
    const after = this.#factsOf(cib, { ...reading, quorum: report.quorum });
    const predict = isSmall(report) && isSmall(after.report) ? this.#predictHere : noPlacement;
    return { lowered: loweredLosses(await analyzeLosses(before, predict), await analyzeLosses(after, predict)) };
  }

  #start(key: string, facts: LossFacts): Analysis {
    const { node, now } = this.#parts.sources;
    const predict: Predict = async (cib, lost) => {
      await nextTurn();
      if (this.#analysis !== analysis || !node.controller.state.isSettled)
        throw new SystoleError('unavailable', 'the cluster changed during the analysis');
      return await (isSmall(facts.report) ? this.#predictHere : this.#predictInBackground)(cib, lost);
    };
    const result = analyzeLosses(facts, predict)
      .then(summarizeLosses, (error: unknown) => {
        if (this.#analysis === analysis) this.#analysis = undefined;
        return unknownResilience(error instanceof Error ? error.message : String(error));
      })
      .finally(() => (analysis.isDone = true));
    const analysis: Analysis = { key, cib: node.cib, startedAt: now(), result, isDone: false };
    this.#analysis = analysis;
    return analysis;
  }

  readonly #predictHere: Predict = async (cib, lost) => {
    const { wall, timeZone } = this.#parts.sources;
    await nextTurn();
    return strandedServices(cib, lost, { now: wall(), timeZone });
  };

  readonly #predictInBackground: Predict = async (cib, lost) => {
    const { answers, wall, timeZone } = this.#parts.sources;
    const command = sh`systole simulate --live --node-fail ${lost}`;
    const outcome = await answers.ask({ type: 'nodeLoss', node: lost }, cib, { now: wall(), timeZone }, command);
    if (!outcome.ok) throw new SystoleError(outcome.code, outcome.message);
    return outcome.value;
  };

  #factsOf(cib: Cib, { nodes, resources, failures, quorum }: LossFacts['report']): LossFacts {
    const { node, now, wall, timeZone, isQuorum } = this.#parts.sources;
    const { downLinks } = memberFacts(node.messagingStatus(now()), (id) => node.nodeName(id));
    return {
      cib: withQuorum(cib, true),
      report: { nodes, resources, failures, quorum },
      links: node.network.links.map(({ id }) => id),
      downLinks: downLinks.map(({ link }) => link),
      isQuorum,
      at: epoch(wall()),
      timeZone,
    };
  }
}
