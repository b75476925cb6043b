/** Only agents, and the commands that are made for it, change the record of which copy is current. */
import { routes } from '@systole/api';
import {
  claimIdOf,
  type Copies,
  type CopyRecord,
  copyRecordOf,
  diff,
  emptyCopyRecord,
  soleCopyId,
  soleCopyOf,
  statesOf,
  withCopyRecord,
} from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

async function clusterWith(definitions: string): Promise<OperatedCluster> {
  const cluster = new OperatedCluster();
  const text = `property fencing-enabled=false\nprimitive other ocf:test:any\n${definitions}`;
  expect(await cluster.shell('--force configure load update -', text)).toBeUndefined();
  return cluster;
}

/** A whole CIB would be refused for its old version number. */
const replacingWith = (xml: string): readonly string[] => [
  ...'cibadmin --replace --force --scope configuration -X'.split(' '),
  /<configuration>.*<\/configuration>/s.exec(xml)?.[0] ?? '',
];

const refused = /in which the cluster records/;

describe('a volume', () => {
  const id = soleCopyId('wiki');
  const rule = (nonce: string): string =>
    `<rule id="${id}-${nonce}-since-5" role="Promoted" score="-INFINITY"><expression id="${id}-node-at-7" attribute="#uname" operation="ne" value="n1"/></rule>`;
  const path = `//rsc_location[@id='${id}']`;
  const create = [
    'cibadmin',
    '-C',
    '-o',
    'constraints',
    '-X',
    `<rsc_location id="${id}" rsc="wiki-data">${rule('a')}</rsc_location>`,
  ];
  const replace = (xml: string) => ['cibadmin', '--replace', '--xpath', `${path}/rule`, '--xml-text', xml];
  const remove = ['cibadmin', '--delete', '--force', '--xpath', path];
  const holderIn = ({ nodes }: OperatedCluster) => soleCopyOf(nodes.node('n1').cib, { name: 'wiki' })?.node;
  const withVolume = () =>
    clusterWith(`primitive wiki ocf:test:any
primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=100 minor=100 port=7800 secret=s3cret \
  copies="n1,10.0.0.1,AAAAAAAAAAAAAAAA,/dev/vdb n2,10.0.0.2,BBBBBBBBBBBBBBBB,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start`);

  const copies = (cluster: OperatedCluster, words: string) => cluster.tool(`systole-copies ${words}`, 'wiki-volume:0');
  const claimIn = ({ nodes }: OperatedCluster): string =>
    claimIdOf('wiki', soleCopyOf(nodes.node('n1').cib, { name: 'wiki' }) ?? expect.unreachable());

  test('has a record in the status, which its agent replaces only if it has seen it', async () => {
    const cluster = await withVolume();
    expect(await copies(cluster, 'claim wiki n1 - a1 forced 7')).toBeUndefined();
    const { status, configuration } = cluster.nodes.node('n3').cib;
    expect(status.copies?.['volume:wiki']).toEqual({
      copies: { n1: 'primary' },
      requests: {},
      details: { claim: 'a1', witness: '7', since: expect.stringMatching(/^\d+$/) },
    });
    expect(configuration.constraints.map((one) => one.id)).not.toContain(id);
    const first = claimIn(cluster);
    for (const words of [
      'claim wiki n2 - b2 claimed -',
      `claim wiki n2 ${first} b2 claimed -`,
      `release wiki n2 ${first}`,
    ])
      expect(await copies(cluster, words)).toMatch(/has changed/);
    expect(await copies(cluster, `claim wiki n1 ${first} b2 claimed -`)).toBeUndefined();
    expect(await copies(cluster, `release wiki n1 ${first}`)).toMatch(/has changed/);
    expect(await copies(cluster, `release wiki n1 ${claimIn(cluster)}`)).toBeUndefined();
    expect(holderIn(cluster)).toBeUndefined();
  });

  test('has a record that the agent of the previous release can create, renew and delete with cibadmin', async () => {
    const cluster = await withVolume();
    expect(await cluster.tool(create)).toMatch(refused);
    for (const [line, claim] of [
      [create, 'a'],
      [replace(rule('b')), 'b'],
    ] as const) {
      expect(await cluster.tool(line, id)).toBeUndefined();
      expect(cluster.nodes.node('n2').cib.status.copies?.['volume:wiki']?.details).toEqual({
        claim,
        since: '5',
        witness: '7',
      });
      expect(claimIn(cluster)).toBe(`${id}-${claim}-since-5`);
      expect(await cluster.tool(create, id)).toBeDefined();
    }
    await cluster.tool(remove);
    expect(holderIn(cluster)).toBe('n1');
    expect(await cluster.tool(remove, id)).toBeUndefined();
    expect(holderIn(cluster)).toBeUndefined();
  });

  test('does not take its record from a file of the previous release', async () => {
    const cluster = await withVolume();
    await copies(cluster, 'claim wiki n1 - a1 claimed -');
    await cluster.shell('configure save -');
    const text = `${cluster.output.out}\nlocation ${id} wiki-data rule $role=Promoted -inf: #uname ne n2\nprimitive more ocf:test:any`;
    expect(await cluster.shell('--force configure load replace -', text)).toBeUndefined();
    expect(holderIn(cluster)).toBe('n1');
    expect(JSON.stringify(cluster.nodes.node('n1').cib.configuration)).not.toContain(id);
  });

  test('with a record does not hinder other changes', async () => {
    const cluster = await withVolume();
    await cluster.tool(create, id);
    const { epoch } = cluster.nodes.node('n1').cib.version;
    const saved = async (line: string): Promise<string> => (await cluster.shell(line)) ?? cluster.output.out;
    const [text, xml] = [await saved('configure save -'), await saved('cib export')];
    const ban = '<rsc_location id="ban" rsc="other" node="n3" score="-INFINITY"/>';
    expect(await cluster.tool(['cibadmin', '-C', '-o', 'constraints', '-X', ban])).toBeUndefined();
    expect(await cluster.tool(replacingWith(xml))).toBeUndefined();
    expect(await cluster.shell('--force configure rename wiki-data storage')).toBeUndefined();
    expect(await cluster.shell('--force configure undo')).toBeUndefined();
    expect(await cluster.tool(replace(rule('b')), id)).toBeUndefined();
    await cluster.shell('configure primitive extra ocf:test:any');
    expect(await cluster.shell(`--force history restore ${epoch}`)).toBeUndefined();
    expect(
      await cluster.shell('--force configure load replace -', `${text}\nprimitive more ocf:test:any`),
    ).toBeUndefined();
    expect(holderIn(cluster)).toBe('n1');
  });
});

