import { exportCib, importCib } from '@systole/cib';
import { beforeEach, describe, expect, test } from 'vitest';
import type { CommandOutput } from '../src/call/command-context.ts';
import { runAgentCommand } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

let context: VirtualContext;
const run = (line: string, ...more: readonly string[]): Promise<CommandOutput> =>
  runAgentCommand({ program: 'crm_simulate', instance: '', argv: [...line.split(' '), ...more] }, context);
const text = async (line: string): Promise<string> => (await run(line)).out.join('\n');

/** Lets `web` start on alpha, so that there is something to move and to fail. */
beforeEach(async () => {
  context = new VirtualContext();
  const { configuration } = context.cib;
  const options = [{ id: 'o', pairs: [{ id: 'o-f', name: 'fencing-enabled', value: 'false' }] }];
  const constraints = [
    { kind: 'location', id: 'prefer', resource: 'web', node: 'alpha', score: 50, rules: [] },
  ] as const;
  context.cib = { ...context.cib, configuration: { ...configuration, options, constraints } };
  const settled = importCib((await run('-LS -O after')).writes?.get('after') ?? '');
  if (!settled.ok) throw new Error(settled.error.message);
  context.cib = settled.value.cib;
});

describe('crm_simulate', () => {
  test('prints only the status unless it is asked to plan', async () => {
    expect(await text('-L')).toMatch(/^Current cluster status:\n[^]*\* web\t.*Started alpha/u);
    expect(await text('-L')).not.toContain('Transition Summary');
    expect(await text('-LR')).toMatch(/\nTransition Summary:$/u);
  });

  test('moves a resource off a node that goes down, without changing the cluster', async () => {
    const report = await text('-LS --node-down alpha');
    expect(report).toContain('  * Taking node alpha offline');
    expect(report).toMatch(/\* Start +web +\( +beta \)/u);
    expect(report).toMatch(/Revised Cluster Status:[^]*OFFLINE: \[ alpha \][^]*web\t.*Started beta/u);
    expect(context.requests).toEqual([]);
  });

  test('recovers from an injected failure, and stops at an action that is made to fail', async () => {
    const failure = '-LSc -i web_asyncmon_0@alpha=1';
    expect(await text(failure)).toMatch(/\* Recover +web[^]*web: migration-threshold=1000000 fail-count=1 /u);
    const blocked = await text(`${failure} -F web_stop_0@alpha=1`);
    expect(blocked).toMatch(/Revised[^]*web\t.*FAILED alpha \(blocked\)/u);
    expect(blocked).not.toMatch(/Resource action: web +start/u);
  });

  test('stops resources when quorum is lost', async () => {
    expect(await text('-LR --quorum false')).toMatch(/\* Stop +web .*because this partition has no quorum/u);
  });

  test('prints scores as plain lines, and nothing else with --quiet', async () => {
    const { out } = await run('-LsQ');
    expect(out).toContain('pcmk__primitive_assign: web allocation score on alpha: 50');
    expect(out.filter((line) => !line.includes(' score on '))).toEqual([]);
  });

  test('reports in XML', async () => {
    const xml = await text('-LSs --node-down alpha --output-as=xml');
    expect(xml).toContain('<modify_node action="Offline" node="alpha"/>');
    expect(xml).toContain('<node_weight function="pcmk__primitive_assign" node="beta" score="0" id="web"/>');
    expect(xml).toContain('<rsc_action action="start" resource="web" node="beta"/>');
  });

  test('saves the input after the events, the result, and the graph in both formats', async () => {
    const { writes = new Map<string, string>() } = await run('-LS -d alpha -I in -O out -G graph -D dot');
    expect(writes.get('in')).not.toContain('web_start_0');
    expect(writes.get('out')).toContain('web_start_0');
    expect(writes.get('graph')).toMatch(/operation_key="web_start_0" on_node="beta"/u);
    expect(writes.get('dot')).toContain('"web_start_0 beta" [');
  });

  test('never stores a simulation in the running cluster', async () => {
    expect((await run('-L --in-place -d alpha')).errors).toEqual([expect.stringContaining('was not changed')]);
    expect(context.requests).toEqual([]);
  });

  test.for([
    ['-LS -d gamma', 1],
    ['-LS -i web', 1],
    ['-LS -q maybe', 1],
    ['-LS -F web', 64],
    ['-LS -t yesterday', 64],
    ['-LS --profile .', 3],
  ] as const)('refuses %s', async ([line, code]) => {
    expect(await run(line)).toMatchObject({ code, out: [] });
  });

  test('refuses a CIB that breaks its schema', async () => {
    const order = '<rsc_order id="wrong" first="web" then="dbs" first-action="break"/></constraints>';
    const cib = exportCib(context.cib).replace('</constraints>', order);
    expect(await run('-S --cib-text', cib)).toMatchObject({ code: 78 });
  });
});
