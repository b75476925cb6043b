/** Refuses a restart that cannot succeed, whichever program asks for it. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { Gathered } from '@systole/api';
import {
  allPrimitives,
  applyChange,
  type Configuration,
  pendingOperations,
  resourcesWithin,
  restartId,
} from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import { unpackAnswers } from '../../host/answers/unpack-answers.ts';
import type { Backend } from './backend.ts';

/** The pairs with a server that is being restarted. */
function restartingPairs(configuration: Configuration): readonly string[] {
  const ids = new Set(
    pendingOperations(configuration).flatMap(({ kind, resources }) => (kind === 'restart' ? resources : [])),
  );
  const resources = configuration.resources.flatMap(resourcesWithin).filter(({ id }) => ids.has(id));
  const primitives = new Set(allPrimitives(resources).map(({ id }) => id));
  return postgresqlPairs(configuration).flatMap(({ id }) => (primitives.has(id) ? id : []));
}

/** Checks that PostgreSQL would start again. A node that does not answer is no reason to refuse, because the restart may be the repair. */
export async function refusalOfRestart(backend: Backend, request: NodeRequest): Promise<Answer | undefined> {
  if (request.type !== 'change' || request.override !== undefined) return undefined;
  const { cib } = backend.node;
  if (!JSON.stringify(request.change.edits).includes(restartId(''))) return undefined;
  const after = applyChange(cib, request.change);
  const earlier = restartingPairs(cib.configuration);
  for (const resource of after.ok ? restartingPairs(after.value.configuration) : []) {
    if (earlier.includes(resource)) continue;
    const answer = await unpackAnswers(
      await backend.request({ type: 'gather', question: { what: 'restartCheck', resource } }),
    );
    const problems = (answer.ok ? (answer.value as Gathered).parts : []).flatMap(({ node, problem }) =>
      problem === undefined ? [] : `\n  ${node}: ${problem}`,
    );
    if (problems.length === 0) continue;
    const message = `${resource} would not start again, so nothing was stopped:${problems.toSorted().join('')}\nFix PostgreSQL's configuration. To restart anyway, run: systole --force resource restart ${resource}`;
    return { ok: false, code: 'refused', message };
  }
  return undefined;
}
