import { chmod, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SharedMemoryDirectory } from '../../src/processes/shared-memory-directory.ts';
import { PreviousRun } from '../../src/processes/previous-run.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'memory-'));
});
afterEach(() => rm(directory, { recursive: true }));

const open = (): SharedMemoryDirectory => {
  const memory = SharedMemoryDirectory.open('/etc/systole/systole.yaml', directory);
  if (memory === undefined) throw new Error('it is not used');
  return memory;
};
const saved = { resource: 'web', agent: { class: 'ocf', type: 'x' }, records: [], recurring: [], callId: 3 };

describe('the shared memory copy of resource records', () => {
  test.each(['gone', 'damaged'])('replaces a record that is %s', async (what) => {
    const memory = open();
    memory.rememberBoot();
    const run = join(directory, 'run');
    new PreviousRun(run, memory.path).saveResource('web', saved);
    if (what === 'gone') await rm(run, { recursive: true });
    else await writeFile(join(run, 'resources', 'web.json'), '{ half');

    const next = open();
    expect(next.isOfThisBoot).toBe(true);
    const { resources, problems } = new PreviousRun(run, next.path).read();
    expect(resources).toEqual([saved]);
    expect(problems.at(-1)).toContain('using its copy');
    expect(new PreviousRun(run).read().resources).toEqual([saved]);
  });

  test('is invalid after a reboot, and is removed with the last record', async () => {
    const before = open();
    new PreviousRun(join(directory, 'run'), before.path).saveResource('web', saved);
    await writeFile(join(before.path, 'boot-id'), 'another');
    const after = open();
    expect(after.isOfThisBoot).toBe(false);
    expect(await readdir(after.path)).toEqual([]);

    after.rememberBoot();
    after.close();
    expect(await readdir(directory)).toEqual(['run']);
  });

  test('may disappear while the daemon runs', async () => {
    const memory = open();
    await rm(memory.path, { recursive: true });
    memory.close();
    expect(await readdir(directory)).toEqual([]);
  });

  test('is not written to a directory that another user may have created', async () => {
    const { path } = open();
    await chmod(path, 0o755);
    expect(SharedMemoryDirectory.open('/etc/systole/systole.yaml', directory)).toBeUndefined();
    await rm(path, { recursive: true });
    await symlink(tmpdir(), path);
    expect(SharedMemoryDirectory.open('/etc/systole/systole.yaml', directory)).toBeUndefined();
  });
});
