/** What agents and hooks write survives everything that replaces the configuration, and no old value comes back. */
import { expect, test } from 'vitest';
import { OperatedCluster } from './operated-cluster.ts';

const definitions = `
property fencing-enabled=false site=east
primitive db ocf:test:any
node n1 attributes rack=1
`;

const ban = (id: string): readonly string[] => [
  ...'cibadmin -C -o constraints -X'.split(' '),
  `<rsc_location id="${id}" rsc="db" node="n3" score="-INFINITY"/>`,
];

/** Writes the state of round 1 or 2. Each round has constraints of its own, and deletes those of the other. */
async function writeState(cluster: OperatedCluster, round: number): Promise<void> {
  const calls: readonly (readonly [string | readonly string[], instance?: string])[] = [
    [`crm_attribute -t crm_config -s SAPHanaSR -n hana_h1_site_srHook_B -v round${round}`],
    [`crm_attribute -t crm_config -n db-source -v round${round}`, 'db'],
    [`crm_attribute -N n2 -l forever -n db-position -v round${round}`, 'db'],
    [ban(`drbd-fence-by-handler-round${round}`)],
    [ban(`lagging-round${round}`), 'db'],
    ...(round === 2 ? ['drbd-fence-by-handler', 'lagging'] : []).map(
      (id) => [['cibadmin', '-D', '-X', `<rsc_location id="${id}-round1"/>`]] as const,
    ),
  ];
  for (const [line, instance] of calls) expect(await cluster.tool(line, instance)).toBeUndefined();
}

const stateOf = ({ configuration }: OperatedCluster): readonly string[] => configuration.match(/round\d/g) ?? [];
const newState = Array.from({ length: 5 }, () => 'round2');

async function prepared() {
  const cluster = new OperatedCluster();
  expect(await cluster.shell('apply --prune -', definitions)).toBeUndefined();
  await writeState(cluster, 1);
  const saved = async (line: string): Promise<string> => (await cluster.shell(line)) ?? cluster.output.out;
  const files = { text: await saved('configure save -'), xml: await saved('cib export') };
  const { epoch } = cluster.nodes.node('n1').cib.version;
  await cluster.shell('configure primitive extra ocf:test:any');
  await writeState(cluster, 2);
  return { cluster, files, epoch };
}

type Prepared = Awaited<ReturnType<typeof prepared>>;

test.for<readonly [string, (given: Prepared) => Promise<unknown>]>([
  ['apply of a file without state', ({ cluster }) => cluster.shell('apply --prune -', definitions)],
  ['apply of a saved file', ({ cluster, files }) => cluster.shell('apply --prune -', files.text)],
  [
    'load replace of a file without state',
    ({ cluster }) => cluster.shell('configure load replace - --prune', definitions),
  ],
  [
    'load replace of a saved file',
    ({ cluster, files }) => cluster.shell('configure load replace - --prune', files.text),
  ],
  ['load push of a saved file', ({ cluster, files }) => cluster.shell('configure load push - --prune', files.text)],
  ['cib import', ({ cluster, files }) => cluster.shell('cib import - --prune', files.xml)],
  ['configure undo', ({ cluster }) => cluster.shell('configure undo')],
  ['history restore', ({ cluster, epoch }) => cluster.shell(`history restore ${epoch}`)],
  ["the console's undo", ({ cluster, epoch }) => cluster.console({ undo: epoch })],
])('%s changes the definitions and keeps the state', async ([, replace]) => {
  const given = await prepared();
  expect(await replace(given)).toBeUndefined();
  expect(given.cluster.configuration).not.toContain('extra');
  expect(stateOf(given.cluster)).toEqual(newState);
});

test('a saved file is no drift, and each value that is ignored is named', async () => {
  const { cluster, files } = await prepared();
  await cluster.shell('configure delete extra');
  expect(await cluster.shell('diff -', files.text)).toBeUndefined();
  expect(cluster.output.error.match(/ignored .*round1/g)).toHaveLength(5);
  expect(await cluster.shell('apply --prune -', files.text.replace('site=east', 'site=west'))).toBeUndefined();
  expect(cluster.configuration).toContain('site=west');
});

