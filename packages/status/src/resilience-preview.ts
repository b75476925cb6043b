/** Compares the cluster's resilience before and after a planned operation. */
import type { ResiliencePreview, ResiliencePreviewRequest, WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, resourceIdOf } from '@systole/cib';
import { noneStranded, type StrandedServices } from '@systole/diagnostics/decision/prediction';
import { promotionRisks } from '@systole/diagnostics/findings/postgresql';
import { soleCopiesLost } from '@systole/diagnostics/findings/replicas';
import { readCib } from './status-report.ts';
import { dataLeftBehind } from './resilience/local-data.ts';
import { listed, type LossFacts } from './resilience/loss-facts.ts';
import { analyzeLosses, type Predict } from './resilience/losses.ts';
import { type Missing, missingSoftware } from './resilience/missing-software.ts';
import { type Arrival, arrivalsBetween, failingMoves } from './resilience/moves.ts';
import { predictionInput } from './resilience/placement.ts';
import { enableFencing } from './resilience/quorum.ts';
import { risksOf } from './resilience/risks.ts';
import { unableToRestart } from './resilience/stopped-needs.ts';
import { loweredLosses } from './resilience/summary.ts';
import { standbyProblems } from './standby/published-problems.ts';

/** Up to this many nodes, all of their losses are compared. */
const fewNodes = 8;

/** The policy engine. Each call resolves to undefined once its time is up. */
export interface Planner {
  readonly settle: (cib: Cib) => Promise<Cib | undefined>;
  readonly predict: (cib: Cib, lostNode: string) => Promise<StrandedServices | undefined>;
}

export interface PreviewInput {
  readonly request: ResiliencePreviewRequest;
  readonly current: LossFacts;
  /** The facts right after the operation, before the cluster has reacted. */
  readonly planned: LossFacts;
  readonly isIdle: boolean;
}

/** The state after the operation is analyzed first. The current one matters only for the resources that it strands. */
export async function previewResilience(
  input: PreviewInput,
  planners: { readonly after: Planner; readonly before: Planner },
): Promise<ResiliencePreview> {
  const { request, current, planned, isIdle } = input;
  const { change, stoppedNode } = request;
  const unchecked = new Set<string>();
  const predictWith =
    (planner: Planner, isWanted: (node: string) => boolean): Predict =>
    async (cib, lost) => {
      const stranded = isWanted(lost) ? await planner.predict(cib, lost) : noneStranded;
      if (stranded === undefined) unchecked.add(lost);
      return stranded ?? noneStranded;
    };

  // Votes and links do not affect placement.
  const affectsPlacement = change !== undefined || stoppedNode !== undefined;
  const after = (affectsPlacement ? await settle(planned, planners.after) : undefined) ?? reread(planned, planned.cib);
  const moves = affectsPlacement ? await moveWarnings(input, after, planners.after) : [];
  const first = affectedNodes(current, after, JSON.stringify(change ?? ''));
  const nodes = after.report.nodes.toSorted((a, b) => Number(first.has(b.name)) - Number(first.has(a.name)));
  const lossesAfter = await analyzeLosses(
    { ...after, report: { ...after.report, nodes } },
    predictWith(planners.after, () => affectsPlacement),
  );

  const stranded = new Set(lossesAfter.flatMap(({ problems }) => problems.flatMap(({ resources = [] }) => resources)));
  const before = (isIdle || stranded.size === 0 ? undefined : await settle(current, planners.before)) ?? current;
  const hosts = hostsOf(before, stranded);
  const lossesBefore = await analyzeLosses(
    before,
    predictWith(planners.before, (node) => hosts.has(node)),
  );

  // Admission control already warns of a change that disables fencing.
  const known = [...risksOf(before).map(({ fix }) => fix), ...(change === undefined ? [] : [enableFencing(after)])];
  // A command that stops a node has a warning of its own.
  const soleCopies = change === undefined ? [] : soleCopiesLost(current.report.resources, after.report.resources);
  const weakPoints = [
    ...soleCopies.map(({ resource, text }) => ({
      text: `${namesIn(current.report).of(resource)} would have no up-to-date primary, because ${text}`,
      fix: 'wait until a replica is in sync',
      needsReplicaOf: resource,
    })),
    ...moves,
    ...dataLeftBehind(current, after),
    ...unableToRestart(current, after),
    ...risksOf(after).filter(({ fix }) => !known.includes(fix)),
  ];
  return {
    lowered: loweredLosses(lossesBefore, lossesAfter),
    ...(weakPoints.length === 0 ? {} : { weakPoints }),
    ...(unchecked.size === 0 ? {} : { unchecked: [...unchecked] }),
  };
}

