/** Prints why a test is being retried. Vitest does not report the first failure if the retry passes. */
import { appendFileSync } from 'node:fs';
import { beforeEach } from 'vitest';

beforeEach(({ task }) => {
  // `.ci/run` does not offer such a run to the gate.
  const retries = process.env['TEST_RETRIES_FILE'];
  if (retries !== undefined && task.result?.errors?.length) appendFileSync(retries, `${task.fullName}\n`);
  for (const { stack, message, diff, cause } of task.result?.errors ?? [])
    console.error(['Retrying after this failure:', stack ?? message, diff, cause?.stack].filter(Boolean).join('\n'));
});
