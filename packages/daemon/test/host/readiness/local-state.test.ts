import { closeSync, mkdirSync, mkdtempSync, openSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { localStateDirectories, mayBeState } from '../../../src/host/readiness/local-state.ts';
import { tmpdir } from 'node:os';

/** Everything in a temporary directory would be excluded, so the real rule has a test of its own. */
const isData = (path: string): boolean => !/\.log$|\/cache\/|^\/run/u.test(path);

test.for([
  ['/var/lib/redis', true],
  ['/srv/wiki/wiki.sqlite', true],
  ['/var/spool/postfix', true],
  ['/usr/local/shop/shop.db', true],
  ['/', false],
  ['/etc/redis', false],
  ['/var/log/redis', false],
  ['/var/run/redis', false],
  ['/srv/wiki/logs/access', false],
  ['/home/shop/.cache/index', false],
  ['/srv/wiki/wiki.pid', false],
  ['/srv/wiki/upload (deleted)', false],
] as const)('%s may be state: %s', ([path, isState]) => {
  expect(mayBeState(path)).toBe(isState);
});

function tree(...files: readonly string[]): string {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'systole-state-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), '');
  }
  return root;
}

test('a declared directory always counts, and a likely one only with a file that is no log or cache', async () => {
  const root = tree('data/sub/db', 'quiet/app.log', 'quiet/cache/page');
  symlinkSync('data', `${root}/link`);
  const found = await localStateDirectories(
    {
      declared: [`${root}/new`, '/run/shop'],
      likely: ['link', 'data/sub', 'quiet', 'missing'].map((name) => `${root}/${name}`),
      pids: [],
    },
    isData,
  );
  expect(found).toEqual([`${root}/data`, `${root}/new`]);
});

test('a file that is open for writing counts, but not one that is only read, nor a log', async () => {
  const root = tree('db/wiki.sqlite', 'static/page', 'other/wiki.log');
  const files = [
    openSync(`${root}/db/wiki.sqlite`, 'r+'),
    openSync(`${root}/static/page`, 'r'),
    openSync(`${root}/other/wiki.log`, 'a'),
  ];
  const found = await localStateDirectories({ declared: [], likely: [], pids: [process.pid] }, isData);
  for (const file of files) closeSync(file);
  expect(found.filter((path) => path.startsWith(root))).toEqual([`${root}/db`]);
});
