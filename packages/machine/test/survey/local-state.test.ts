import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseMounts } from '@systole/linux/system/separate-storage';
import { bootMounts } from '@systole/linux/system/boot-mounts';
import { expect, onTestFinished, test } from 'vitest';
import { dataMounts, localState, mayBeState, pathOnHost, stateDirectories } from '../../src/survey/local-state.ts';

/** Everything in a temporary directory would be excluded, so the real rule has a test of its own. */
const isData = (path: string): boolean => !/\.log$|\/cache\/|^\/run/u.test(path);

test.for([
  ['/var/lib/redis', true],
  ['/srv/wiki/wiki.sqlite', true],
  ['/var/spool/postfix', true],
  ['/usr/local/shop/shop.db', true],
  ['/var/lib/apache2/dav/file', true],
  ['/var/lib/apache2/module/enabled_by_maint/dir', false],
  ['/', false],
  ['/etc/redis', false],
  ['/var/log/redis', false],
  ['/var/run/redis', false],
  ['/srv/wiki/logs/access', false],
  ['/home/shop/.cache/index', false],
  ['/srv/wiki/wiki.pid', false],
  ['/var/spool/postfix/pid/unix.cleanup', false],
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
  const { stateDirectories: found } = await localState(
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
  const { stateDirectories: found } = await localState({ declared: [], likely: [], pids: [process.pid] }, isData);
  for (const file of files) closeSync(file);
  expect(found.filter((path) => path.startsWith(root))).toEqual([`${root}/db`]);
});

test('data needs its innermost mount, unless that belongs to the operating system', () => {
  const mounts = ['/', '/var', '/srv', '/srv/nfs'].map((point) => ({ root: '/', point, device: '8:1', type: 'ext4' }));
  const local = ['/opt/a', '/var/lib/a', '/srv/a', '/srv/b'].map((path) => ({ path, storage: 'local' as const }));
  const all = [...local, { path: '/srv/nfs/a', storage: 'shared' as const }].map((one) => ({ ...one, isInUse: true }));
  expect(dataMounts(all, mounts)).toEqual([
    { point: '/srv', isShared: false },
    { point: '/srv/nfs', isShared: true },
  ]);
});

test("in a home directory, only the user's databases and changed files count", async () => {
  const root = tree('uploads/2027/photo', 'app/shop.db', '.bash_history', '.ssh/known_hosts', 'lib/__pycache__/a.pyc');
  const find = async (since: number, uid = statSync(root).uid): Promise<readonly string[]> => {
    const clues = { declared: [], likely: [], homes: [{ path: root, uid }], pids: [] };
    const found = await stateDirectories(clues, { counts: isData, mounts: [], managed: [], since });
    return found.map(({ path }) => path.slice(root.length));
  };
  expect(await find(0)).toEqual(['/app', '/uploads']);
  expect(await find(Infinity)).toEqual(['/app']);
  expect(await find(0, statSync(root).uid + 1)).toEqual([]);
});

test('a directory is classified by its mount, and is in use if a file has changed since the start', async () => {
  const root = tree('old/db', 'nfs/db', 'drbd/db', 'san/db', 'app/main.py', 'app/instance/wiki.sqlite');
  const mount = (name: string, device: string, type: string) => ({ root: '/', point: `${root}/${name}`, device, type });
  const mounts = [mount('nfs', '0:50', 'nfs4'), mount('drbd', '147:0', 'ext4'), mount('san', '8:16', 'xfs')];
  const likely = ['old', 'nfs', 'drbd', 'san'].map((name) => `${root}/${name}`);
  const find = async (since: number): Promise<readonly string[]> => {
    const search = { counts: isData, mounts, managed: [`${root}/san`], since };
    const found = await stateDirectories({ declared: [], likely, searched: [`${root}/app`], pids: [] }, search);
    return found.map(({ path, storage, isInUse }) => `${path.slice(root.length)} ${storage}${isInUse ? ' used' : ''}`);
  };
  const remote = ['/drbd replicated', '/nfs shared'];
  expect(await find(Infinity)).toEqual(['/app/instance local', ...remote, '/old local', '/san shared']);
  expect(await find(0)).toEqual(['/app/instance local used', ...remote, '/old local used', '/san shared']);
});

test.for([
  ['/data/appendonlydir/log', '/srv/store/appendonlydir/log'],
  ['/uploads/a b/photo', '/opt/my shop/uploads/a b/photo'],
  ['/scratch/file', undefined],
] as const)("a container's %s is the host's %s", ([path, expected]) => {
  const mounts = parseMounts('1 0 8:1 / / rw - ext4\n2 1 8:16 / /srv/store rw - xfs');
  const own = parseMounts(
    [
      '7 6 8:16 / /data rw - xfs',
      String.raw`8 6 8:1 /opt/my\040shop/uploads /uploads rw - ext4`,
      '9 6 0:70 / /scratch rw - tmpfs',
    ].join('\n'),
  );
  expect(pathOnHost(path, own, { counts: isData, mounts, managed: ['/srv/store'], since: 0 })).toBe(expected);
});

test('only the entries of fstab that the machine mounts by itself count', () => {
  const fstab = String.raw`# /dev/a /comment ext4 defaults
  /dev/b /srv/my\040data/ ext4 nofail 0 2
/dev/c none swap sw
/dev/d /manual ext4 noauto
files:/e /lazy nfs noauto,x-systemd.automount
`;
  expect([...bootMounts(fstab)]).toEqual(['/srv/my data', '/lazy']);
});
