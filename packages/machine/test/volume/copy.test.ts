/** The copy of a service's directory, its verification, and its mount point. */
import {
  chmodSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { callC } from '@systole/linux/native/library';
import { expect, onTestFinished, test } from 'vitest';
import { differenceOf } from '../../src/volume/compare.ts';
import { putBack, updateDropIns } from '../../src/volume/directories.ts';
import { copyTree } from '../../src/volume/transfer.ts';

function temporaryDirectory(): string {
  const root = mkdtempSync(join(tmpdir(), 'volume-copy-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  return root;
}

test('a copy keeps hard links and holes, and any later difference is found', () => {
  const root = temporaryDirectory();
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

test('a copy keeps extended attributes, and a difference in them is found', async ({ skip }) => {
  const set = await callC((c) => c.func('int setxattr(const char *, const char *, const char *, size_t, int)'));
  const root = temporaryDirectory();
  const [from, to] = [join(root, 'data'), join(root, 'copy')];
  mkdirSync(from);
  skip(set(from, 'user.note', 'a', 1, 0) !== 0, 'extended attributes are unavailable');
  copyTree(from, to);
  expect(differenceOf(from, to)).toBeUndefined();
  set(to, 'user.note', 'b', 1, 0);
  expect(differenceOf(from, to)).toMatch(/extended attribute of/);
  set(to, 'user.note', 'a', 1, 0);
  set(to, 'user.other', '', 0, 0);
  expect(differenceOf(from, to)).toMatch(/extended attribute of/);
});

test('the original replaces an empty directory that a boot has created', () => {
  const path = join(temporaryDirectory(), 'data');
  mkdirSync(path);
  mkdirSync(`${path}.original/pages`, { recursive: true });
  putBack({ name: 'volume-copy-test', directories: [path], suffix: '.original', units: [] });
  expect(readdirSync(path)).toEqual(['pages']);
});

test("the mount assertions follow a service's units, and leave those of other volumes", () => {
  const root = temporaryDirectory();
  const update = (name: string, ...units: string[]) => updateDropIns({ name, units, directories: ['/data'] }, root);
  update('db', 'db.service');
  update('wiki', 'old.service');
  update('wiki', 'new.service');
  expect(readdirSync(root).toSorted()).toEqual(['db.service.d', 'new.service.d']);
  expect([update('wiki'), update('wiki')]).toEqual([true, false]);
  expect(readdirSync(root)).toEqual(['db.service.d']);
});
