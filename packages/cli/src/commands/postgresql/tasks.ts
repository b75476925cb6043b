/** What the daemon does to this machine's PostgreSQL server. The values are the parameters of its resource. */
import type { ReplicationLogin } from '@systole/api';
import { defined } from '@systole/kernel';
import type { TaskName } from '@systole/procedures/task';
import { serverOf } from './local-server.ts';
import { storedPassword } from './replication-user.ts';

type Values = ReadonlyMap<string, string>;

export const postgresqlTasks: Readonly<Record<TaskName, (values: Values) => unknown>> = {
  'postgresql-read-login': (values): ReplicationLogin => ({
    ...defined({ password: storedPassword(serverOf(values), values.get('repuser') ?? 'postgres') }),
    rules: [],
  }),
};
