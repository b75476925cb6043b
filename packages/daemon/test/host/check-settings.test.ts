import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readArbiterFile } from '../../src/configuration/arbiter-file.ts';
import { readConfiguration } from '../../src/configuration/configuration.ts';
import { checkSettings } from '../../src/host/check-settings.ts';
import { RecordStore } from '../../src/host/storage/record-store.ts';
import { VirtualNodes } from '../../../node/test/virtual-nodes.ts';

const directory = mkdtempSync(join(tmpdir(), 'systole-check-'));
afterAll(() => rmSync(directory, { recursive: true }));
writeFileSync(join(directory, 'key'), 'a'.repeat(64), { mode: 0o600 });
writeFileSync(join(directory, 'short-key'), 'a', { mode: 0o600 });

function check(more: string, { key = 'key', state = 'none' } = {}): Promise<readonly string[]> {
  const path = join(directory, 'systole.yaml');
  const read = readConfiguration(
    `cluster: c\nnode: n1\nkey: ${key}\nstate: ${state}\nmessaging: corosync\n${more}`,
    path,
  );
  return read.ok ? checkSettings(read.value, path) : expect.fail(read.error.join());
}

describe('systoled --check', () => {
  const twoNode = 'quorum: { two_node: true }';

  test('rejects quorum options that startup would reject, and writes nothing', async () => {
    await expect(check(`nodes: [n1, n2]\n${twoNode}`)).resolves.toEqual([]);
    await expect(check(`nodes: [n1, n2, n3]\n${twoNode}`)).rejects.toThrow('two_node needs exactly two nodes');
    expect(existsSync(join(directory, 'none'))).toBe(false);
  });

  test('counts the nodes of the stored CIB', async () => {
    const nodes = new VirtualNodes(['n1', 'n2', 'n3']);
    nodes.run(3000);
    const store = await RecordStore.open(join(directory, 'state'), (text) => expect.fail(text));
    await store.save('cib', JSON.stringify(nodes.machine('n1').disk.cib));
    // Only n3, which the file does not list, still has a vote.
    const noVotes = 'nodes: [n1, n2]\nquorum: { votes: { n1: 0, n2: 0 } }';
    await expect(check(noVotes)).rejects.toThrow('vote');
    await expect(check(noVotes, { state: 'state' })).resolves.toEqual([]);
    // Two-node mode ends by itself when the cluster has grown.
    await expect(check(`nodes: [n1, n2]\n${twoNode}`, { state: 'state' })).resolves.toEqual([]);
  });

  test('rejects a malformed key, and warns about a missing one', async () => {
    await expect(check('', { key: 'short-key' })).rejects.toThrow('64 hexadecimal digits');
    await expect(check('', { key: 'no-key' })).resolves.toEqual([
      expect.stringContaining('cannot start without its key'),
    ]);
  });
});

test("an error in an arbiter's configuration file is reported with its line and cause", () => {
  const path = join(directory, 'arbiter.yaml');
  writeFileSync(path, 'port: 5416\nclusters:\n  - name: c\n    kye: k\n');
  expect(readArbiterFile(path)).toEqual({
    ok: false,
    error: [
      `${path}:3: clusters.0 is missing the required setting "key"`,
      `${path}:4: clusters.0 has no setting "kye"; did you mean "key"?`,
    ],
  });
});