describe.for(['pgsql params node_list="n1 n2"', 'redis', 'mariadb'])('a database of ocf:systole:%s', (agent) => {
  const isElected = !agent.startsWith('pgsql');
  const recordWith = (node: string): CopyRecord => ({
    copies: isElected ? statesOf([node]) : { n1: 'outdated', n2: 'outdated', [node]: 'primary' },
    requests: {},
    details: isElected ? { term: node.slice(1) } : {},
  });
  const recordIn = ({ nodes }: OperatedCluster, node = 'n3'): CopyRecord => copyRecordOf(nodes.node(node).cib, 'db');
  const replace = (cluster: OperatedCluster, expected: CopyRecord, record: CopyRecord) =>
    cluster.post<Copies>(routes.accessCopies.path, { resource: 'db', replace: { expected, record } });
  /** What the agents of feature set 16 write. */
  const formerly = isElected
    ? 'crm_attribute -t crm_config -n systole_db_REPL_INFO -v in-sync=n1'
    : 'crm_attribute -N n1 -l forever -n db-data-status -v STREAMING|SYNC';

  async function afterFailover() {
    const cluster = await clusterWith(`primitive db ocf:systole:${agent}\nclone dbs db meta promotable=true`);
    await replace(cluster, emptyCopyRecord, recordWith('n1'));
    const xml = (await cluster.shell('cib export')) ?? cluster.output.out;
    const { epoch } = cluster.nodes.node('n1').cib.version;
    await cluster.shell('configure primitive extra ocf:test:any');
    expect(await replace(cluster, recordWith('n1'), recordWith('n2'))).toEqual({
      record: recordWith('n2'),
      unbound: [],
    });
    return { cluster, xml, epoch };
  }

  test('keeps its record through every change of the configuration', async () => {
    const { cluster, xml, epoch } = await afterFailover();
    for (const change of [
      () => cluster.shell('configure undo'),
      () => cluster.tool(replacingWith(xml)),
      () => cluster.tool(formerly),
      () => cluster.shell(`history restore ${epoch}`),
      () => cluster.shell('cib import -', xml),
      () => cluster.shell('configure delete dbs db'),
      () => cluster.shell('configure undo'),
    ]) {
      expect(await change()).toBeUndefined();
      expect(recordIn(cluster)).toEqual(recordWith('n2'));
    }
  });

  test('refuses a replacement by a writer that has not seen the record, and one outside its route', async () => {
    const { cluster } = await afterFailover();
    expect(await replace(cluster, recordWith('n1'), emptyCopyRecord)).toMatchObject({ hasConflict: true });
    const { cib } = cluster.nodes.node('n1');
    const change = diff(cib, withCopyRecord(cib, 'db', recordWith('n1')));
    expect((await cluster.post(routes.changeConfiguration.path, { change })).error?.message).toMatch(refused);
    expect(await cluster.tool('crm_attribute -N n1 -l forever -n db-data-status -v FORCED')).toMatch(/service promote/);
    expect(recordIn(cluster)).toEqual(recordWith('n2'));
  });

  test('lets an agent of feature set 16 write its record', async () => {
    const { cluster } = await afterFailover();
    const { configuration } = cluster;
    expect(await cluster.tool(formerly, 'db:0')).toBeUndefined();
    expect(recordIn(cluster).copies).toEqual(isElected ? { n1: 'primary' } : { n1: 'current', n2: 'primary' });
    expect(cluster.configuration).toBe(configuration);
  });

  test('can be promoted on any node while it is stopped, but not rejoined', async () => {
    const { cluster } = await afterFailover();
    await cluster.shell('resource stop dbs');
    expect(await cluster.shell('service rejoin dbs n1')).toMatch(/may have the only current data/);
    expect(await cluster.shell('service promote dbs n9')).toMatch(/no node n9/);
    expect(await cluster.shell('service promote db n1')).toMatch(/Cannot prompt/);
    expect(await cluster.shell('--force service promote db n1')).toBeUndefined();
    expect(cluster.output.error).toContain('Every write that n1 lacks will be lost');
    expect(recordIn(cluster)).toMatchObject({
      requests: { n1: 'promote' },
      copies: { n2: isElected ? 'primary' : 'held' },
    });
  });
});

test("a shell agent changes one node's status, unless that has changed since it was read", async () => {
  const cluster = await clusterWith(
    'primitive db ocf:systole:pgsql params node_list="n1 n2"\nclone dbs db meta promotable=true',
  );
  expect(await cluster.tool('systole-copies set-status db n2 none HOLD', 'db:0')).toBeUndefined();
  expect(await cluster.tool('systole-copies set-status db n1 none LATEST', 'db:0')).toBeUndefined();
  expect(await cluster.tool('systole-copies set-status db n2 DISCONNECT STREAMING|SYNC', 'db:0')).toMatch(/to HOLD/);
  expect(await cluster.tool('systole-copies confirm db', 'db:0')).toBeUndefined();
  expect(cluster.nodes.node('n2').cib.status.copies?.['db']?.copies).toEqual({ n1: 'primary', n2: 'held' });
});
