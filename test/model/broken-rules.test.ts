/** Checks that the search notices when a rule is taken out. */
import type { QuorumPolicy } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { rankingAfter } from '../../packages/crm/src/replication/ranking.ts';
import { noGeneration } from '../../packages/messaging/src/context/generation.ts';
import { Cluster, type Rules } from './cluster.ts';
import { rulesFor } from './rules.ts';
import { search } from './search.ts';

/** Node 1 is restored. The old node 2 loses records, meets the old node 3 if it needs a CIB, and then meets node 1. */
function afterRestore(rules: Rules, lost: Parameters<Cluster['lose']>[1]): string | undefined {
  const cluster = new Cluster(rules, Cluster.formed(rules, [1, 2, 3]));
  cluster.restore([1]);
  for (const view of cluster.state.views.filter(({ members }) => members.length === 1)) cluster.change(view, [1]);
  cluster.overhear(2);
  cluster.form([2, 3]);
  cluster.lose(2, lost);
  if (lost.includes('savedCib')) cluster.form([2, 3]);
  cluster.form([1, 2]);
  return cluster.violation;
}

describe('the search finds the fault', { timeout: 1_800_000 }, () => {
  const pair = rulesFor(2, 'two-node mode');
  const rooms = rulesFor(4, 'a device');
  const deciding = (rules: Rules, decide: QuorumPolicy['decide']): Rules => ({
    ...rules,
    policy: { ...rules.policy, decide },
  });

  test('if holding quorum alone raises the term', () => {
    const broken: Rules = {
      ...pair,
      rankingAfter: (state, event) => rankingAfter({ ...state, soloVoters: [] }, event),
    };
    expect(search(broken, { nodes: 2, depth: 6, mishaps: 0 }).violation).toContain('an acknowledged change was lost');
  });

  test('if a restarted node stops waiting before it has the CIB', () => {
    const broken = deciding(pair, (input) => {
      const decision = pair.policy.decide(input);
      return { ...decision, memory: { ...decision.memory, waiting: input.memory.waiting && !decision.ok } };
    });
    expect(search(broken, { nodes: 2, depth: 6, mishaps: 1 }).violation).toContain('an acknowledged change was lost');
  });

  test('if a learner can veto the members that have quorum without it', () => {
    const broken = deciding(rooms, (input) => {
      const decision = rooms.policy.decide(input);
      const hasLearners = (decision.learners ?? []).length > 0;
      return hasLearners ? rooms.policy.decide({ ...input, deviceGranted: false }) : decision;
    });
    expect(search(broken, { nodes: 4, depth: 3, mishaps: 1 }).violation).toContain('a join cost quorum');
  });

  const trio = rulesFor(3, 'majority');
  test.for([
    ['a node yields to any later generation', { laterGeneration: 'successor' }, 'a cluster that is not in service'],
    ['old machines only ignore a restored cluster', { successor: 'laterGeneration' }, 'an old machine acts'],
  ] as const)('if %s', ([, changed, violation]) => {
    const replaced: Partial<Record<string, ReturnType<Rules['standingOf']>>> = changed;
    const standingOf: Rules['standingOf'] = (...input) =>
      replaced[trio.standingOf(...input)] ?? trio.standingOf(...input);
    expect(search({ ...trio, standingOf }, { nodes: 3, depth: 3, mishaps: 1 }).violation).toContain(violation);
  });

  test('if the CIB does not record its generation', () => {
    const knownAtStart: Rules['knownAtStart'] = ({ cib, ...found }) =>
      trio.knownAtStart({
        ...found,
        cib: cib.type === 'present' ? { ...cib, content: { ...cib.content, generation: noGeneration } } : cib,
      });
    expect(afterRestore({ ...trio, knownAtStart }, ['savedMemory'])).toBe('an acknowledged change was lost');
    expect(afterRestore(trio, ['savedMemory'])).toBeUndefined();
  });

  test('if only quorum makes a node join a generation', () => {
    const generationOfView: Rules['generationOfView'] = (members, reports, isQuorate) =>
      isQuorate ? trio.generationOfView(members, reports, isQuorate) : noGeneration;
    const disk = ['savedMemory', 'savedCib'] as const;
    expect(afterRestore({ ...trio, generationOfView }, disk)).toBe('an acknowledged change was lost');
    expect(afterRestore(trio, disk)).toBeUndefined();
  });

  test('if the device counts a learner', () => {
    const broken = deciding(rooms, (input) => ({ ...rooms.policy.decide(input), learners: [] }));
    expect(search(broken, { nodes: 4, depth: 4, mishaps: 1 }).violation).toContain('an acknowledged change was lost');
  });
});