/** The resources that run or are promoted on a node in `after`, but not yet now. */
export const arrivalsIn = (current: LossFacts, after: Cib): readonly Arrival[] =>
  arrivalsBetween(current, reread(current, after));

/** Leaves out the results of standby checks and the reports of database agents, which the caller adds after a fresh check. */
async function moveWarnings(
  { current, planned }: PreviewInput,
  after: LossFacts,
  planner: Planner,
): Promise<readonly WeakPoint[]> {
  const { cib, report } = current;
  const checked = new Set([...standbyProblems(cib, report.nodes), ...promotionRisks(cib)].map(({ text }) => text));
  const obstacles = missingSoftware(current).filter(({ failedCheck }) => !checked.has(failedCheck?.text ?? ''));
  if (obstacles.length === 0) return [];
  const attempted = await settle(planned, planner, []);
  if (attempted !== undefined) return failingMoves({ current, attempted, after }, obstacles);
  const nodes = listed([...new Set(obstacles.map(({ node }) => node))].toSorted());
  const text = `a service may move to a node where it cannot start (${nodes}); the moves could not be predicted in time`;
  return [{ text, fix: 'to see what cannot start there, run: systole resilience' }];
}

async function settle(
  facts: LossFacts,
  planner: Planner,
  missing: readonly Missing[] = missingSoftware(facts),
): Promise<LossFacts | undefined> {
  const cib = await planner.settle(predictionInput(facts, missing));
  return cib && reread(facts, { ...facts.cib, status: cib.status });
}

function reread(facts: LossFacts, cib: Cib): LossFacts {
  const { at, timeZone } = facts;
  const { nodes, resources, failures } = readCib(cib, {
    isQuorate: true,
    dc: undefined,
    at,
    timeZone,
  });
  const online = new Set(nodes.filter(({ state }) => state === 'online').map(({ name }) => name));
  const readiness = new Map([...facts.readiness].filter(([node]) => online.has(node)));
  return { ...facts, cib, readiness, report: { ...facts.report, nodes, resources, failures } };
}

/** The nodes that run these resources. One may be stranded by the loss of its own node, or displaced after the loss of another. */
function hostsOf({ report }: LossFacts, resources: ReadonlySet<string>): ReadonlySet<string> {
  const rows = report.resources.filter(({ rsc }) => resources.has(resourceIdOf(rsc)));
  const own = rows.flatMap(({ nodes }) => nodes);
  return new Set([
    ...own,
    ...(resources.size > 0 && report.nodes.length <= fewNodes ? report.nodes.map(({ name }) => name) : []),
  ]);
}

/** The nodes that run a resource that the change names or moves. They are checked first, in case time runs out. */
function affectedNodes(before: LossFacts, after: LossFacts, change: string): ReadonlySet<string> {
  const words = new Set(change.match(/[\w.-]+/g));
  const places = new Set(before.report.resources.map(({ rsc, nodes }) => `${rsc} ${nodes.join()}`));
  const rows = after.report.resources.filter(
    ({ rsc, within = rsc, nodes }) => words.has(rsc) || words.has(within) || !places.has(`${rsc} ${nodes.join()}`),
  );
  return new Set(rows.flatMap(({ nodes }) => nodes));
}
