/** Publishing, installing and undoing files on a real file system. One directory stands for each node's disk in turn. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packArchive, storeArchive, versionOf } from '../../src/versions/archives.ts';
import { findDrift } from '../../src/versions/drift.ts';
import { installFiles, rehearseFiles, undoFiles } from '../../src/versions/file-tasks.ts';
import { runRelease } from '../../src/versions/release-tasks.ts';
import { machine } from './machine.ts';

const listing = "find etc -printf '%p %y %m %l\\n' | sort; cat etc/app/conf";

test('a fresh machine gets the files with their modes, links and parents', async () => {
  await using own = await machine();
  const [{ version }, expected] = [await own.publish(), await own.sh(listing)];
  await own.sh('rm -r etc');
  await installFiles(own.state, own.installation(version));
  expect(await own.sh(listing)).toBe(expected);
  expect((await findDrift(own.state, version)).drift).toBeUndefined();
  await own.sh('touch etc/app/.certbot.lock; chmod 644 etc/app/keys/1');
  expect((await findDrift(own.state, version)).drift).toMatchObject({ paths: [`${own.root}/keys/1`], count: 1 });
});

test('the digest of a version changes only with its files', async () => {
  await using own = await machine();
  const { digest } = await own.publish();
  await own.sh('touch etc/app/conf etc');
  expect((await own.publish()).digest).toBe(digest);
  await own.sh('echo 2 >etc/app/conf');
  expect((await own.publish()).digest).not.toBe(digest);
});

test('a link is neither read nor written through', async () => {
  await using own = await machine();
  const { version } = await own.publish();
  await own.sh('echo mine >outside/1; echo other >outside/2; rm -r etc/app/keys; ln -s ../../outside etc/app/keys');
  const linked = await own.publish(version, { replacesEdits: true });
  expect(linked.changes.map(({ change }) => change)).toEqual(['changed', 'removed']);
  await installFiles(own.state, own.installation(version));
  expect(await own.sh('cat outside/* etc/app/key')).toBe('mine\nother\nk');
  await undoFiles(own.state, { service: 'app', version });
  expect(await own.sh('readlink etc/app/keys')).toBe('../../outside');
});

test('a link above a listed path is followed only if no other user can replace it', async () => {
  await using own = await machine();
  const { version } = await own.publish();
  await own.sh('mv etc moved; ln -s outside/../moved etc; rm moved/app/conf; chmod 755 .');
  await installFiles(own.state, own.installation(version));
  expect(await own.sh('cat moved/app/conf; rm moved/app/conf; chmod 775 .')).toBe('1');
  const refusal = 'etc is a symbolic link in a directory that other users can change';
  await expect(installFiles(own.state, own.installation(version))).rejects.toThrow(refusal);
  await expect(own.publish(version)).rejects.toThrow(refusal);
  expect(await own.sh('ls moved/app')).toBe('key\nkeys');
});

test('a copy is not written through a link that an earlier attempt has kept', async () => {
  await using own = await machine();
  const { version } = await own.publish();
  await own.sh('ln -s "$PWD/outside" etc/app/extra');
  await installFiles(own.state, own.installation(version));
  await own.sh('mkdir etc/app/extra; echo mine >etc/app/extra/file');
  const { saved } = await installFiles(own.state, own.installation(version));
  expect(await own.sh(`ls outside; cat ${saved?.directory}${own.root}/extra/file`)).toBe('mine');
});

test('services that install into one directory concurrently keep their own contents', async () => {
  await using own = await machine();
  const services = ['shop', 'worker', 'dump'];
  const installations = await Promise.all(
    services.map(async (service) => {
      await own.sh(`echo ${service} >etc/app/${service}`);
      const paths = [join(own.root, service)];
      const { version } = await own.publish(undefined, { paths, read: paths });
      return { ...own.installation(version), service, isTrial: false };
    }),
  );
  await own.sh('rm -r etc');
  await Promise.all(installations.map((one) => installFiles(own.state, one)));
  expect(await own.sh('cd etc/app; cat shop worker dump; ls -A | wc -l')).toBe([...services, 3].join('\n'));
});

test('a local edit refuses a publish of the same file, and is kept if a node must catch up', async () => {
  await using own = await machine();
  const first = await own.publish();
  await own.sh('echo 2 >etc/app/conf');
  const { version } = await own.publish(first.version);
  await own.sh('echo local >etc/app/conf; echo unrelated >etc/app/notes');
  await expect(rehearseFiles(own.state, own.installation(version, first.version))).rejects.toThrow(
    `local edits of ${own.root}/conf would`,
  );
  const { saved } = await installFiles(own.state, own.installation(version, first.version));
  expect(await own.sh(`cat etc/app/conf etc/app/notes ${saved?.directory}${own.root}/conf`)).toBe(
    '2\nunrelated\nlocal',
  );
});

test('the publishing node returns to the previous version, and keeps the rejected one', async () => {
  await using own = await machine();
  const [first, expected] = [await own.publish(), await own.sh(listing)];
  await own.sh('echo typo >etc/app/conf; echo k2 >etc/app/keys/2; ln -sf keys/2 etc/app/key');
  const { version } = await own.publish(first.version);
  expect((await installFiles(own.state, own.installation(version, first.version))).changed).toHaveLength(3);
  const { saved } = (await undoFiles(own.state, { service: 'app', version })) ?? {};
  expect(await own.sh(listing)).toBe(expected);
  expect(await own.sh(`cd ${saved?.directory}${own.root}; cat conf key`)).toBe('typo\nk2');
});

test('data, missing paths and the files of a node are refused', async () => {
  await using own = await machine();
  const create = (path: string) => own.publish(undefined, { paths: [path], read: [path] });
  await expect(create(`${own.root}/none`)).rejects.toThrow('does not exist');
  await expect(create(join(own.state, 'versions'))).rejects.toThrow('specific to each node');
  await expect(create(join(own.state, '..'))).rejects.toThrow('specific to each node');
  await own.sh('truncate -s 17M etc/app/large');
  await expect(create(own.root)).rejects.toThrow('--data');
});

test('the output of a command that fails stays in its log, and one that leaves a process behind ends', async () => {
  await using own = await machine();
  const bytes = packArchive({
    release: { run: 'echo "no $SYSTOLE_SERVICE"; exit 3', undo: 'true', test: 'sleep 5 &' },
  });
  await storeArchive(own.state, bytes);
  const subject = { service: 'app', version: versionOf(bytes), healthCheck: '', files: [] };
  await expect(runRelease(own.state, { ...subject, step: 'run' })).resolves.toEqual({
    problem: `--run failed with exit status 3 (see ${own.state}/deploy-app-run.log)`,
  });
  expect(await own.sh('cat state/deploy-app-run.log')).toBe('no app');
  await expect(runRelease(own.state, { ...subject, step: 'test' })).resolves.toEqual({});
});

test('a command that is killed has no result', async () => {
  await using own = await machine();
  const bytes = packArchive({ release: { run: ':', undo: ':', once: "sh -c 'kill -9 $$'" } });
  await storeArchive(own.state, bytes);
  const subject = { service: 'app', version: versionOf(bytes), healthCheck: '', files: [] };
  await expect(runRelease(own.state, { ...subject, step: 'once' })).rejects.toThrow('--once failed');
});

test('each service that the test applies to is tested, and any other one beside an instance that has passed', async () => {
  await using own = await machine();
  const [services, tested] = [
    ['worker', 'web', 'api'],
    ['web', 'api'],
  ];
  const bytes = packArchive({ release: { run: ':', undo: ':', test: 'echo $SYSTOLE_SERVICE', services, tested } });
  await storeArchive(own.state, bytes);
  const subject = { version: versionOf(bytes), healthCheck: '', files: [], step: 'test' } as const;
  for (const service of services) await runRelease(own.state, { ...subject, service });
  expect(await own.sh('cat state/deploy-*-test.log')).toBe('api\nweb');
  await runRelease(own.state, { ...subject, service: 'worker', passed: ['web'] });
  expect(await own.sh('cat state/deploy-worker-test.log')).toBe('worker');
});
