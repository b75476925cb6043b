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
    [`crm_attribute -t crm_config -n hook-value -v round${round}`],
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
  expect(await cluster.shell('apply -', definitions)).toBeUndefined();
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
  ['apply of a file without state', ({ cluster }) => cluster.shell('apply -', definitions)],
  ['apply of a saved file', ({ cluster, files }) => cluster.shell('apply -', files.text)],
  ['load replace of a file without state', ({ cluster }) => cluster.shell('configure load replace -', definitions)],
  ['load replace of a saved file', ({ cluster, files }) => cluster.shell('configure load replace -', files.text)],
  ['load push of a saved file', ({ cluster, files }) => cluster.shell('configure load push -', files.text)],
  ['cib import', ({ cluster, files }) => cluster.shell('cib import -', files.xml)],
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
  expect(await cluster.shell('apply -', files.text.replace('site=east', 'site=west'))).toBeUndefined();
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
