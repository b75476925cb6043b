import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readRemoteFile } from '../../../src/host/remote/remote-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-remote-file-'));
afterAll(() => rmSync(directory, { recursive: true }));

const read = (text: string) => {
  const path = join(directory, 'remote.yaml');
  writeFileSync(path, text);
  const result = readRemoteFile(path);
  return result.ok ? result.value : result.error.map((problem) => problem.replace(`${directory}/`, ''));
};

test('a two-line file is sufficient', () => {
  expect(read('cluster: web\nnode: r1\n')).toMatchObject({
    cluster: 'web',
    node: 'r1',
    key: join(directory, 'remote-key'),
    port: 5417,
    onLost: 'keep',
    lostAfterMs: 60_000,
  });
});

test('agent directories, like all paths, are relative to the file', () => {
  expect(read('cluster: web\nagents: [agents, /opt/agents]\n')).toMatchObject({
    agents: [join(directory, 'agents'), '/opt/agents'],
  });
});

test('all errors are reported together, with line numbers', () => {
  expect(read('cluster: web\nport: many\ncolour: red\non_lost: panic\n')).toEqual([
    expect.stringMatching(/^remote\.yaml:2: port /),
    expect.stringMatching(/^remote\.yaml:3: the file has no setting "colour"; valid settings are cluster, node, /),
    expect.stringMatching(/^remote\.yaml:4: on_lost /),
  ]);
  expect(read('node: r1\n')).toEqual([expect.stringContaining('missing the required setting "cluster"')]);
});

test('lost_after must be long enough to survive a daemon restart', () => {
  expect(read('cluster: web\nlost_after: 5s\n')).toEqual(['remote.yaml:2: lost_after is 5s, and must be at least 15s']);
});
