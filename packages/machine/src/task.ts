/** Runs one task for the daemon. The request is JSON on standard input, and the result is JSON on standard output. */
import process from 'node:process';
import { json } from 'node:stream/consumers';
import { Client } from '@systole/api/client';
import { isBackupTask, isDatabaseTask, isVersionTask, isVolumeTask, type Task } from '@systole/procedures/task';
import { removeSharedState } from './databases/shared-state.ts';
import { runDatabaseTask } from './databases/tasks.ts';
import { runTask } from './postgresql/tasks.ts';
import { socketTransport } from './system/socket-transport.ts';
import { runVersionTask } from './versions/tasks.ts';
import { runVolumeTask } from './volume/tasks.ts';

const { task, socket, state, agents } = (await json(process.stdin)) as {
  task: Task;
  socket: string;
  state: string;
  agents: string;
};

function run(): unknown {
  if (isVersionTask(task)) return runVersionTask(task, state);
  if (isVolumeTask(task)) return runVolumeTask(task, agents);
  // What an earlier database of this name has left must not replace the settings that this setup has checked.
  if (task.name === 'postgresql-stop') removeSharedState(task.input.resource);
  const host = { client: new Client(socketTransport(socket)), state };
  if (isBackupTask(task)) return import('./backups/tasks.ts').then(({ runBackupTask }) => runBackupTask(task, host));
  return isDatabaseTask(task) ? runDatabaseTask(task, host) : runTask(task, host);
}

try {
  const result = await run();
  process.stdout.write(JSON.stringify(result ?? null));
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
