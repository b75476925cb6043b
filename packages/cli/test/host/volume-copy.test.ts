/** The copy of a service's directory, and its verification. */
import {
  chmodSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { differenceOf } from '../../src/host/volume/compare.ts';
import { copyTree } from '../../src/host/volume/transfer.ts';

test('a copy keeps hard links and holes, and any later difference is found', () => {
  const root = mkdtempSync(join(tmpdir(), 'volume-copy-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [from, to] = [join(root, 'my data'), join(root, 'copy')];
  mkdirSync(from);
  writeFileSync(join(from, 'a'), 'text');
  truncateSync(join(from, 'a'), 1 << 20);
  linkSync(join(from, 'a'), join(from, 'b'));
  copyTree(from, to);
  expect(differenceOf(from, to)).toBeUndefined();
  expect(statSync(join(to, 'b'))).toMatchObject({ nlink: 2, blocks: statSync(join(from, 'b')).blocks });

  const { mtime } = statSync(join(from, 'a'));
  writeFileSync(join(to, 'a'), 'next', { flag: 'r+' });
  utimesSync(join(to, 'a'), mtime, mtime);
  expect(differenceOf(from, to)).toMatch(/the content of .*my data/);
  chmodSync(join(to, 'a'), 0o400);
  expect(differenceOf(from, to)).toMatch(/the mode of/);
  writeFileSync(join(to, 'c'), '');
  expect(differenceOf(from, to)).toMatch(/the list of files of/);
});
