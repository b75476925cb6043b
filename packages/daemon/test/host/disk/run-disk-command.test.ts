import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { diskFolder, newDiskFile } from '../../../../../test/support/disk-folder.ts';
import { runOnDisks } from '../../../src/host/disk/run-disk-command.ts';

const program = new URL('../../../src/host/disk/disk-command-process.ts', import.meta.url);
const directory = diskFolder('disk-commands');
afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
});

test(
  'disks are accessed concurrently, so a slow or invalid one does not delay the others',
  { timeout: 60_000 },
  async () => {
    const disks = [newDiskFile(directory, 'good'), newDiskFile(directory, 'slow'), join(directory, 'missing')];
    const [good = '', slow = ''] = disks;
    const made = await runOnDisks(program, disks, (disk) => ({
      type: 'create',
      // Allocating a slot on the slow disk waits for a minute to detect a competing allocation.
      times: { watchdogS: 5, allocateS: disk === slow ? 60 : 0, loopS: 1, msgwaitS: 10 },
      uuid: '77'.repeat(16),
    }));
    expect(made.map(({ found }) => found !== undefined)).toEqual([true, true, false]);
    const taken = await runOnDisks(program, disks, { type: 'allocate', node: 'n1' });
    expect(taken).toMatchObject([
      { disk: good, found: { taken: { node: 'n1', slot: 0 } } },
      { disk: slow, problem: 'did not answer within 3000 ms' },
      { problem: expect.stringContaining('cannot be opened') as string },
    ]);
    const posted = await runOnDisks(program, [good], {
      type: 'post',
      node: 'n1',
      letter: { message: 'off', from: 'n2' },
    });
    expect(posted[0]?.found?.taken?.slot).toBe(0);
    const read = await runOnDisks(program, [good], { type: 'read', slot: 0 });
    expect(read[0]?.found?.letter).toEqual({ message: 'off', from: 'n2' });
  },
);
