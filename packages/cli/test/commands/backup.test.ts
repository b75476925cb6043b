import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type Backup, packBackup, unpackBackup } from '../../src/commands/backup/archive.ts';
import { describesNode, restoredSettings, type RestoreTarget } from '../../src/commands/backup/restored-settings.ts';
import { testSettings } from '../../src/commands/backup/test-cluster.ts';

const backup: Backup = {
  cluster: 'web',
  node: 'n2',
  nodes: ['n1', 'n2', 'n3'],
  directories: [],
  createdAt: '2026-01-01T00:00:00.000Z',
  cibVersion: '0.3.0',
  configuration: '<cib/>',
  directory: '/etc/systole',
  settings: `cluster: web
node: n2
nodes: [n1, n2, n3]
key: /etc/systole/key
links:
  - { address: 10.0.0.2, peers: [10.0.0.1, 10.0.0.3] }
  - { address: 10.0.1.2, multicast: 239.255.77.1 }
`,
  files: [{ place: 'settings', path: 'key', mode: 0o600, content: 'YQ==' }],
};

describe('an archive', () => {
  const bytes = packBackup(backup);

  test('is read back, and refused if it is truncated or a bit is flipped', () => {
    expect(unpackBackup(bytes, 'f')).toMatchObject(backup);
    for (let at = 10; at < bytes.length; at += 7) {
      expect(() => unpackBackup(bytes.subarray(0, at), 'f')).toThrow('nothing was restored');
      expect(() => unpackBackup(bytes.with(at, (bytes[at] ?? 0) ^ 0xff), 'f')).toThrow('nothing was restored');
    }
  });

  test.for([
    [{ format: 'systole-backup/2' }, 'newer release'],
    [{ format: 'systole-cib/1' }, 'is not a Systole backup'],
    [{ format: 'systole-backup/1', files: [{ ...backup.files[0], path: 'a/../../passwd' }] }, 'unexpected structure'],
  ] as const)('is refused: %o', ([changes, message]) => {
    expect(() => unpackBackup(gzipSync(JSON.stringify({ ...backup, ...changes })), 'f')).toThrow(message);
  });

  test.for([
    { cluster: 1 },
    { nodes: 'n1' },
    { nodes: ['n1', 2] },
    { files: {} },
    { files: [backup.files[0], { ...backup.files[0], content: 1 }] },
    { directories: {} },
    { directories: [backup.files[0], {}] },
    { settingsOwnership: {} },
  ])('with a field of the wrong type is refused: %j', (changes) => {
    const damaged = gzipSync(JSON.stringify({ format: 'systole-backup/1', ...backup, ...changes }));
    expect(() => unpackBackup(damaged, 'f')).toThrow('unexpected structure');
  });
});

describe("another node's settings", () => {
  const restored = (target: Partial<RestoreTarget>): unknown =>
    parse(
      restoredSettings(backup, {
        node: 'n3',
        directory: '/opt/s',
        local: [],
        addresses: [],
        peers: [],
        ...target,
      }),
    );

  test('are derived from its local addresses', () => {
    expect(restored({ local: ['127.0.0.1/8', '10.0.0.3/24', '10.0.1.3/24'] })).toMatchObject({
      node: 'n3',
      key: '/opt/s/key',
      links: [{ address: '10.0.0.3', peers: ['10.0.0.1', '10.0.0.2'] }, { address: '10.0.1.3' }],
    });
  });

  test('need --peers if the unicast addresses have changed', () => {
    const local = ['10.9.0.3/24', '10.0.1.3/24'];
    expect(() => restored({ local })).toThrow("cannot tell this machine's address on link 0");
    expect(() => restored({ local, addresses: ['10.9.0.3'] })).toThrow("is not one of the nodes' addresses");
    expect(restored({ local, peers: [['10.9.0.1', '10.9.0.2', '10.9.0.3']] })).toMatchObject({
      links: [{ address: '10.9.0.3', peers: ['10.9.0.1', '10.9.0.2'] }, {}],
    });
  });

  test('are recognized when the same command is repeated', () => {
    const given = { node: 'n2', address: '10.0.0.2,10.0.1.2', peers: ['10.0.0.1,10.0.0.2,10.0.0.3'] };
    const changes = [{}, { node: 'n3' }, { address: '10.0.0.3' }, { peers: ['10.0.0.1,10.0.0.2,10.9.0.3'] }];
    expect(changes.map((one) => describesNode(backup.settings, { ...given, ...one }))).toEqual([
      true,
      false,
      false,
      false,
    ]);
  });

  test('stay bound to an interface, unless --address is given', () => {
    const settings = 'links: [{ interface: eth0, multicast: 239.255.77.1 }]';
    const linksWith = (...addresses: readonly string[]): unknown => {
      const target = { node: 'n3', directory: '/opt/s', local: ['10.0.0.3/24'], addresses, peers: [] };
      return (parse(restoredSettings({ ...backup, settings }, target)) as { readonly links: unknown }).links;
    };
    expect(linksWith()).toEqual([{ interface: 'eth0', multicast: '239.255.77.1' }]);
    expect(linksWith('10.0.0.3')).toEqual([{ address: '10.0.0.3', multicast: '239.255.77.1' }]);
    expect(() => linksWith('10.0.0.4')).toThrow('10.0.0.4 is not an address of this machine');
  });

  test('list the addresses that --peers has replaced', () => {
    const target = { local: ['10.9.0.3/24', '10.0.1.3/24'], peers: [['10.0.0.1', '10.9.0.2', '10.9.0.3']] };
    expect(restored(target)).toMatchObject({ former_peers: { 0: ['10.0.0.2', '10.0.0.3'] } });
  });

  test('share no name or device with the original in a test cluster', () => {
    const original = {
      cluster: 'web',
      wire_name: 'old',
      former_peers: { 0: ['10.0.0.1'] },
      quorum: { device: { disk: '/dev/sdb' } },
      disks: { devices: ['/dev/sdc'] },
      site: { name: 'east' },
    };
    expect(parse(testSettings(JSON.stringify(original), 'web'))).toEqual({ cluster: 'web-restore-test', quorum: {} });
  });

  test('need --peers in the order of the nodes, and at most once per unicast link', () => {
    const local = ['10.9.0.3/24', '10.0.1.3/24'];
    const all = ['10.9.0.1', '10.9.0.2', '10.9.0.3'];
    expect(() => restored({ local, peers: [all.toReversed()] })).toThrow('gives n3 the address 10.9.0.1');
    expect(() => restored({ local, peers: [all.slice(1)] })).toThrow('needs 3 addresses');
    expect(() => restored({ local, peers: [all, all] })).toThrow('at most one --peers per unicast link (1)');
  });
});
