/** `systole restore` on a machine that is not a node yet. `test/transcripts/restore.test.ts` covers running nodes. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { emptyCib, exportCib } from '@systole/cib';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { type ArchivedFile, type Backup, packBackup } from '../../src/commands/backup/archive.ts';
import { restore } from '../../src/commands/backup/restore.ts';
import { Context } from '../../src/shell/context.ts';
import { readOptions } from '../../src/shell/options.ts';
import { quietTerminal } from '../support.ts';

let base: string;
const at = (path: string): string => join(base, path);
const contentOf = (path: string): string => readFileSync(at(path), 'utf8');
const modeOf = (path: string): string => (statSync(at(path)).mode & 0o777).toString(8);
const restored = (): readonly string[] => (existsSync(at('etc')) ? readdirSync(at('etc')).toSorted() : []);

function write(path: string, content: string, mode = 0o644): void {
  mkdirSync(dirname(at(path)), { recursive: true, mode: 0o700 });
  writeFileSync(at(path), content, { mode });
}

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'systole-restore-'));
  write('bin/systoled', '#!/bin/sh\n', 0o755);
  vi.stubEnv('PATH', at('bin'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(base, { recursive: true });
});

const file = (path: string, mode = 0o600, place: ArchivedFile['place'] = 'settings'): ArchivedFile => ({
  place,
  path,
  mode,
  content: btoa('saved'),
});
const settings = 'cluster: web\nnode: n1\nkey: /old/key\nstate: ../state\n';

/** Restores n2 into `etc`, and returns the output. */
async function run(flags = '', changes: Partial<Backup> = {}): Promise<string> {
  const backup: Backup = {
    cluster: 'web',
    node: 'n1',
    nodes: ['n1', 'n2'],
    directories: [],
    createdAt: '2026-01-01T00:00:00.000Z',
    cibVersion: '0.3.0',
    configuration: exportCib(emptyCib),
    directory: '/old',
    settings,
    files: [file('key'), file('token', 0o640)],
    ...changes,
  };
  writeFileSync(at('backup'), packBackup(backup));
  let output = '';
  const print = (text: string): void => void (output += text);
  const { options } = readOptions(flags === '--dry-run' ? [flags] : []);
  const own = flags === '--dry-run' || flags === '' ? [] : flags.split(' ');
  const context = new Context(options, { ...quietTerminal, out: print, error: print }, '/nowhere');
  await restore(context, [at('backup'), '--dir', at('etc'), '--node', 'n2', ...own]);
  return output;
}

test('writes the settings and files with their modes, and lists the remaining steps', async () => {
  write('etc/systole.yaml.member', 'left by an earlier node');
  const output = await run();
  expect(restored()).toEqual(['key', 'systole.yaml', 'systole.yaml.member', 'token']);
  expect(parse(contentOf('etc/systole.yaml'))).toEqual({
    cluster: 'web',
    node: 'n2',
    key: at('etc/key'),
    state: '../state',
  });
  expect([contentOf('etc/key'), modeOf('etc/key'), modeOf('etc/token')]).toEqual(['saved', '600', '640']);
  expect(output).toMatch(/node n2 of cluster web,[^]*old machines are powered off[^]*Run this restore on n1,/u);
  expect(output).not.toMatch(/arbiter|warning/u);
});

test('tells the operator to restart an arbiter', async () => {
  const output = await run('', { nodes: ['n2'], settings: `${settings}quorum: { device: { arbiter: a } }` });
  expect(output).toContain('systemctl restart systole-arbiter');
  expect(output).not.toContain('Run this restore');
});

test('gives a test cluster another name and key, and keeps the other files', async () => {
  const output = await run('--test');
  expect(contentOf('etc/systole.yaml')).toContain('cluster: web-restore-test');
  expect([contentOf('etc/key'), contentOf('etc/token')]).toEqual([expect.stringMatching(/^[\da-f]{64}\n$/u), 'saved']);
  expect(output).toContain('node n2 of cluster web-restore-test');
  expect(output).not.toContain('powered off');
});

test('restores the modes of directories, except for existing ones that belong to the machine', async () => {
  write('ssl/other', '');
  write('etc/known/other', '');
  const output = await run('', {
    files: [
      ...['known/a', 'unknown/a'].map((path) => file(path)),
      ...['ssl/a', 'new/a'].map((path) => file(at(path), 0o600, 'absolute')),
    ],
    directories: [file('known', 0o750), ...['ssl', 'new'].map((path) => file(at(path), 0o751, 'absolute'))],
  });
  expect(['etc/known', 'etc/unknown', 'ssl', 'new'].map(modeOf)).toEqual(['750', '700', '700', '751']);
  expect(output.match(/(?<=does not record the mode of )[^,]+/gu)).toEqual([at('etc/unknown')]);
});

test('keeps a file private if its owner does not exist', async () => {
  const output = await run('', { files: [{ ...file('key', 0o640), user: 'no-such-user', group: 'no-such-group' }] });
  expect(output).toContain('chown no-such-user:no-such-group');
  expect(modeOf('etc/key')).toBe('600');
});

test('writes nothing in a dry run', async () => {
  expect(await run('--dry-run')).toContain(at('etc/key'));
  expect(restored()).toEqual([]);
});

test('accepts an identical file and an empty state directory', async () => {
  write('etc/key', 'saved');
  mkdirSync(at('state'));
  await run();
  expect(restored()).toContain('systole.yaml');
});

test.for([
  ['etc/key', 'exists and differs from the backup'],
  ['etc/systole.yaml', 'this machine is a node'],
  ['state/cib', 'holds the state of an earlier node'],
] as const)('does not overwrite or reuse %s', async ([path, message]) => {
  write(path, 'present');
  await expect(run()).rejects.toThrow(message);
  expect(contentOf(path)).toBe('present');
  expect(restored()).not.toContain('token');
});

test.for([
  ['--node n9', 'n9 is not a node of cluster web'],
  ['second-backup', 'expected one backup file'],
  ['--address 10.0.0.1', 'expected one address per link'],
] as const)('refuses %s', async ([flags, message]) => {
  await expect(run(flags)).rejects.toThrow(message);
  expect(restored()).toEqual([]);
});

test('removes only what it has written if the daemon rejects the settings', async () => {
  write('bin/systoled', '#!/bin/sh\necho unknown field >&2; exit 1', 0o755);
  write('etc/key', 'saved');
  await expect(run()).rejects.toThrow('unknown field');
  expect(restored()).toEqual(['key']);
});

test('removes what it has written if a later file cannot be written', async () => {
  await expect(run('', { files: [file('key'), file('key/below')] })).rejects.toThrow('nothing was restored');
  expect(restored()).toEqual([]);
});
