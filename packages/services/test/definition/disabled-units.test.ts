/** An undo of `service add` enables its units again, and never so that a boot would start a second copy. */
import { emptyConfiguration } from '@systole/cib';
import { newProcedure } from '@systole/procedures/driven-record';
import { expect, test } from 'vitest';
import { disabledBy, unitsToEnable } from '../../src/definition/disabled-units.ts';
import { added, service } from './support.ts';

const outside = [
  { target: { unit: 'php.service' }, enabled: [] },
  { target: { unit: 'wiki.service' }, enabled: ['n1', 'n2'] },
];
const claim = { kind: 'service-add', node: 'n1', command: 'service add wiki', input: { name: 'wiki', outside } };
const disabled = disabledBy(newProcedure(claim, { runId: 'run', user: 'root', holder: 'n1' }, 0));
const rows = [{ version: { adminEpoch: 0, epoch: 2, updates: 0 }, at: 0, user: 'root', ...(disabled && { disabled }) }];
const wiki = (option: string) => added(service(`wiki --unit php --unit wiki ${option}`)).configuration;

test.for([
  ['--no-data', ['n2'], ['n2']],
  ['--no-data', ['n3'], ['n3']],
  ['--no-data', [], []],
  ['--no-data', ['n1', 'n2'], []],
  ['--stateless', ['n1', 'n2', 'n3'], ['n1', 'n2']],
] as const)('a service with %s that runs on %j is enabled on %j', ([option, active, nodes]) => {
  expect(unitsToEnable(rows, [wiki(option), emptyConfiguration], () => active)).toEqual([
    { service: 'wiki', unit: 'wiki.service', nodes },
  ]);
});

test('a unit that the cluster still runs, or had already given up, is left alone', () => {
  const other = added(service('notes --unit wiki --no-data')).configuration;
  expect(unitsToEnable(rows, [wiki('--no-data'), other], () => ['n1'])).toEqual([]);
  expect(unitsToEnable(rows, [emptyConfiguration, emptyConfiguration], () => ['n1'])).toEqual([]);
});
