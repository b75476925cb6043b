/**
 * Runs the resilience analysis on demand and caches its result. It runs only while the cluster is idle or retrying, so it never
 * competes with a failover. The policy engine runs elsewhere, with one bounded query per node.
 */
import type {
  FencingMeans,
  Loss,
  Resilience,
  ResiliencePreview,
  ResiliencePreviewRequest,
  StatusReport,
} from '@systole/api';
import { allPrimitives, applyChange, type Cib, clusterRecoveryClass, reachabilityIn, withQuorum } from '@systole/cib';
import { noneStranded, type Predicted, type Prediction } from '@systole/diagnostics/decision/prediction';
import { promotionRisks } from '@systole/diagnostics/findings/postgresql';
import { isSteady } from '@systole/diagnostics/findings/running';
import { defined, epoch, SystoleError } from '@systole/kernel';
import { inject } from '@systole/pe';
import { watchdogDevice } from '@systole/stonith';
import { withoutEmptyProbes } from './empty-probes.ts';
import { memberFacts } from './finding-facts.ts';
import { arrivalsIn, type Planner, previewResilience } from './resilience-preview.ts';
import { assumptionOf } from './resilience/assumptions.ts';
import { withCurrentOutages } from './resilience/current-outages.ts';
import { type FenceCheck, pendingFenceChecks } from './resilience/fence-checks.ts';
import { FencingCoverage } from './resilience/fencing-coverage.ts';
import { fencingEvidence } from './resilience/fencing-proofs.ts';
import { withLocalData } from './resilience/local-data.ts';
import type { LossFacts } from './resilience/loss-facts.ts';
import { analyzeLosses, type Predict } from './resilience/losses.ts';
import { releaseAssumptions } from './resilience/release-links.ts';
import { missingEvidence } from './resilience/missing-evidence.ts';
import { missingSoftware } from './resilience/missing-software.ts';
import type { Arrival } from './resilience/moves.ts';
import { withQuorumSettings } from './resilience/planned-settings.ts';
import { readinessIn } from './resilience/readiness.ts';
import { localFilesIn, withLocalFiles } from './resilience/local-files.ts';
import { risksOf, suggestionFor } from './resilience/risks.ts';
import { summarizeLosses, unknownResilience, withDoubts, withFastFailovers } from './resilience/summary.ts';
import { publishedProblems, standbyProblems } from './standby/published-problems.ts';
import type { StatusSources } from './status-sources.ts';

/** Resources times nodes. Up to this size, the analysis is usually fast enough to repeat after each change, and to wait for. */
const smallClusterMax = 300;
/** How long the status waits for the analysis of a small cluster, from when that began. */
const smallWaitMs = 2000;
/** How long the result for a large cluster stays valid while only node attributes and operation records change. */
const largeResultMs = 300_000;
/** How long to wait after a prediction has failed, so that polling clients cannot keep it busy. */
const retryMs = 60_000;
/** How long a command waits for the placement of a large cluster to be previewed. A small one needs its limit only on an overloaded node. */
const previewMs = { small: 10_000, large: 3000 };
/** The part of that time that is reserved for checking whether a weak point is new. */
const comparisonMs = 600;
/** How long a request waits for fence devices that are being checked, from when that was first noticed. */
const fenceCheckWaitMs = { background: 3000, wait: 40_000 };
const fenceCheckPollMs = 100;

export interface ResilienceParts {
  readonly sources: Pick<StatusSources, 'node' | 'predict' | 'now' | 'wall' | 'timeZone' | 'isQuorum'>;
  readonly report: () => Promise<StatusReport>;
}

interface Analysis {
  readonly key: string;
  readonly cib: Cib;
  readonly result: Promise<Resilience>;
  readonly startedAt: number;
  validUntil: number;
  isDone: boolean;
}

const isSmall = ({ cib, report }: LossFacts): boolean =>
  report.nodes.length * Math.max(report.resources.length, allPrimitives(cib.configuration.resources).length) <=
  smallClusterMax;

const summarize = (losses: readonly Loss[], facts: LossFacts): Resilience =>
  summarizeLosses(withLocalFiles(withLocalData(losses, facts), facts), risksOf(facts));

