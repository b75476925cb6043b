/** Runs one task for the daemon. The request is JSON on standard input, and the result is JSON on standard output. */
import process from 'node:process';
import { json } from 'node:stream/consumers';
import type { Task } from '@systole/procedures/task';
import { postgresqlTasks } from './commands/postgresql/tasks.ts';

const { task } = (await json(process.stdin)) as { readonly task: Task };
try {
  const result = await postgresqlTasks[task.name](new Map(Object.entries(task.values)));
  process.stdout.write(JSON.stringify(result ?? null));
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
