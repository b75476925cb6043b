/** The names, actions and parameters of the bundled agents, which appear in users' configurations. */
import { execFile } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { parseDescription } from '@systole/ra';
import { test } from 'vitest';
import { filesBelow, root } from '../support/repository.ts';
import { expectKept, type Json } from './compare.ts';

const run = promisify(execFile);

const isProgram = (path: string): boolean => {
  try {
    accessSync(join(root, path), constants.X_OK);
    return !path.includes('checker/');
  } catch {
    return false;
  }
};

async function describe(path: string): Promise<Json> {
  const action = path.includes('fence_') ? ['-o', 'metadata'] : ['meta-data'];
  const { stdout } = await run(join(root, path), action, {
    env: { PATH: process.env['PATH'], OCF_ROOT: '/usr/lib/ocf' },
  });
  const read = parseDescription(stdout);
  if (!read.ok) throw new Error(read.error);
  const { parameters, actions } = read.value;
  return {
    parameters: Object.fromEntries(
      parameters.map(({ name, type, default: usual = 'none', options, isRequired }) => [
        isRequired ? name : `${name}?`,
        { type, default: usual, 'words?': Object.fromEntries(options.map((word) => [`${word}?`, true])) },
      ]),
    ),
    actions: Object.fromEntries(
      actions.map(({ name, role }) => [`${role === undefined ? name : `${name} ${role}`}?`, true]),
    ),
  };
}

test('agents keep their names, parameters and actions', async () => {
  const paths = ['packages/ra/agents', 'packages/stonith/agents']
    .flatMap((folder) => filesBelow(folder, ['']))
    .filter(isProgram);
  const now = await Promise.all(paths.map(async (path) => [`${basename(path)}?`, await describe(path)] as const));
  expectKept('agents', Object.fromEntries(now), 'resources that users have configured', { isInput: true });
});
