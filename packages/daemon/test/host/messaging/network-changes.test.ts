import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FileEdit, SettingsRevision } from '@systole/node';
import { expect, onTestFinished, test } from 'vitest';
import { readConfiguration } from '../../../src/configuration/configuration.ts';
import { NetworkFile } from '../../../src/host/messaging/network-changes.ts';

const text = 'cluster: web\nnode: n1\nnodes: [n1, n2]\nlinks: [{ address: 127.0.0.1, peers: [127.0.0.2] }]\n';
const revision = { view: 4, count: 1 };
const slower = { type: 'setValue', name: 'timing.suspect', value: 900 } as const;

async function open(saveRevision: (revision: SettingsRevision, path: string) => Promise<void>) {
  const directory = await mkdtemp(join(tmpdir(), 'systole-settings-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const path = join(directory, 'systole.yaml');
  await writeFile(path, text);
  const read = readConfiguration(text, path);
  if (!read.ok) throw new Error(read.error.join('; '));
  const file = new NetworkFile(path, read.value, {
    useLinks: () => Promise.resolve(),
    saveRevision: (saved) => saveRevision(saved, path),
  });
  const apply = (change: FileEdit) => file.change({ type: 'changeFile', id: 'n1/1', step: 'apply', change, revision });
  return { path, apply };
}

test('the revision is saved only once the file has the change', async () => {
  const saves: unknown[] = [];
  const { apply } = await open(async (saved, path) => void saves.push([saved, await readFile(path, 'utf8')]));
  expect(await apply(slower)).toMatchObject({ shared: { timing: { suspect: 900 } } });
  expect(saves).toEqual([[revision, expect.stringContaining('suspect: 900')]]);
});

test('a revision that cannot be saved fails the change, and leaves it ready to be undone', async () => {
  const { apply } = await open(() => Promise.reject(new Error('no space left on device')));
  expect(await apply(slower)).toMatchObject({
    problem: 'cannot write to the state directory: no space left on device',
    shared: { timing: { suspect: 900 } },
  });
});

test('an edit of the quorum section that is not in effect is not passed on to other nodes', async () => {
  const { path, apply } = await open(() => Promise.resolve());
  await writeFile(path, `${text}quorum: { auto_tie_breaker: lowest }\n`);
  const { shared, quorum } = await apply(slower);
  expect(shared).toMatchObject({ timing: { suspect: 900 } });
  expect([shared?.quorum, quorum]).toEqual([undefined, undefined]);
});
