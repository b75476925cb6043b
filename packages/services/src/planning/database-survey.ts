/** Asks members about their database servers. */
import type { ServiceSurveyRequest } from '@systole/api';
import type { Planning } from './planner.ts';
import { survey } from './survey.ts';

export interface Reply<Answer> {
  readonly node: string;
  readonly answer?: Answer;
  /** Why there is no answer. */
  readonly problem?: string;
}

/** Returns one reply for each node of the question. The daemons limit the time of an inspection. */
export function* askServers<Answer>(
  field: 'database' | 'postgresql',
  request: ServiceSurveyRequest,
): Planning<readonly Reply<Answer>[]> {
  const nodes = request[field]?.nodes ?? [];
  for (;;) {
    const replies = yield* survey(request);
    const asked = replies.nodes.filter(({ node }) => nodes.includes(node));
    if (asked.some((one) => one[field] === undefined)) continue;
    return nodes.map((node) => {
      const answer = asked.find((one) => one.node === node)?.[field] as Answer | undefined;
      const problem = replies.missing.find((one) => one.node === node)?.reason ?? 'it is offline';
      return answer === undefined ? { node, problem } : { node, answer };
    });
  }
}
