/** Asks all members about one program or address of a service. */
import type { GatheredPart, ServiceSurveyRequest } from '@systole/api';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import { ask, type Planning } from './planner.ts';

export interface Replies {
  readonly nodes: readonly NodeSurvey[];
  /** The members without a survey, and why. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

/** A busy node can miss the deadline of a single query. */
const missedQueriesMax = 3;

/** A survey reports the networks only together with a program. */
export const anyProgram = { command: 'true' };

/** Repeats the request until every member has finished its inspection. The daemons limit the time of each command in it. */
function* gather(request: ServiceSurveyRequest) {
  const finished = new Map<string, GatheredPart>();
  for (let missed = 0; ;) {
    const { parts, missing } = yield* ask('surveyService', request);
    for (const part of parts) if (part.service?.isInspecting !== true) finished.set(part.node, part);
    const silent = missing.filter((node) => !finished.has(node));
    missed = silent.length === 0 ? 0 : missed + 1;
    if (parts.every(({ node }) => finished.has(node)) && (missed === 0 || missed >= missedQueriesMax))
      return { parts: [...finished.values()], missing: silent };
  }
}

export function* survey(request: ServiceSurveyRequest): Planning<Replies> {
  const { parts, missing } = yield* gather(request);
  const sorted = parts.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  const silent = 'it did not respond';
  return {
    nodes: sorted.flatMap(({ node, service }) => (service === undefined ? [] : { node, ...service })),
    missing: [
      ...missing.map((node) => ({ node, reason: silent })),
      ...sorted.flatMap(({ node, service, problem: reason = silent }) =>
        service === undefined ? { node, reason } : [],
      ),
    ],
  };
}
