import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { applyChange, type Change, type Cib, emptyCib } from '@systole/cib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { secret } from '../../../src/commands/resource/secret.ts';
import { SecretFiles } from '../../../src/host/secret-files.ts';
import { Context } from '../../../src/shell/context.ts';
import type { Terminal } from '../../../src/shell/terminal.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { configured, quietTerminal } from '../../support.ts';

let directory: string;
let files: SecretFiles;
let cib: Cib;
let commands: (string | undefined)[];
let output: string[];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-'));
  files = new SecretFiles(directory);
  commands = [];
  output = [];
  const configuration = configured('primitive db ocf:heartbeat:Dummy params passwd=open state=/tmp/x');
  cib = { ...emptyCib, configuration };
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Runs the command on n1 of a cluster with these nodes. */
async function run(line: string, { nodes = ['n1'], input = '' } = {}): Promise<number> {
  const { options, words } = readOptions(line.split(' '));
  const terminal: Terminal = {
    ...quietTerminal,
    out: (text: string) => void output.push(text),
    error: (text: string) => void output.push(text),
    readInput: () => input,
  };
  const context = new Context(options, terminal, '/nowhere');
  const client = {
    cib: () => Promise.resolve(cib),
    status: () => Promise.resolve({ node: 'n1', nodes: nodes.map((name) => ({ name, kind: 'member' })) }),
    change: (change: Change, { command }: { command?: string }) => {
      const applied = applyChange(cib, change);
      if (!applied.ok) throw new Error('conflict');
      cib = applied.value;
      commands.push(command);
      return Promise.resolve({ version: cib.version, text: '' });
    },
  };
  Object.defineProperty(context, 'client', { value: client });
  return await secret(context, words, files);
}

const passwd = (): string | undefined => {
  const [db] = cib.configuration.resources;
  return db?.parameters.flatMap(({ pairs }) => pairs).find(({ name }) => name === 'passwd')?.value;
};

describe('a secret', () => {
  test('is stored in a root-only file that the configuration refers to', async () => {
    await run('db set passwd s3cret');
    expect(readFileSync(join(directory, 'db', 'passwd'), 'utf8')).toBe('s3cret');
    expect(statSync(join(directory, 'db', 'passwd')).mode & 0o777).toBe(0o600);
    expect(passwd()).toBe('lrm://');
    expect(await run('db check passwd')).toBe(0);
  });

  test('never appears in the command history', async () => {
    await run('db set passwd s3cret');
    expect(commands).toEqual(['resource secret db set passwd']);
  });

  test('is read from standard input if it is not on the command line', async () => {
    await run('db set passwd', { input: 'typed\n' });
    await run('db show passwd');
    expect(output).toContain('typed\n');
  });

  test('is not used while other nodes may lack it', async () => {
    await run('db set passwd s3cret', { nodes: ['n1', 'n2'] });
    expect(passwd()).toBe('open');
    expect(output.join('')).toContain('n2 must also have this secret');
    await run('db set passwd s3cret --force', { nodes: ['n1', 'n2'] });
    expect(passwd()).toBe('lrm://');
  });

  test('is moved out of the configuration by stash, and back by unstash', async () => {
    await run('db stash passwd');
    expect(passwd()).toBe('lrm://');
    await run('db unstash passwd');
    expect(passwd()).toBe('open');
    expect(existsSync(join(directory, 'db', 'passwd'))).toBe(false);
  });

  test('is deleted from both the file and the configuration', async () => {
    await run('db set passwd s3cret');
    await run('db delete passwd');
    expect(passwd()).toBeUndefined();
    await expect(run('db show passwd')).rejects.toMatchObject({ code: 'notFound' });
  });

  test('is reported if its file was modified externally', async () => {
    await run('db set passwd s3cret');
    writeFileSync(join(directory, 'db', 'passwd'), 'other');
    expect(await run('db check passwd')).toBe(1);
  });

  test('cannot have a name that escapes the secrets directory', async () => {
    await expect(run('db set ../passwd x')).rejects.toMatchObject({ code: 'invalid' });
  });

  test('is not changed by a dry run', async () => {
    await run('db set passwd s3cret --dry-run');
    expect(existsSync(join(directory, 'db', 'passwd'))).toBe(false);
    expect(passwd()).toBe('open');
  });
});
