import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { changed, NodeFile } from '../../src/configuration/node-file.ts';
import { preparedLinks } from '../../src/host/messaging/links.ts';

const text = `# the first node
cluster: demo
node: n1
nodes: [n1, n2]
links:
  - interface: eth0 # the rack's switch
    multicast: 239.255.77.1
quorum: { two_node: true }
`;
const add = {
  type: 'setLink',
  link: 1,
  isNew: true,
  addresses: { n1: '10.1.0.1', n2: '10.1.0.2' },
  options: { port: 5406, priority: 3 },
} as const;

const after = (from: string, ...changes: Parameters<typeof changed>[2][]): ReturnType<typeof changed> => {
  let result = changed(from, '/etc/systole/systole.yaml', changes[0] as (typeof changes)[0]);
  for (const change of changes.slice(1))
    if (result.ok) result = changed(result.value.text, '/etc/systole/systole.yaml', change);
  return result;
};

describe('a live change of the configuration file', () => {
  test('cannot change links if Corosync is the transport, but can remove a node', () => {
    const over = 'cluster: demo\nnode: n1\nnodes: [n1, n2]\nmessaging: corosync\n';
    expect(after(over, add)).toMatchObject({ ok: false, error: expect.stringContaining('corosync.conf') });
    expect(after(over, { type: 'setValue', name: 'timing.suspect', value: '20s' })).toMatchObject({
      ok: false,
      error: expect.stringContaining('in maintenance'),
    });
    expect(after(over, { type: 'removeNode', name: 'n2' })).toMatchObject({ ok: true });
  });

  test('fills an empty section, and preserves its commented-out lines and other empty sections', () => {
    const empty = `${text}timing:\n  # profile: wan\nconsole:\n  # port: 1\n`;
    const result = after(empty, { type: 'setValue', name: 'timing.suspect', value: '2s' });
    expect(result.ok && result.value.text).toMatch(
      /timing:\n {2}# profile: wan\n {2}suspect: 2s\nconsole:\s+# port: 1\n$/u,
    );
  });

  test('adds a link and preserves comments', () => {
    const result = after(text, add);
    if (!result.ok) throw new Error(result.error);
    expect(result.value.text).toContain('# the first node');
    expect(result.value.text).toContain("# the rack's switch");
    expect(preparedLinks(result.value.configuration).links[1]).toMatchObject({
      id: 1,
      mode: 'unicast',
      priority: 3,
      peers: [{ address: { host: '10.1.0.2', port: 5406 } }],
    });
    expect(preparedLinks(result.value.configuration).sockets[1]).toMatchObject({ address: '10.1.0.1', port: 5406 });
  });

  test('preserves link numbers when an earlier link is removed', () => {
    const result = after(text, add, { type: 'removeLink', link: 0 });
    if (!result.ok) throw new Error(result.error);
    expect(result.value.configuration.links.map(({ id }) => id)).toEqual([1]);
  });

  test("removes a deleted node with its address and votes, except from that node's own file", () => {
    const three = text
      .replace('[n1, n2]', '[n1, n2, n3]')
      .replace('multicast: 239.255.77.1', 'peers: [10.0.0.2, 10.0.0.3]')
      .replace('two_node: true', 'votes: { n2: 2, n3: 3 }');
    const without = { type: 'removeNode', name: 'n2' } as const;
    const result = after(three, without, without);
    if (!result.ok) throw new Error(result.error);
    const { nodes, links, quorum } = result.value.configuration;
    expect({ nodes, peers: links[0]?.peers, votes: quorum.votes }).toEqual({
      nodes: ['n1', 'n3'],
      peers: ['10.0.0.3'],
      votes: { n3: 3 },
    });
    expect(after(three, { type: 'removeNode', name: 'n1' }).ok).toBe(false);
  });

  test('preserves the unspecified fields of a changed link', () => {
    const result = after(text, add, { ...add, isNew: false, addresses: { n2: '10.1.0.9' }, options: { mtu: 9000 } });
    if (!result.ok) throw new Error(result.error);
    expect(result.value.configuration.links[1]).toMatchObject({
      address: '10.1.0.1',
      port: 5406,
      mtu: 9000,
      peers: ['10.1.0.9'],
    });
  });

  test('keeps a JSON file in JSON', () => {
    const json = JSON.stringify({
      cluster: 'demo',
      node: 'n1',
      nodes: ['n1', 'n2'],
      links: [{ address: '10.0.0.1', peers: ['10.0.0.2'] }],
    });
    const result = after(json, add);
    if (!result.ok) throw new Error(result.error);
    expect(JSON.parse(result.value.text)).toMatchObject({
      links: [{ id: 0 }, { id: 1, address: '10.1.0.1', peers: ['10.1.0.2'] }],
    });
  });

  test('is idempotent', () => {
    const [once, twice] = [after(text, add), after(text, add, add)];
    expect(once.ok && twice.ok && once.value.text === twice.value.text).toBe(true);
  });

  test.for([
    [{ type: 'removeLink', link: 0 }, /the only link/],
    [{ ...add, options: { colour: 'red' } }, /unknown link option colour/],
    [{ ...add, link: 5, isNew: false }, /link 5 does not exist/],
    [{ ...add, link: 0 }, /link 0 already/],
    [{ ...add, options: { port: 99_999 } }, /port/],
    [{ type: 'setValue', name: 'key', value: '/tmp/other' }, /cannot be changed/],
    [{ type: 'setValue', name: 'timing.suspect', value: '20ms' }, /suspect/],
  ] as const)('rejects %j', ([change, message]) => {
    const result = after(text, change);
    expect(result.ok ? '' : result.error).toMatch(message);
  });

  test('sets the new cluster name and records the name that peers still use', () => {
    const renamed = after(text, { type: 'rename', name: 'harbour' }, { type: 'rename', name: 'port' });
    if (!renamed.ok) throw new Error(renamed.error);
    expect(renamed.value.configuration).toMatchObject({ cluster: 'port', wireName: 'demo' });
    const back = after(renamed.value.text, { type: 'rename', name: 'demo' });
    expect(back.ok && back.value.text).not.toContain('wire_name');
  });

  test('sets and unsets a value', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'systole-file-'));
    try {
      const path = join(directory, 'systole.yaml');
      await writeFile(path, text);
      const file = new NodeFile(path);
      const applied = await file.apply({ type: 'setValue', name: 'timing.suspect', value: '500ms' });
      expect(applied.ok && applied.value.timing.suspectMs).toBe(500);
      expect(await readFile(path, 'utf8')).toContain('suspect: 500ms');
      const undone = await file.undo();
      expect(undone.ok && undone.value.timing.suspectMs).toBe(350);
      expect(await readFile(path, 'utf8')).toBe(text);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});