function standbyResults(cib: Cib, { nodes }: StatusReport): Pick<Resilience, 'standbyProblems' | 'recentDifferences'> {
  const problems = standbyProblems(cib, nodes);
  const recent = publishedProblems(cib).filter(({ toleratedUntil }) => toleratedUntil !== undefined);
  return {
    ...(problems.length === 0 ? {} : { standbyProblems: problems }),
    ...(recent.length === 0 ? {} : { recentDifferences: recent }),
  };
}

/** A lag changes at every monitor, and affects no prediction. */
const withoutLag = (key: string, value: unknown): unknown =>
  key === 'lagSeconds' || key === 'lagBytes' ? undefined : value;

export class ResilienceMonitor {
  readonly #parts: ResilienceParts;
  #analysis: Analysis | undefined;
  /** When each pending check of a fence device was first noticed, by check id. */
  #pendingSince = new Map<string, number>();
  /** The background analysis waits for this, because an operator is waiting for the preview. */
  #previews: Promise<unknown> = Promise.resolve();

  constructor(parts: ResilienceParts) {
    this.#parts = parts;
  }

  /** `background`: do not wait for the placement of a large cluster, and only briefly for that of a small one. */
  async current(mode: 'wait' | 'background'): Promise<Resilience> {
    const { report, pending } = await this.#awaitFenceChecks(fenceCheckWaitMs[mode]);
    const { cib } = this.#parts.sources.node;
    const checked = standbyResults(cib, report);
    const { standbyProblems: problems = [], recentDifferences: recent = [] } = checked;
    const facts = this.#factsOf(cib, report);
    const fencing = fencingEvidence(facts, this.#parts.sources.node.fencingAssessment.proofs);
    const analysis = withCurrentOutages(await this.#analyze(report, mode), report, this.#parts.sources.wall());
    // The status omits this during a deployment, but an explicitly requested analysis includes it.
    const differences = [...problems, ...(mode === 'wait' ? recent : [])].filter(({ kind }) => kind === 'files');
    const compared = withDoubts(analysis, [...differences, ...missingEvidence(facts), ...promotionRisks(cib)]);
    const result = withFastFailovers(compared, report.services);
    const unchecked = pending && `fence device ${pending.device.id} is still being queried about ${pending.target}`;
    return {
      ...(result.state === 'resilient' && unchecked !== undefined
        ? { ...unknownResilience(unchecked), losses: result.losses }
        : result),
      ...(fencing === undefined ? {} : { fencing }),
      ...checked,
      ...defined({
        assumption:
          result.state === 'resilient' && unchecked === undefined
            ? assumptionOf(report, releaseAssumptions(facts.readiness))
            : undefined,
        suggestion: suggestionFor(cib),
      }),
    };
  }

  /** Only the results of the standby checks, which need neither the policy engine nor the fence devices. */
  async withoutAnalysis(): Promise<Resilience> {
    const report = await this.#parts.report();
    return {
      ...unknownResilience('no analysis was requested'),
      ...standbyResults(this.#parts.sources.node.cib, report),
    };
  }

  /** Returns the current report, and a check that has not finished within the limit, if any. */
  async #awaitFenceChecks(limitMs: number): Promise<{ report: StatusReport; pending: FenceCheck | undefined }> {
    const { node, now } = this.#parts.sources;
    const begin = now();
    for (;;) {
      const report = await this.#parts.report();
      const isChecking = report.quorate && isSteady(report) && !report.nodes.some(({ unclean }) => unclean === true);
      const all = isChecking ? pendingFenceChecks(this.#factsOf(node.cib, report)) : [];
      this.#pendingSince = new Map(all.map(({ id }) => [id, this.#pendingSince.get(id) ?? now()]));
      if (all.length === 0 || now() >= Math.min(begin, ...this.#pendingSince.values()) + limitMs)
        return { report, pending: all[0] };
      await new Promise((resolve) => {
        setTimeout(resolve, fenceCheckPollMs);
      });
    }
  }

  async #analyze(report: StatusReport, mode: 'wait' | 'background'): Promise<Resilience> {
    const { node, now } = this.#parts.sources;
    if (!report.quorate) return unknownResilience('the cluster has no quorum');
    if (!isSteady(report)) return unknownResilience('the cluster is busy');
    const unclean = report.nodes.find((row) => row.unclean === true);
    if (unclean !== undefined && clusterRecoveryClass(node.cib.configuration) !== 'stateless')
      return unknownResilience(`recovery is blocked until ${unclean.name} is fenced`);
    const facts = this.#factsOf(node.cib, report);
    const key = JSON.stringify(
      [
        node.cib.version.epoch,
        facts.report,
        facts.unusableDevices,
        facts.links,
        facts.votes,
        facts.membersByAge,
        [...facts.readiness],
        publishedProblems(node.cib),
        promotionRisks(node.cib),
        localFilesIn(facts),
        reachabilityIn(node.cib).filter(({ state }) => state === 'unreachable'),
      ],
      withoutLag,
    );
    const known = this.#analysis;
    const isFresh = known?.key === key && now() < known.validUntil && (!isSmall(facts) || known.cib === node.cib);
    const analysis = isFresh ? known : this.#start(key, facts);
    if (analysis.isDone || mode === 'wait') return await analysis.result;
    const waitMs = isSmall(facts) ? analysis.startedAt + smallWaitMs - now() : 0;
    const result = await withinMs(waitMs, () => analysis.result);
    if (result !== undefined) return result;
    // Quorum, fencing and local data need no policy engine, so their weak points are known immediately.
    const partial = summarize(await analyzeLosses(facts, () => Promise.resolve(noneStranded)), facts);
    return partial.state === 'degraded'
      ? { ...partial, losses: partial.losses.filter(({ isSurvived }) => !isSurvived) }
      : unknownResilience('the analysis is still running; see systole resilience');
  }

  /** How a node could be fenced, other than by the devices that this member may use. */
  async fencingOf(target: string): Promise<FencingMeans> {
    const { node } = this.#parts.sources;
    const facts = this.#factsOf(node.cib, await this.#parts.report());
    const coverage = new FencingCoverage(facts, missingSoftware(facts));
    const works = (id: string): boolean => coverage.defectOf(id, target) === undefined;
    return {
      hasWatchdog: works(watchdogDevice),
      otherDevices: coverage.devices
        .map(({ id }) => id)
        .filter((id) => !coverage.isAllowed(id, node.self) && works(id)),
      ...(coverage.canFence(target) ? {} : { problem: coverage.problemOf(target) }),
    };
  }

  /** Also works while resources are starting or moving, because commands often follow each other quickly. */
  async preview(request: ResiliencePreviewRequest): Promise<ResiliencePreview> {
    const report = await this.#parts.report();
    if (!report.quorate || report.nodes.some(({ unclean }) => unclean === true)) return { lowered: [] };
    const current = this.#factsOf(withoutEmptyProbes(this.#parts.sources.node.cib), report);
    const planned = this.#planned(current, request);
    const limitMs = isSmall(current) && isSmall(planned) ? previewMs.small : previewMs.large;
    const result = previewResilience(
      { request, current, planned, isIdle: report.transition.state === 'idle' },
      { after: this.#plannerWithin(limitMs - comparisonMs), before: this.#plannerWithin(limitMs) },
    );
    this.#previews = Promise.allSettled([this.#previews, result]).then(() => undefined);
    return await result;
  }

  /** Where an operation would start or promote resources. Undefined if that cannot be computed in time. */
  async arrivals(request: ResiliencePreviewRequest): Promise<readonly Arrival[] | undefined> {
    const current = this.#factsOf(this.#parts.sources.node.cib, await this.#parts.report());
    const planner = this.#plannerWithin(isSmall(current) ? previewMs.small : previewMs.large);
    const after = await planner.settle(this.#planned(current, request).cib);
    return after && arrivalsIn(current, after);
  }

  #plannerWithin(limitMs: number): Planner {
    const { now } = this.#parts.sources;
    const deadline = now() + limitMs;
    return {
      settle: (cib) => withinMs(deadline - now(), () => this.#ask({ type: 'settle' }, cib)),
      predict: (cib, lost) => withinMs(deadline - now(), () => this.#ask({ type: 'nodeLoss', node: lost }, cib)),
    };
  }

  /** The facts right after the operation, before the cluster has reacted. */
  #planned(facts: LossFacts, { change, stoppedNode, quorum, removedLink }: ResiliencePreviewRequest): LossFacts {
    const { node, now, wall } = this.#parts.sources;
    const changed = change === undefined ? { ok: true as const, value: facts.cib } : applyChange(facts.cib, change);
    if (!changed.ok) throw new SystoleError('conflict', 'the change does not apply to the current configuration');
    const stopped = inject(changed.value, { nodesDown: stoppedNode === undefined ? [] : [stoppedNode] }, wall());
    if (!stopped.ok) throw new SystoleError('notFound', stopped.error.join('; '));
    const planned = { ...facts, cib: stopped.value, links: facts.links.filter((link) => link !== removedLink) };
    if (quorum === undefined) return planned;
    const { memory } = node.messagingStatus(now());
    return withQuorumSettings(planned, quorum, {
      settings: node.quorumSettings,
      memory,
      nameOf: (id) => node.nodeName(id),
    });
  }

  #start(key: string, facts: LossFacts): Analysis {
    const { node, now } = this.#parts.sources;
    let isOutdated = false;
    const predict: Predict = async (cib, lost) => {
      await this.#previews;
      isOutdated = this.#analysis !== analysis || !(node.controller.state.isSettled || node.isOnlyRecovering);
      if (isOutdated) throw new SystoleError('unavailable', 'the cluster changed during the analysis');
      return await this.#ask({ type: 'nodeLoss', node: lost }, cib);
    };
    const result = analyzeLosses({ ...facts, cib: withoutEmptyProbes(facts.cib) }, predict)
      .then((losses) => summarize(losses, facts))
      .catch((error: unknown) => {
        analysis.validUntil = now() + retryMs;
        if (isOutdated && this.#analysis === analysis) this.#analysis = undefined;
        return unknownResilience(error instanceof Error ? error.message : String(error));
      })
      .finally(() => (analysis.isDone = true));
    const analysis: Analysis = {
      key,
      cib: node.cib,
      startedAt: now(),
      validUntil: isSmall(facts) ? Infinity : now() + largeResultMs,
      result,
      isDone: false,
    };
    this.#analysis = analysis;
    return analysis;
  }

  async #ask<Query extends Prediction>(query: Query, cib: Cib): Promise<Predicted<Query>> {
    const { predict, wall, timeZone } = this.#parts.sources;
    const outcome = await predict(query, cib, { now: wall(), timeZone });
    if (outcome.ok) return outcome.value;
    const tooSlow =
      'the analysis exceeded its time or memory limit; to check one node, run: systole simulate --live --node-fail NODE';
    throw new SystoleError(outcome.code, outcome.code === 'timedOut' ? tooSlow : outcome.message);
  }

  #factsOf(cib: Cib, { nodes, resources, failures, quorum }: LossFacts['report']): LossFacts {
    const { node, now, wall, timeZone, isQuorum } = this.#parts.sources;
    const { downLinks } = memberFacts(node.messagingStatus(now()), (id) => node.nodeName(id));
    const published = readinessIn(cib);
    const readiness = nodes
      .filter(({ state }) => state === 'online')
      .map(({ name }) => [name, { ...published.get(name), ...(name === node.self ? { downLinks } : {}) }] as const);
    return {
      cib: withQuorum(cib, true),
      report: { nodes, resources, failures, quorum },
      unusableDevices: node.fencingAssessment.unusable,
      links: node.network.links.map(({ id }) => id),
      readiness: new Map(readiness),
      votes: node.quorumSettings.votes ?? {},
      membersByAge: node.controller.state.members.map(({ name }) => name),
      isQuorum,
      at: epoch(wall()),
      timeZone,
    };
  }
}

/** Resolves to undefined if the prediction is late or fails. */
async function withinMs<T>(limitMs: number, ask: () => Promise<T>): Promise<T | undefined> {
  if (limitMs <= 0) return undefined;
  const { promise: late, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => resolve(undefined), limitMs);
  try {
    return await Promise.race([ask(), late]);
  } catch (error) {
    if (error instanceof SystoleError) return undefined;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
