import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { sh } from '@systole/kernel';
import { expect, onTestFinished, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { runScript } from '../../../src/commands/node/reboot-update.ts';
import { withScratchDirectories } from '../../../src/commands/node/scratch-directories.ts';

test('an update on a node without a volume runs unchanged', () => {
  expect(withScratchDirectories('apt-get upgrade', [])).toBe('apt-get upgrade');
});

test(
  'an update can write to a mount point, and nothing else sees its files or its mount',
  skipIf(needs('root').unmet),
  async () => {
    const work = mkdtempSync(join(tmpdir(), 'systole-update-'));
    onTestFinished(() => rmSync(work, { recursive: true }));
    const directory = join(work, "wiki's data");
    mkdirSync(directory, { mode: 0 });
    const update = `${sh`touch ${directory}/flag && ls ${directory}`}; grep -c ${work} /proc/${process.pid}/mountinfo; exit 3`;
    let output = '';
    const { status } = await runScript(withScratchDirectories(update, [directory, '/absent']), (text) => {
      output += text;
    });
    expect({ status, output, left: readdirSync(directory) }).toEqual({ status: 3, output: 'flag\n0\n', left: [] });
  },
);
