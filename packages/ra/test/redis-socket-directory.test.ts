import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const source = join(import.meta.dirname, '../agents/redis/server.sh');

test.each([
  ['/run/redis', 0],
  ['/var/run/redis', 0],
  ['/run/redis-cache', 0],
  ['', 1],
  ['/run/other', 1],
  ['/run/other/redis', 1],
  ['/run/redis-cache/../other', 1],
])('is_runtime_directory "%s" exits with %i', (directory, status) => {
  const script = '. "$1"; is_runtime_directory "$2"';
  expect(spawnSync('sh', ['-c', script, 'sh', source, directory]).status).toBe(status);
});
