/** A temporary directory that stands for the disk and the state directory of each node in turn. */
import { mkdtempDisposable, realpath } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NewFiles } from '@systole/procedures/task';
import { runFile } from '../../src/system/run-file.ts';
import { createFiles } from '../../src/versions/create-files.ts';

export async function machine() {
  const directory = await mkdtempDisposable(join(await realpath(tmpdir()), 'versions-'));
  const [state, root] = [join(directory.path, 'state'), join(directory.path, 'etc/app')];
  const sh = async (script: string): Promise<string> =>
    (await runFile('sh', ['-ec', script], { cwd: directory.path })).stdout.trim();
  const publish = (current?: string, more: Partial<NewFiles> = {}) =>
    createFiles(state, {
      paths: [root],
      read: [root],
      current,
      origin: {},
      keepsData: false,
      ...more,
    });
  const installation = (version: string, from?: string) => ({
    service: 'app',
    version,
    from,
    isTrial: true,
    isMixed: false,
    keepsData: false,
  });
  await sh(
    'mkdir -p etc/app/keys outside; echo 1 >etc/app/conf; echo k >etc/app/keys/1; chmod 600 etc/app/keys/1; chmod 710 etc/app/keys etc; ln -s keys/1 etc/app/key',
  );
  return { state, root, sh, publish, installation, [Symbol.asyncDispose]: () => directory.remove() };
}
