/** A version replaces only what the cluster or a package owns, never contains a program's data, and can be restored. */
import { open } from 'node:fs/promises';
import { keptVersionsMax } from '@systole/services/versions/file-tree';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../../test/support/needs.ts';
import { needArchive, packArchive, storeArchive, versionOf } from '../../src/versions/archives.ts';
import { createFiles, keptVersions } from '../../src/versions/create-files.ts';
import { findDrift } from '../../src/versions/drift.ts';
import { installFiles, rehearseFiles, undoFiles } from '../../src/versions/file-tasks.ts';
import { possiblyWritten } from '../../src/versions/program-data.ts';
import { runRelease } from '../../src/versions/release-tasks.ts';
import { machine } from './machine.ts';

test.for(['echo "the site" >etc/app/conf', 'echo "the site" >etc/app/extra', 'ln -s /nowhere etc/app/extra'])(
  'the first version needs --force on a node after: %s',
  async (edit) => {
    await using own = await machine();
    const [plain, forced] = [await own.publish(), await own.publish(undefined, { replacesExisting: true })];
    await rehearseFiles(own.state, own.installation(plain.version));
    await own.sh(edit);
    await expect(rehearseFiles(own.state, own.installation(plain.version))).rejects.toThrow(
      'would be replaced or deleted',
    );
    await rehearseFiles(own.state, own.installation(forced.version));
    const { saved } = await installFiles(own.state, { ...own.installation(plain.version), isTrial: false });
    expect(saved?.reason, 'a node that catches up reports what it has replaced').toBe('edited');
  },
);

test(
  "a package's own file is replaced without --force",
  skipIf(needs('dpkg-query', '/var/lib/dpkg/status').unmet),
  async () => {
    await using own = await machine();
    const { version } = await own.publish();
    await own.sh('cp /bin/true etc/app/conf; ln -s /bin/false etc/app/enabled');
    await expect(rehearseFiles(own.state, own.installation(version))).resolves.toBeUndefined();
  },
);

test('a file with an extended attribute is refused', skipIf(needs('python3').unmet), async () => {
  await using own = await machine();
  await own.sh(`python3 -c 'import os; os.setxattr("etc/app/conf", "user.owner", b"x")'`);
  await expect(own.publish()).rejects.toThrow('conf (user.owner)');
});

test('the file of an earlier version is no local edit', async () => {
  await using own = await machine();
  let { version: current } = await own.publish();
  const from = [];
  for (const content of [2, 3]) {
    await own.sh(`echo ${content} >etc/app/conf`);
    from.push(current);
    ({ version: current } = await own.publish(current));
  }
  await own.sh('echo 1 >etc/app/conf');
  await expect(rehearseFiles(own.state, own.installation(current, from.at(-1)))).resolves.toBeUndefined();
});

test('a link needs its target on every node, if the source has it', async () => {
  await using own = await machine();
  await own.sh('echo x >outside/target; ln -s ../../outside/target etc/app/link; ln -s /nowhere etc/app/dangling');
  const { version } = await own.publish();
  await rehearseFiles(own.state, own.installation(version));
  await own.sh('rm outside/target');
  await expect(rehearseFiles(own.state, own.installation(version))).rejects.toThrow('links do not exist');
});

test('a file that a program has open for writing is neither published, replaced nor reverted', async () => {
  await using own = await machine();
  const first = await own.publish();
  await own.sh('echo 2 >etc/app/conf; echo new >etc/app/added');
  const forced = await own.publish(first.version, { replacesEdits: true });
  const installation = own.installation(forced.version, first.version);
  await installFiles(own.state, installation);
  await using file = await open(`${own.root}/added`, 'a');
  await file.write('note\n');
  await expect(own.publish(forced.version, { replacesEdits: true })).rejects.toThrow('a program is writing to');
  await expect(rehearseFiles(own.state, installation)).rejects.toThrow("has a program's data");
  await undoFiles(own.state, installation);
  expect(await own.sh('cat etc/app/conf etc/app/added')).toBe('1\nnew\nnote');
});

