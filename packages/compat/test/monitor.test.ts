/** The parts of `crm_mon`'s output that agents, monitoring and scripts rely on. */
import { type Cib, importCib } from '@systole/cib';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { startingCib } from './differential/cluster.ts';
import { VirtualContext } from './virtual-context.ts';

let context: VirtualContext;
beforeEach(() => {
  context = new VirtualContext();
});

const run = (...argv: readonly string[]): Promise<CommandOutput> =>
  runAgentCommand({ program: 'crm_mon', instance: '', argv }, context);
const out = async (...argv: readonly string[]): Promise<string> => (await run(...argv)).out.join('\n');

/** Changes one node of the virtual cluster. */
function withNode(name: string, change: Partial<Cib['status']['nodes'][number]>): void {
  const { cib } = context;
  const nodes = cib.status.nodes.map((node) => (node.name === name ? { ...node, ...change } : node));
  context.cib = { ...cib, status: { ...cib.status, nodes } };
}

describe('XML', () => {
  test('has attributes in the order that agents search for', async () => {
    const xml = await out('-1', '--output-as=xml');
    // The patterns of redis, galera and pgsql.
    expect(xml).toMatch(
      /resource.*id="db".* role="(Promoted|Master)".* active="true".* orphaned="false".* failed="false"/,
    );
    expect(xml).toMatch(/<node name="beta" .* online="true"/);
    expect(xml.startsWith('<pacemaker-result ')).toBe(true);
    expect(await out('-1X')).toContain('<crm_mon version="2.1.5">');
  });

  test('lists the nodes and the DC without building the status report', async () => {
    const status = vi.spyOn(context, 'status');
    const xml = await out('--output-as=xml', '--exclude=all', '--include=nodes');
    expect(xml).toMatch(/<node name="beta" .* pending="false" unclean="false" .* is_dc="true"/);
    expect(status).not.toHaveBeenCalled();
  });

  test('contains what exporters read: counts, options, the last change, and clones with their instances', async () => {
    context.lastChange = () => ({
      at: Date.UTC(2026, 0, 2, 3, 4, 5) / 1000,
      user: 'anna',
      command: 'configure commit',
    });
    const xml = await out('-X', '--inactive');
    expect(xml).toContain('<nodes_configured number="2"/>');
    expect(xml).toContain('<resources_configured number="3" disabled="0" blocked="0"/>');
    expect(xml).toMatch(/<cluster_options stonith-enabled="true" .* maintenance-mode="false"/);
    expect(xml).toContain('<last_change time="Fri Jan  2 03:04:05 2026" user="anna" client="configure commit"');
    expect(xml).toMatch(/<clone id="dbs" multi_state="true" .*>\n\s+<resource id="db" /);
    expect(xml).toMatch(/<resource_history id="db" orphan="false" migration-threshold="1000000">/);
  });

  test('lists fail counts, attributes and failures', async () => {
    const pairs = [
      { name: 'fail-count-db#monitor_10000', value: '2' },
      { name: 'last-failure-db#monitor_10000', value: '1767225600' },
      { name: 'pingd', value: '100' },
    ];
    withNode('beta', { transientAttributes: [{ pairs }] });
    const xml = await out('--output-as=xml');
    expect(xml).toContain('fail-count="2" last-failure="Thu Jan  1 00:00:00 2026"');
    expect(xml).toContain('<attribute name="pingd" value="100"/>');
    expect(xml).not.toContain('<attribute name="fail-count');
  });

  test('can be limited to one node, one resource, or some sections', async () => {
    const one = await out('--output-as=xml', '--node', 'alpha', '--resource', 'web');
    expect(one).toContain('<resource id="web"');
    expect(one).not.toMatch(/id="db"|<node name="beta" [^>]*online/);
    const nodes = await out('--output-as=xml', '--include=none,nodes');
    expect(nodes).toContain('<nodes>');
    expect(nodes).not.toMatch(/<resources>|<node_history>|<cluster_options/);
    expect(await run('--output-as=xml', '--exclude', 'nodse')).toMatchObject({
      code: 64,
      out: expect.arrayContaining([expect.stringContaining('unknown section &quot;nodse')]) as unknown,
    });
  });
});

test('HTML has the title and stylesheet that were asked for, and escapes the status', async () => {
  const page = await out('--output-as=html', '--html-title=A&B', '--html-stylesheet=ha.css', '-i30', '-R');
  expect(page).toContain('content="30"><title>A&amp;B</title><link rel="stylesheet" href="ha.css">');
  expect(page).toContain('  * Node alpha (1): online, feature set 3.19.0');
});

describe('text', () => {
  test("uses Pacemaker's wording", async () => {
    const shown = await out('-1');
    expect(shown).toContain('  * Current DC: beta (version 2.1.5-systole) - partition with quorum');
    expect(shown).toContain('  * Online: [ alpha beta ]');
    expect(shown).toContain('Active Resources:\n  * Clone Set: dbs [db] (promotable):\n    * Promoted: [ beta ]');
    expect(await out('-1r')).toContain('    * Stopped: [ alpha ]');
    expect(await out('-1nr')).toContain(
      '  * Node beta: online:\n    * Resources:\n      * db\t(ocf:heartbeat:redis):\t Promoted',
    );
  });

  test('hides and adds sections', async () => {
    expect(await out('-1', '-D')).toMatch(/^Node List:/);
    expect(await out('-1', '-f')).toContain('Migration Summary:');
    expect(await out('-1', '-c', '-L')).toContain('Tickets:\n  * gold: granted');
    expect(await out('-1', '-t')).toContain('      * (4) promote: rc=0 (ok)');
    expect(await out('-1', '-b', '-D')).toContain('Clone Set: dbs');
  });

  test('reports node problems, also in the one-line status', async () => {
    expect(await run('-s')).toMatchObject({
      code: 0,
      out: ['CLUSTER OK: 2 nodes online, 3 resource instances configured'],
    });
    withNode('alpha', { transientAttributes: [{ pairs: [{ name: 'standby', value: 'true' }] }] });
    expect(await run('-s')).toMatchObject({
      code: 0,
      out: ['CLUSTER OK: 1 node online, 1 standby node, 3 resource instances configured'],
    });
    withNode('beta', { inCluster: 'false', controller: 'offline' });
    expect(await out('-1r')).toMatch(/ {2}\* Node alpha: standby\n {2}\* Node beta: UNCLEAN \(offline\)/);
    expect(await run('-s')).toMatchObject({ code: 1, out: ['CLUSTER WARN: offline node: beta'] });
  });
});

test.for(['text', 'xml'])('--group-by-node lists the whole group of a selected member as %s', async (format) => {
  const imported = importCib(startingCib);
  if (!imported.ok) throw new Error(imported.error.message);
  context.cib = imported.value.cib;
  const nodes = await out('-1', '-n', '--resource=fs', '--include=none,nodes', `--output-as=${format}`);
  expect(nodes.match(/(?<=\* )\w+(?=\t)|(?<=<resource id=")\w+/g)).toEqual(['fs', 'app']);
});

test('prints a version, and rejects unknown formats', async () => {
  expect(await out('--version')).toMatch(/^Pacemaker 2\.1\.5/);
  expect(await run('--output-as=json')).toMatchObject({ code: 1 });
});