test('saved definitions have no state, and applying them changes nothing', async () => {
  const { cluster } = await prepared();
  await cluster.console({ lines: ['node standby n1', 'resource stop extra', 'resource ban db n2', 'maintenance on'] });
  await cluster.shell('configure save --definitions -');
  const text = cluster.output.out;
  expect(text).toMatch(/rack=1[^]*extra[^]*site=east/);
  expect(text).not.toMatch(/round|agent-state|standby|target-role|cli-|maintenance|n2/);
  expect(await cluster.shell('diff -', text)).toBeUndefined();
});

test('an operator can delete the state, and undo that', async () => {
  const { cluster } = await prepared();
  await cluster.shell('configure delete drbd-fence-by-handler-round2');
  expect(stateOf(cluster)).toHaveLength(4);
  await cluster.shell('configure undo');
  expect(stateOf(cluster)).toEqual(newState);
  expect(cluster.configuration).toContain('extra');
});

test('a cluster without resources takes the state from the file', async () => {
  const { files } = await prepared();
  const cluster = new OperatedCluster();
  expect(await cluster.shell('cib import -', files.xml)).toBeUndefined();
  expect(stateOf(cluster)).toEqual(newState.map(() => 'round1'));
});

test.for(['-n release', '-n hana_h1_mode', '-N n1 -l forever -n hana_h1_site', '-N n2 -l forever -n db-position'])(
  "undo reverts an operator's crm_attribute %s, and keeps what an agent has written since",
  async (address) => {
    const { cluster } = await prepared();
    const before = cluster.configuration;
    expect(await cluster.tool(`crm_attribute ${address} -v manual`)).toBeUndefined();
    await cluster.tool('crm_attribute -n db-source -v round3', 'db');
    expect(await cluster.shell('configure undo')).toBeUndefined();
    expect(cluster.configuration).toBe(before.replace('db-source=round2', 'db-source=round3'));
  },
);

test('undo after a restart does not revert an older change', async () => {
  const { cluster } = await prepared();
  expect(await cluster.shell('resource restart extra')).toBeUndefined();
  expect(await cluster.shell('configure undo')).toMatch(/resource restart extra.* nothing to undo/);
  expect(cluster.configuration).toContain('extra');
});

test('load update sets the values that an operator wrote, but not those of a saved file', async () => {
  const { cluster, files } = await prepared();
  for (const site of ['A', 'B'])
    await cluster.shell(
      'configure load update -',
      `node n1 attributes hana_h1_site=${site}\nproperty hana_h1_mode=${site}`,
    );
  expect(cluster.configuration).toMatch(/hana_h1_site=B[^]*hana_h1_mode=B/);
  expect(await cluster.shell('configure load update -', files.text)).toBeUndefined();
  expect(stateOf(cluster)).toEqual(newState);
});

test('apply keeps a custom property that the file omits, and sets one that it has', async () => {
  const { cluster } = await prepared();
  await cluster.tool('crm_attribute -n release -v 42');
  await cluster.shell('apply --prune -', definitions);
  expect(cluster.configuration).toContain('release=42');
  await cluster.shell('apply --prune -', definitions.replace('site=east', 'release=43'));
  expect(cluster.configuration).toContain('release=43');
});

const replicated = (primitive: string, clone: string): string => `
property fencing-enabled=false
primitive ${primitive} ocf:test:any params drbd_resource=r0
clone ${clone} ${primitive} meta promotable=true target-role=Stopped
`;

test.for([
  ['apply --prune -', replicated('disk', 'mirrors')],
  ['apply --prune -', replicated('mirror', 'mirrors')],
  ['configure load replace -', replicated('disk', 'mirrors')],
  ['configure rename disks mirrors', ''],
] as const)(
  "renaming a clone with %s keeps DRBD's constraint, with the id that its handler removes",
  async ([line, file]) => {
    const cluster = new OperatedCluster();
    await cluster.shell('apply --prune -', replicated('disk', 'disks'));
    await cluster.tool(ban('drbd-fence-by-handler-r0-disks').map((word) => word.replace('"db"', '"disks"')));
    expect(await cluster.shell(line, file)).toBeUndefined();
    expect(cluster.configuration.match(/drbd-fence.*/g)).toEqual(['drbd-fence-by-handler-r0-mirrors mirrors -inf: n3']);
  },
);