test('a database is published only if the operator names it', async () => {
  await using own = await machine();
  const { version } = await own.publish();
  await own.sh('echo note >etc/app/notes.db; echo "SQLite format 3" >etc/app/store');
  await expect(own.publish(version, { replacesEdits: true })).rejects.toThrow(/notes.db, .*store may be a database/);
  expect((await own.publish(version, { read: [`${own.root}/notes.db`] })).changes).toHaveLength(1);
});

test('beside local data, only the named files are published, and a rollback leaves the others', async () => {
  await using own = await machine();
  const first = await own.publish();
  await own.sh('echo typo >etc/app/conf; echo note >etc/app/notes');
  await expect(own.publish(first.version, { keepsData: true })).rejects.toThrow('Name the files');
  const { version } = await own.publish(first.version, { keepsData: true, read: [`${own.root}/conf`] });
  await installFiles(own.state, own.installation(version, first.version));
  await undoFiles(own.state, { service: 'app', version });
  expect(await own.sh('cat etc/app/conf etc/app/notes')).toBe('1\nnote');
});

test('lost files are reported, are not published, and return only with --force', async () => {
  await using own = await machine();
  const first = await own.publish();
  await own.sh('echo 2 >etc/app/conf');
  const [plain, forced] = [await own.publish(first.version), await own.publish(first.version, { replacesEdits: true })];
  await own.sh('mv etc/app/conf etc/app/renamed');
  expect(await findDrift(own.state, first.version)).toMatchObject({ isIncomplete: true });
  expect(await findDrift(own.state, first.version)).not.toHaveProperty('loss');
  await own.sh('rm -r etc/app/*');
  expect((await findDrift(own.state, first.version)).loss).toContain('are missing');
  await expect(own.publish(first.version)).rejects.toThrow('would delete them on every node');
  await expect(installFiles(own.state, own.installation(plain.version, first.version))).rejects.toThrow('are missing');
  await installFiles(own.state, own.installation(forced.version, first.version));
  expect(await own.sh('cat etc/app/conf etc/app/key')).toBe('2\nk');
});

test('directories without their files count as lost', async () => {
  await using own = await machine();
  await own.sh('mkdir etc/app/a etc/app/b etc/app/c');
  const { version } = await own.publish();
  await own.sh('find etc/app ! -type d -delete');
  expect(await findDrift(own.state, version)).toHaveProperty('loss');
});

test('a version names the last ones before it, and any of them can be restored', async () => {
  await using own = await machine();
  const versions: string[] = [];
  for (let count = 0; count <= keptVersionsMax + 1; count += 1) {
    await own.sh(`echo ${count} >etc/app/conf`);
    versions.unshift((await own.publish(versions[0])).version);
  }
  const [current = '', , restores = ''] = versions;
  expect((await keptVersions(own.state, current)).map(({ version }) => version)).toEqual(versions.slice(0, -1));
  const { version } = await own.publish(current, { restores });
  await installFiles(own.state, own.installation(version, current));
  expect(await own.sh('cat etc/app/conf')).toBe(`${keptVersionsMax - 1}`);
});

