/**
 * The timeouts that an agent's metadata recommends. Only the nodes can read that, so they add it to their operation records,
 * where the policy engine finds it.
 */
import type { AgentName } from './resources.ts';
import type { OperationRecord, Status } from './status.ts';

export const recommendedTimeoutsName = 'systole-timeouts';

/** Milliseconds by operation. */
export type RecommendedTimeouts = ReadonlyMap<string, number>;

export const formatRecommendedTimeouts = (timeouts: RecommendedTimeouts): string | undefined =>
  timeouts.size === 0 ? undefined : Array.from(timeouts, ([name, ms]) => `${name}=${ms}`).join(' ');

export const recommendsTimeouts = ({ other }: OperationRecord): boolean =>
  other?.[recommendedTimeoutsName] !== undefined;

const keyOf = (agent: Partial<AgentName>): string => [agent.class, agent.provider, agent.type].join(':');

/** Looks up what the records say about an agent. If the nodes have different versions of it, the longest timeout counts. */
export function recommendedTimeouts({ nodes }: Status): (agent: AgentName) => RecommendedTimeouts | undefined {
  const agents = new Map<string, Map<string, number>>();
  for (const { history } of nodes)
    for (const { agent, operations } of history) {
      const text = operations.find(recommendsTimeouts)?.other?.[recommendedTimeoutsName];
      if (text === undefined) continue;
      const timeouts = agents.getOrInsertComputed(keyOf(agent), () => new Map());
      for (const [, name = '', ms] of text.matchAll(/([^ =]+)=(\d+)/gu))
        timeouts.set(name, Math.max(Number(ms), timeouts.get(name) ?? 0));
    }
  return (agent) => (agents.size === 0 ? undefined : agents.get(keyOf(agent)));
}

export const hasRecommendedTimeouts = ({ nodes }: Status, agent: AgentName): boolean =>
  nodes.some(({ history }) =>
    history.some((one) => one.operations.some(recommendsTimeouts) && keyOf(one.agent) === keyOf(agent)),
  );
