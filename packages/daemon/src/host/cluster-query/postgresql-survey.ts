/** Adds the facts about this node's PostgreSQL server to a survey that asks for them. */
import type { ServiceSurvey, ServiceSurveyRequest } from '@systole/api';
import { defined } from '@systole/kernel';
import type { TaskRunner } from '@systole/machine/task-runner';
import type { ClusterNode } from '@systole/node';

/** A stopped server may need crash recovery before it answers. */
const timeoutMs = 600_000;

export interface DatabaseSource {
  readonly databases: {
    readonly reply: (question: string, work: () => Promise<object>) => Promise<object | undefined>;
  };
}

interface Parts {
  readonly node: Pick<ClusterNode, 'self' | 'cib'>;
  readonly tasks: Pick<TaskRunner, 'query'>;
  readonly surveyor: DatabaseSource;
}

/** Has no `postgresql` while the inspection is in progress. @throws Error if it has failed. */
export async function surveyPostgresql(
  { node, tasks, surveyor }: Parts,
  { postgresql: input }: ServiceSurveyRequest,
): Promise<Pick<ServiceSurvey, 'postgresql'>> {
  if (input?.nodes.includes(node.self) !== true) return {};
  const inspect = async (): Promise<object> => {
    // The inspection could start a server that the procedure has just stopped.
    const { procedure } = node.cib.status;
    const mayStart = input.question !== 'member' && input.question !== 'encryption';
    if (
      mayStart &&
      procedure &&
      /^(?:postgresql-|service-database$)/u.test(procedure.kind) &&
      procedure.failure === undefined
    )
      throw new Error(`"${procedure.command}" is in progress`);
    return await tasks.query<object>({ name: 'postgresql-survey', input }, timeoutMs);
  };
  return defined({ postgresql: await surveyor.databases.reply(input.id, inspect) });
}
