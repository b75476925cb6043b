/** Queries a member's version and uptime, and how it differs from the others in kernel, release, agents and settings. */
import type { Gathered, NodeFacts } from '@systole/api';
import { defined } from '@systole/kernel';
import type { Backend } from './backend.ts';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';

/** Returns no differences if the members cannot be queried. */
export async function memberDifferences(
  backend: Backend,
  name: string,
): Promise<Pick<NodeFacts, 'unlike' | 'version' | 'bootedAt'>> {
  const answer = await unpackAnswers(await backend.request({ type: 'gather', question: { what: 'likeness' } }));
  if (!answer.ok) return { unlike: [] };
  const { parts } = answer.value as Gathered;
  const { likeness: own, uptimeMs } = parts.find(({ node }) => node === name) ?? {};
  if (own === undefined) return { unlike: [] };
  const others = parts.flatMap(({ node, likeness }) => (node === name || likeness === undefined ? [] : [likeness]));
  const names = [...new Set([own, ...others].flatMap((facts) => Object.keys(facts)))].toSorted();
  const unlike = names.flatMap((fact) => {
    const here = own[fact] ?? 'not set';
    const there = [...new Set(others.map((facts) => facts[fact] ?? 'not set'))].filter((value) => value !== here);
    return there.length === 0 ? [] : [{ name: fact, here, others: there.join(', ') }];
  });
  const bootedAt = uptimeMs === undefined ? undefined : backend.wall() - uptimeMs;
  return { unlike, ...defined({ version: own['systole'], bootedAt }) };
}
