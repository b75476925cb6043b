/** Work on one machine's own files and services, outside the cluster's control. `cli/src/task.ts` implements the tasks. */

export type TaskName = 'postgresql-read-login';

export interface Task {
  readonly name: TaskName;
  readonly values: Readonly<Record<string, string>>;
}
