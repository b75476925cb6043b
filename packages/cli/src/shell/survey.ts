/** Asks all members about one program or address of a service. */
import type { GatheredPart, ServiceSurveyRequest } from '@systole/api';
import type { NodeSurvey } from '@systole/procedures/driven-requests';
import type { SurveyedNode } from '@systole/services/definition/preflight';
import type { Context } from './context.ts';

interface Replies {
  readonly nodes: readonly NodeSurvey[];
  /** The members without a survey, and why. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

/** A busy node can miss the deadline of a single query. */
const missedQueriesMax = 3;

/** Repeats the request until every member has finished its inspection. The daemons limit the time of each command in it. */
async function gather({ client }: Context, request: ServiceSurveyRequest) {
  const finished = new Map<string, GatheredPart>();
  for (let missed = 0; ;) {
    const { parts, missing } = await client.surveyService(request);
    for (const part of parts) if (part.service?.isInspecting !== true) finished.set(part.node, part);
    const silent = missing.filter((node) => !finished.has(node));
    missed = silent.length === 0 ? 0 : missed + 1;
    if (parts.every(({ node }) => finished.has(node)) && (missed === 0 || missed >= missedQueriesMax))
      return { parts: [...finished.values()], missing: silent };
  }
}

export async function survey(context: Context, request: ServiceSurveyRequest): Promise<Replies> {
  const { parts, missing } = await gather(context, request);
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

/** A survey reports the networks only together with a program. */
export const anyProgram = { command: 'true' };

/** The members that respond, with their networks and with any host that answers for the address. */
export async function surveyAddress(context: Context, name: string, address: string): Promise<readonly SurveyedNode[]> {
  const { nodes } = await survey(context, { name, ...anyProgram, address, isFull: true });
  return nodes.flatMap(({ installation, ...rest }) => (installation === undefined ? [] : { ...rest, installation }));
}
