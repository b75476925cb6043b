/** Lists how a node differs from the other members in kernel, release, agents and settings. */
import type { Gathered, NodeFacts } from '@systole/api';
import type { Backend } from './backend.ts';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';

/** Returns an empty list if the members cannot be queried. */
export async function memberDifferences(backend: Backend, name: string): Promise<NodeFacts['unlike']> {
  const answer = await unpackAnswers(await backend.request({ type: 'gather', question: { what: 'likeness' } }));
  if (!answer.ok) return [];
  const { parts } = answer.value as Gathered;
  const own = parts.find(({ node }) => node === name)?.likeness;
  if (own === undefined) return [];
  const others = parts.flatMap(({ node, likeness }) => (node === name || likeness === undefined ? [] : [likeness]));
  const names = [...new Set([own, ...others].flatMap((facts) => Object.keys(facts)))].toSorted();
  return names.flatMap((fact) => {
    const here = own[fact] ?? 'not set';
    const there = [...new Set(others.map((facts) => facts[fact] ?? 'not set'))].filter((value) => value !== here);
    return there.length === 0 ? [] : [{ name: fact, here, others: there.join(', ') }];
  });
}
