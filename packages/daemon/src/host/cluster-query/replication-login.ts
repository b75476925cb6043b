/** Reads this node's credentials and configuration files for a database. */
import type { ReplicationLogin } from '@systole/api';
import type { Configuration } from '@systole/cib';
import type { TaskRunner } from '@systole/machine/task-runner';
import { databaseServers } from '@systole/services/preparation';

/** @throws Error if the resource is no database, or its files cannot be read. */
export async function readReplicationLogin(
  tasks: Pick<TaskRunner, 'query'>,
  configuration: Configuration,
  id: string,
): Promise<ReplicationLogin> {
  const input = databaseServers(configuration).find(({ resource }) => resource === id);
  if (input === undefined) throw new Error(`${id} is not the server of a database`);
  return await tasks.query({ name: 'database-read-login', input });
}
