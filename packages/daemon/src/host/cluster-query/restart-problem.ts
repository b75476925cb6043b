/** Checks whether this node's server of a PostgreSQL pair would start again. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { Configuration } from '@systole/cib';
import { printable } from '@systole/kernel';
import type { TaskRunner } from '@systole/machine/task-runner';

/** Undefined if it would, or if no server of the resource is running here. */
export async function restartProblem(
  tasks: Pick<TaskRunner, 'query'>,
  configuration: Configuration,
  resource: string,
  self: string,
): Promise<string | undefined> {
  const pair = postgresqlPairs(configuration).find(({ id, nodes }) => id === resource && nodes.includes(self));
  if (pair === undefined) return undefined;
  const errors = await tasks
    .query<readonly string[]>({
      name: 'postgresql-check-restart',
      input: { parameters: Object.fromEntries(pair.parameters) },
    })
    .catch((error: unknown) => [(error as Error).message]);
  return errors.length === 0 ? undefined : printable(errors.join('; '));
}
