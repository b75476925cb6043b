/** Prints why a test is being retried. Vitest does not report the first failure if the retry passes. */
import { beforeEach } from 'vitest';

beforeEach(({ task }) => {
  for (const { stack, message, diff, cause } of task.result?.errors ?? [])
    console.error(['Retrying after this failure:', stack ?? message, diff, cause?.stack].filter(Boolean).join('\n'));
});
