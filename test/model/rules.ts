/** The production rules for each kind of cluster. */
import { quorumOptions, quorumPolicy, type QuorumSettings } from '@systole/quorum';
import { rankingAfter } from '../../packages/crm/src/replication/ranking.ts';
import { generationOfView, memoryAmong, standingOf } from '../../packages/messaging/src/context/generation.ts';
import { knownAtStart } from '../../packages/node/src/storage/known-at-start.ts';
import type { Rules } from './cluster.ts';

const quorums = {
  majority: {},
  'two-node mode': { twoNode: true },
  'a device': { device: { kind: 'arbiter' } },
} satisfies Record<string, Omit<QuorumSettings, 'voters'>>;

export function rulesFor(nodes: number, quorum: keyof typeof quorums): Rules {
  const voters = Array.from({ length: nodes }, (_, index) => ({ node: index + 1, votes: 1 }));
  const checked = quorumOptions({ voters, ...quorums[quorum] });
  if (!checked.ok) throw new Error(checked.error.join('; '));
  const policy = quorumPolicy(checked.value);
  return { policy, rankingAfter, standingOf, generationOfView, memoryAmong, knownAtStart };
}
