/** Only agents, and the commands that are made for it, change the record of which copy is current. */
import { soleCopyId, soleCopyOf } from '@systole/cib';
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
  const rule = (nonce: string, score = '-INFINITY'): string =>
    `<rule id="${id}-${nonce}-since-5" role="Promoted" score="${score}"><expression id="${id}-node-at-7" attribute="#uname" operation="ne" value="n1"/></rule>`;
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
  const holderIn = ({ nodes }: OperatedCluster) => soleCopyOf(nodes.node('n1').cib.configuration, { name: 'wiki' });
  const withVolume = () =>
    clusterWith(`primitive wiki ocf:test:any
primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=100 minor=100 port=7800 secret=s3cret \
  copies="n1,10.0.0.1,AAAAAAAAAAAAAAAA,/dev/vdb n2,10.0.0.2,BBBBBBBBBBBBBBBB,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start`);

  test('has a record that its agent can create, renew and delete with cibadmin, and an operator cannot', async () => {
    const cluster = await withVolume();
    for (const [line, holder] of [
      [create, 'n1'],
      [replace(rule('b')), 'n1'],
      [remove, undefined],
    ] as const) {
      expect(await cluster.tool(line)).toMatch(refused);
      expect(await cluster.tool(line, id)).toBeUndefined();
      expect(holderIn(cluster)).toBe(holder);
    }
  });

  test('keeps the effect of its record', async () => {
    const cluster = await withVolume();
    await cluster.tool(create, id);
    expect(await cluster.tool(replace(rule('a', '0')))).toMatch(refused);
    expect(await cluster.tool(['cibadmin', '-M', '-X', `<rsc_location id="${id}" rsc="other"/>`])).toMatch(refused);
    expect(await cluster.shell(`--force configure delete ${id}`)).toMatch(refused);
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

describe.for([
  [
    'pgsql params node_list="n1 n2"',
    (node: string) => [
      `crm_attribute -N ${node === 'n1' ? 'n2' : 'n1'} -l forever -n db-data-status -v DISCONNECT`,
      `crm_attribute -N ${node} -l forever -n db-data-status -v LATEST`,
    ],
  ],
  ['redis', (node: string) => [`crm_attribute -t crm_config -n systole_db_REPL_INFO -v primary=${node}`]],
  ['mariadb', (node: string) => [`crm_attribute -t crm_config -n systole_db_REPL_INFO -v primary=${node}`]],
] as const)('a database of ocf:systole:%s', ([agent, recording]) => {
  async function afterFailover() {
    const cluster = await clusterWith(`primitive db ocf:systole:${agent}\nclone dbs db meta promotable=true`);
    const record = async (node: string): Promise<void> => {
      for (const line of recording(node)) expect(await cluster.tool(line, 'db:0')).toBeUndefined();
    };
    await record('n1');
    const xml = (await cluster.shell('cib export')) ?? cluster.output.out;
    const { epoch } = cluster.nodes.node('n1').cib.version;
    await cluster.shell('configure primitive extra ocf:test:any');
    await record('n2');
    return { cluster, xml, epoch };
  }

  test('does not get an earlier record from an operator', async () => {
    const { cluster, xml } = await afterFailover();
    expect(await cluster.tool(replacingWith(xml))).toMatch(refused);
    expect(await cluster.tool(recording('n1').at(-1) ?? '')).toMatch(refused);
  });

  test('can be forced, restored and deleted', async () => {
    const { cluster, xml, epoch } = await afterFailover();
    expect(await cluster.shell('node attribute n2 set db-data-status FORCED')).toBeUndefined();
    expect(await cluster.shell('--force configure undo')).toBeUndefined();
    expect(await cluster.shell(`--force history restore ${epoch}`)).toBeUndefined();
    expect(await cluster.shell('--force cib import -', xml)).toBeUndefined();
    expect(await cluster.shell('--force configure delete dbs db')).toBeUndefined();
  });
});
