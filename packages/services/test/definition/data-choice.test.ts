/** A service that runs on one node says where its data is, and `--local-data` finds the node. */
import type { Installation } from '@systole/api';
import { dataNodeOf } from '@systole/cib';
import { expect, test } from 'vitest';
import { readNewService } from '../../../cli/src/commands/service/request.ts';
import { cluster as configured, fence } from '../../../status/test/resilience-support.ts';
import { withFirstDataNode, withKeptDataNode } from '../../src/definition/data-choice.ts';
import { withChangedService } from '../../src/definition/apply.ts';
import { definitionOf } from '../../src/definition/stored.ts';
import type { DefineCommand } from '../../src/planning/command.ts';
import { plannedAll } from '../planning/support.ts';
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

function planned(line: string, stateDirectories: readonly string[], more: Partial<DefineCommand> = {}) {
  const command = { ...readNewService(`wiki --unit wiki${line}`.split(' ')), ...more };
  return plannedAll(configured([fence]), [command], { found: { stateDirectories } })[0];
}

const refusal = (text: string) => ({
  code: 'refused',
  message: expect.stringContaining(text),
  details: expect.anything(),
});

test('without a choice, the command refuses, and what was found is only a suggestion', () => {
  expect(planned('', ['/var/lib/wiki'])).toHaveProperty('refusal', refusal('--data /var/lib/wiki --disk DEVICE'));
  expect(planned('', [])).toHaveProperty('refusal', refusal('specify where it keeps its data'));
  expect(planned('', [], { mayAsk: true, isForced: true })).toHaveProperty('refusal', refusal('wiki was not added'));
  for (const option of ['stateless', 'no-data', 'local-data', 'shared-data'])
    expect(planned(` --${option}`, ['/var/lib/wiki'])).toHaveProperty('plan.action', 'added');
});

test('on a terminal, the refusal has a question', () => {
  expect(planned('', [], { mayAsk: true })).toHaveProperty('refusal.choice.answers', [
    { word: 'cancel' },
    ...['local-data', 'shared-data', 'no-data'].map((word) => ({ word, options: { [word]: true } })),
  ]);
});