test('what a deploy has changed is no drift, and is adopted without the edits beside it', async () => {
  await using own = await machine();
  const first = await own.publish();
  const run = `cd ${own.root}; echo 2 >conf; mkdir conf.d; echo a >conf.d/a; rm key`;
  const bytes = packArchive({ release: { run, undo: ':' } });
  await storeArchive(own.state, bytes);
  const command = { service: 'app', version: versionOf(bytes), step: 'run', healthCheck: '' } as const;
  await runRelease(own.state, { ...command, files: [first.version] });
  await own.sh('echo edited >etc/app/keys/1');
  const { drift, updated, isIncomplete } = await findDrift(own.state, first.version);
  expect([drift?.paths, updated?.count, isIncomplete]).toEqual([[`${own.root}/keys/1`], 3, undefined]);

  const adopts = updated?.digest ?? '';
  const { version } = await own.publish(first.version, { read: [], adopts });
  expect(await installFiles(own.state, own.installation(version, first.version))).toMatchObject({ isLoaded: true });
  expect(await findDrift(own.state, version)).toMatchObject({ drift: { paths: drift?.paths } });
  await undoFiles(own.state, { service: 'app', version });
  expect(await own.sh('cat etc/app/conf')).toBe('2');

  await own.sh('echo 3 >etc/app/conf');
  await expect(own.publish(first.version, { read: [], adopts })).rejects.toThrow('changed again');
});

test.for([
  ['/etc/nginx', true],
  ['/etc/letsencrypt', false],
  ['/srv/wiki', true],
] as const)('an unnamed change in %s may be data: %s', ([root, may]) => {
  const directory = { type: 'directory', mode: 0o755, user: 'root', group: 'root', content: '' } as const;
  const disk = { roots: [root], entries: { [root]: directory } };
  const changed = [`${root}/notes`];
  expect(possiblyWritten(disk, changed, [root])).toEqual(may ? changed : []);
  expect(possiblyWritten(disk, changed, changed)).toEqual([]);
});

test.for(['a new node', 'a node that has missed a forced publish', 'a forced publish'])(
  '%s replaces only the named files of a service with data',
  async (which) => {
    await using own = await machine();
    await own.sh(': >etc/app/notes');
    const first = await own.publish();
    await own.sh('echo 2 >etc/app/conf');
    const second = await own.publish(first.version, { replacesEdits: true });
    await own.sh('cd etc/app; echo 1 >conf; echo note >notes; mkdir empty uploads; echo a >uploads/a; rm keys/1');
    const installation = own.installation(second.version, which === 'a new node' ? undefined : first.version);
    await installFiles(own.state, { ...installation, isTrial: which === 'a forced publish', keepsData: true });
    expect(await own.sh('cd etc/app; cat conf notes uploads/a keys/1; ls empty')).toBe('2\nnote\na\nk');
  },
);

test('a rollback keeps the current certificates', async () => {
  await using own = await machine();
  const owner = { mode: 0o700, user: 'root', group: 'root' };
  const paths = ['/etc/letsencrypt', '/etc/nginx.conf'];
  const stored = async (text: string): Promise<string> => {
    const file = { type: 'file', content: btoa(text), ...owner } as const;
    const directory = { type: 'directory', content: '', ...owner } as const;
    const entries = { '/etc/letsencrypt': directory, [`/etc/letsencrypt/${text}`]: file, '/etc/nginx.conf': file };
    const bytes = packArchive({ files: { roots: paths, entries, parents: {}, replacesEdits: false } });
    await storeArchive(own.state, bytes);
    return versionOf(bytes);
  };
  const [restores, current] = [await stored('old'), await stored('new')];
  const request = { paths, read: paths, current, restores, origin: {}, keepsData: false };
  const { version, changes } = await createFiles(own.state, request);
  expect(changes).toEqual([{ path: '/etc/nginx.conf', change: 'changed' }]);
  expect((await needArchive(own.state, version, 'files')).entries).toHaveProperty(['/etc/letsencrypt/new']);
});

test('a failed publish restores the link to a key, and keeps the new key', async () => {
  await using own = await machine();
  const first = await own.publish();
  await own.sh(
    'cd etc/app; mkdir -p letsencrypt/archive; echo new >letsencrypt/archive/2; ln -sf letsencrypt/archive/2 key',
  );
  const { version } = await own.publish(first.version);
  await installFiles(own.state, own.installation(version, first.version));
  await undoFiles(own.state, { service: 'app', version });
  expect(await own.sh('cat etc/app/key etc/app/letsencrypt/archive/2')).toBe('k\nnew');
});
