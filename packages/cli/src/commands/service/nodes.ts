/** Asks all members about a new service, and has them stop or restore the copies that ran before it. */
import type { ServiceAction, ServiceSurvey, ServiceSurveyRequest } from '@systole/api';
import type { Context } from '../../shell/context.ts';
import { until } from '../../shell/until.ts';
import { byText } from './preflight.ts';

interface Surveys {
  readonly nodes: readonly (ServiceSurvey & { readonly node: string })[];
  /** The members without a survey, and why. */
  readonly missing: readonly { readonly node: string; readonly reason: string }[];
}

export async function survey({ client }: Context, request: ServiceSurveyRequest): Promise<Surveys> {
  const { parts, missing } = await client.surveyService(request);
  const sorted = parts.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  const silent = 'it did not respond, or runs an earlier release';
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

/** Returns the problems, once all of these nodes have finished. */
export async function order(
  context: Context,
  target: ServiceSurveyRequest,
  action: ServiceAction,
  names: readonly string[],
  timeoutMs: number,
): Promise<readonly string[]> {
  if (names.length === 0) return [];
  let last = await survey(context, { ...target, orders: names.map((node) => ({ node, action })) });
  const isBusy = (): boolean => last.nodes.some((one) => names.includes(one.node) && one.isBusy);
  const wait = { what: `${names.join(', ')} to ${action} ${target.name}`, timeoutMs, terminal: context.terminal };
  if (isBusy()) await until(wait, async () => (last = await survey(context, target)) && !isBusy());
  return byText(
    names.map((node) => ({ node })),
    ({ node }) => {
      const found = last.nodes.find((one) => one.node === node);
      if (found === undefined) return ['it did not respond'];
      return found.isBusy ? [`timed out after ${Math.round(timeoutMs / 1000)} s`] : [found.actionProblem ?? []].flat();
    },
  );
}
