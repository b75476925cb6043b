import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { firstMountOn, separateMounts } from '../../src/system/separate-storage.ts';

test('every mount is separate storage, except those of the root, the program and memory', () => {
  const mountinfo = [
    '20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw',
    '21 20 8:2 / /usr rw - xfs /dev/sda2 rw',
    '22 20 8:1 /srv /bound rw - ext4 /dev/sda1 rw',
    '23 20 0:25 / /run rw - tmpfs tmpfs rw',
    '24 21 0:50 / /usr/lib/ocf/site\\040agents rw master:2 - nfs4 server:/agents rw',
    '25 20 147:0 / /data rw - ext4 /dev/drbd0 rw',
  ].join('\n');
  expect([...separateMounts(mountinfo, '/usr/lib/systole/node')]).toEqual(['/usr/lib/ocf/site agents', '/data']);
});

test('a path is followed through symbolic links up to the first such mount', () => {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'systole-storage-')));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const nfs = join(directory, 'nfs');
  mkdirSync(join(directory, 'local'));
  symlinkSync('../nfs/agents', join(directory, 'local/relative'));
  symlinkSync(join(directory, 'local/relative'), join(directory, 'absolute'));
  symlinkSync('loop', join(directory, 'loop'));
  const found = ['nfs/a', 'local/relative/a', 'absolute/a', 'nfs2/a', 'local/a', 'loop/a'].map((path) =>
    firstMountOn(join(directory, path), new Set([nfs])),
  );
  expect(found).toEqual([nfs, nfs, nfs, undefined, undefined, undefined]);
});
