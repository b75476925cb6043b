/** `cluster init` and `cluster join` write the configuration files of two nodes without a daemon. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { joiningNote } from '@systole/api';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { tokenKey } from '../../../src/commands/cluster/key-file.ts';
import { freePort } from './free-port.ts';

const program = fileURLToPath(new URL('../../../bin/systole.js', import.meta.url));

/** The names of the processes that have a directory on their command line. */
const programsOf = (directory: string): readonly string[] =>
  spawnSync('pgrep', ['--list-name', '--full', directory], { encoding: 'utf8' }).stdout.match(/(?<= ).+/gu) ?? [];

test(
  'a join token gives a node the same key and network settings, and a second join is refused',
  { timeout: 240_000 },
  async () => {
    const port = await freePort();
    const directory = mkdtempSync(join(tmpdir(), 'systole-join-'));
    const systole = (node: string, line: string) =>
      spawnSync(
        process.execPath,
        [
          program,
          ...line.split(' '),
          ...(line.startsWith('cluster token') ? [] : ['--node', node, '--address', '127.0.0.1']),
          '--dir',
          join(directory, node),
        ],
        { encoding: 'utf8' },
      );
    const fileOf = (node: string, name: string): string => readFileSync(join(directory, node, name), 'utf8');
    try {
      const made = systole('n1', `--format=json cluster init --name harbour --nodes n1,n2 --two-node --port ${port}`);
      const { token } = JSON.parse(made.stdout) as { readonly token: string };
      // No Node.js process waits for a connection.
      await expect.poll(() => programsOf(directory), { timeout: 60_000 }).toEqual(['sh']);
      expect(systole('n2', `cluster join ${token}`).status).toBe(0);
      expect(fileOf('n2', 'key')).toBe(fileOf('n1', 'key'));
      const [first, second] = ['n1', 'n2'].map(
        (node) => parse(fileOf(node, 'systole.yaml')) as Record<string, unknown>,
      );
      expect(second).toEqual({ ...first, node: 'n2', key: join(directory, 'n2', 'key') });
      expect(systole('n2', `cluster join ${token}`)).toMatchObject({
        status: 1,
        stderr: expect.stringContaining('is already a cluster node') as string,
      });

      // Only the token of a cluster that has had quorum makes the new node wait for the configuration.
      expect(readdirSync(join(directory, 'n2'))).not.toContain('systole.yaml.member');
      writeFileSync(join(directory, 'n1', 'systole.yaml.member'), 'systole-member/1 harbour n1\n');
      // A second token does not replace the first, and none contains the key.
      const tokens = [0, 1].map(() => systole('n1', `cluster token --expires 2m --port ${port}`).stdout.trim());
      for (const one of [token, ...tokens])
        expect(Buffer.from(one.split('.')[1] ?? '', 'base64url').toString()).not.toContain(
          tokenKey(fileOf('n1', 'key')),
        );
      for (const [index, one] of tokens.entries())
        expect(systole(`n${3 + index}`, `cluster join ${one}`)).toMatchObject({ status: 0 });
      expect(systole('n1', 'cluster token --revoke').stdout).toContain('revoked 1 token');
      await expect.poll(() => programsOf(directory), { timeout: 60_000 }).toEqual([]);
      expect(systole('n6', `cluster join ${token}`).stderr).toContain('revoked');
      expect(fileOf('n4', 'key')).toBe(fileOf('n1', 'key'));
      expect(fileOf('n3', 'systole.yaml.member')).toBe(joiningNote);
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
);

test(
  'nodes that use the Corosync transport need no address, and the token records that',
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-join-'));
    const systole = (node: string, line: string) =>
      spawnSync(process.execPath, [program, ...line.split(' '), '--node', node, '--dir', join(directory, node)], {
        encoding: 'utf8',
      });
    try {
      const made = systole(
        'n1',
        `--format=json cluster init --name harbour --nodes n1,n2 --corosync --port ${await freePort()}`,
      );
      const { token } = JSON.parse(made.stdout) as { readonly token: string };
      expect(systole('n2', `cluster join ${token}`).status).toBe(0);
      const file = parse(readFileSync(join(directory, 'n2', 'systole.yaml'), 'utf8')) as Record<string, unknown>;
      expect(file).toMatchObject({ cluster: 'harbour', node: 'n2', nodes: ['n1', 'n2'], messaging: 'corosync' });
      expect(file).not.toHaveProperty('links');
      expect(systole('n3', `cluster join ${token} --address 127.0.0.1`)).toMatchObject({
        status: 2,
        stderr: expect.stringContaining('--address cannot be used with Corosync') as string,
      });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
);

test(
  'cluster init quotes ambiguous YAML values, and never writes a file that the daemon rejects',
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-join-'));
    const binaries = fileURLToPath(new URL('../../../../../node_modules/.bin', import.meta.url));
    const init = (line: string) =>
      spawnSync(process.execPath, [program, 'cluster', 'init', ...line.split(' '), '--corosync', '--dir', directory], {
        encoding: 'utf8',
        env: { ...process.env, PATH: `${binaries}:${process.env['PATH']}` },
      });
    try {
      expect(init('--name c --node n1 --nodes N1,N2').stderr).toContain('it would be counted twice');
      expect(readdirSync(directory)).toEqual([]);
      expect(init(`--name 2024 --node 1 --nodes 1,true --port ${await freePort()}`).status).toBe(0);
      const written: unknown = parse(readFileSync(join(directory, 'systole.yaml'), 'utf8'));
      expect(written).toMatchObject({ cluster: '2024', node: '1', nodes: ['1', 'true'] });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
);

test(
  'a machine that joins a cluster without a node list cannot have quorum by itself',
  { timeout: 120_000 },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'systole-join-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const binaries = fileURLToPath(new URL('../../../../../node_modules/.bin', import.meta.url));
    const setUp = (number: number, line: string) => {
      const own = ['--node', `n${number}`, '--address', '127.0.0.1', '--dir', join(directory, `n${number}`)];
      return spawnSync(process.execPath, [program, 'cluster', ...line.split(' '), ...own], {
        encoding: 'utf8',
        env: { ...process.env, PATH: `${binaries}:${process.env['PATH']}` },
      });
    };
    const { stdout } = setUp(1, `init --name shop --peers 127.0.0.1,127.0.0.2 --port ${await freePort()}`);
    expect(stdout).toContain('systole cluster add NAME');
    const command = /systole cluster (join \S+)/u.exec(stdout)?.[1] ?? '';
    const joined = setUp(2, command);
    expect(setUp(3, command).status).toBe(0);
    expect([joined.status, joined.stderr]).toEqual([0, expect.stringContaining('systole cluster add n2')]);
    expect(parse(readFileSync(join(directory, 'n2/systole.yaml'), 'utf8'))).toMatchObject({ nodes: ['n1'] });
  },
);
