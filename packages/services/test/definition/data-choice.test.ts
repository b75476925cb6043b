/** A service that runs on one node says where its data is, and `--local-data` finds the node. */
import type { Installation } from '@systole/api';
import { dataNodeOf } from '@systole/cib';
import { expect, test } from 'vitest';
import { withDataChoice } from '../../../cli/src/commands/service/local-data.ts';
import { Context } from '../../../cli/src/shell/context.ts';
import { readOptions } from '../../../cli/src/shell/options.ts';
import { quietTerminal } from '../../../cli/test/support.ts';
import { withFirstDataNode, withKeptDataNode } from '../../src/definition/data-choice.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import { added, change, node, service, surveyed } from './support.ts';

const cluster = { node: 'n2', nodes: [{ name: 'n1' }, { name: 'n2' }, { name: 'n3', standby: true }] } as const;
const [idle, running, stored] = [{}, { isRunning: true }, { hasStoredData: true }];

function firstNode(line: string, ...found: readonly Partial<Installation>[]): string | undefined {
  const request = service(`wiki --unit wiki --local-data${line}`);
  const nodes = found.map((one, index) => node(`n${index + 1}`, one));
  return dataNodeOf(added(withFirstDataNode(request, surveyed(request, nodes), cluster)).configuration, 'wiki');
}

test('a new service stays where its data is, or else on the node of the command', () => {
  expect(firstNode('', idle, idle)).toBe('n2');
  expect(firstNode('', running, running)).toBe('n2');
  expect(firstNode('', running, idle)).toBe('n1');
  expect(firstNode('', stored, idle)).toBe('n1');
  expect(firstNode('', { ...running, ...stored }, stored)).toBe('n1');
  expect(firstNode(' --data-from n1', stored, stored)).toBe('n1');
});

test('the command does not guess between two nodes that may have data', () => {
  expect(() => firstNode('', stored, stored)).toThrow('wiki may have data on n1, n2');
  expect(() => firstNode('', stored, running)).toThrow('--data-from NODE');
  expect(() => firstNode('', idle, idle, stored)).toThrow('n3, which is in standby');
  expect(() => firstNode(' --data-from n9', idle)).toThrow('there is no node "n9"');
});

test.for([
  '--local-data --no-data',
  '--shared-data --local-data',
  '--local-data --stateless',
  '--shared-data --data /srv --disk /dev/vdb',
  '--local-data --data /srv --disk /dev/vdb',
])('%s is a contradiction', (options) => {
  expect(() => service(`wiki --unit wiki ${options}`)).toThrow('contradicts');
});

test('"service set" keeps the node, and only another declaration releases it', () => {
  const { configuration } = added(service('wiki --unit wiki --local-data --data-from n1'));
  const set = (line: string) => {
    const request = withKeptDataNode(change(configuration, `wiki ${line}`), 'n1', cluster);
    return withChangedService(configuration, request, surveyed(request));
  };
  for (const line of ['--local-data', '--unit other', '--ip 10.0.0.100'])
    expect(dataNodeOf(set(line), 'wiki')).toBe('n1');
  expect(() => set('--local-data --data-from n2')).toThrow('systole service abandon-data wiki n2');
  expect(() => set('--unset local-data')).toThrow('specify where the data is instead');
  expect(JSON.stringify(set('--shared-data'))).not.toContain('data-node');
  expect(definitionOf(set('--no-data'), 'wiki')).toEqual({ units: ['wiki.service'], 'no-data': true });
});

function choose(line: string, stateDirectories: readonly string[], answer?: string, flags: readonly string[] = []) {
  const terminal = { ...quietTerminal, isInteractive: answer !== undefined, ask: () => Promise.resolve(answer ?? '') };
  const request = service(`wiki --unit wiki${line}`);
  const programs = surveyed(request, [node('n1', { stateDirectories })]);
  const context = new Context(readOptions(flags).options, terminal, '/nowhere');
  return withDataChoice(context, request, { programs, addresses: [], unchecked: [] });
}

test('without a choice, the command refuses, and what was found is only a suggestion', async () => {
  await expect(choose('', ['/var/lib/wiki'])).rejects.toThrow('--data /var/lib/wiki --disk DEVICE');
  await expect(choose('', [])).rejects.toThrow('specify where it keeps its data');
  await expect(choose('', [], 'no-data', ['--force'])).rejects.toThrow('wiki was not added');
  for (const option of ['stateless', 'no-data', 'local-data', 'shared-data'])
    await expect(choose(` --${option}`, ['/var/lib/wiki'])).resolves.toMatchObject({ name: 'wiki' });
});

test('on a terminal, it asks', async () => {
  const { configuration } = added(await choose('', [], 'shared-data'));
  expect(definitionOf(configuration, 'wiki')['shared-data']).toBe(true);
  await expect(choose('', [], 'cancel')).rejects.toThrow('wiki was not added');
});
