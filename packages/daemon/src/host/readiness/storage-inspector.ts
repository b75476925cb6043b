/** Inspects this node's disks and directories for a replicated volume. That may outlast the query, which is then repeated. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceSurvey, StorageSurvey, StorageSurveyRequest } from '@systole/api';
import type { TaskRunner } from '../tasks/task-runner.ts';

/** A quick inspection is finished in the same reply. */
const replyWithinMs = 1500;
/** How long a result is kept, while the command waits for other nodes. */
const keptMs = 120_000;

export class StorageInspector {
  readonly #jobs = new Map<string, Promise<StorageSurvey>>();

  /** Has no `storage` while the inspection is in progress. @throws Error if it has failed. */
  async reply(tasks: Pick<TaskRunner, 'query'>, input: StorageSurveyRequest): Promise<Pick<ServiceSurvey, 'storage'>> {
    const key = JSON.stringify(input);
    let job = this.#jobs.get(key);
    if (job === undefined) {
      job = tasks.query<StorageSurvey>({ name: 'volume-survey', input });
      this.#jobs.set(key, job);
      setTimeout(() => this.#jobs.delete(key), keptMs).unref();
    }
    return await Promise.race([job.then((storage) => ({ storage })), sleep(replyWithinMs, {}, { ref: false })]);
  }
}
