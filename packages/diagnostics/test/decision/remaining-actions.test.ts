import { type Cib, emptyCib, type OperationRecord } from '@systole/cib';
import { expect, test } from 'vitest';
import { affectedBy, unrecoveredFailures } from '../../src/decision/remaining-actions.ts';
import { configured } from '../support.ts';

const record = (id: string, operation: string, lastChange: number, exitCode = 0, execMs = 0): OperationRecord => ({
  id,
  operation,
  intervalMs: 0,
  callId: 1,
  exitCode,
  status: 0,
  lastChange,
  execMs,
});

/** The start of `shop` began at 1000, and failed after 100 s. */
function afterFailedStart(last: OperationRecord): Cib {
  const pairs = [
    { name: 'fail-count-shop#start_0', value: '2' },
    { name: 'last-failure-shop#start_0', value: '1000' },
  ];
  const operations = [record('shop_last_failure_0', 'start', 1000, 1, 100_000), last];
  const history = [{ id: 'shop', agent: { class: 'lsb', type: 'shop' }, operations }];
  return {
    ...emptyCib,
    status: { ...emptyCib.status, nodes: [{ id: 'n1', transientAttributes: [{ pairs }], history }] },
  };
}

test.for([
  ['stopped after its failure', record('shop_last_0', 'stop', 1101), 2],
  ['started again', record('shop_last_0', 'start', 1105), 0],
  ['stopped long afterwards, for a move', record('shop_last_0', 'stop', 2000), 0],
] as const)('the unrecovered failures of a service that was %s', ([, last, expected]) => {
  expect(unrecoveredFailures(afterFailedStart(last), 'shop')).toBe(expected);
  expect(unrecoveredFailures(afterFailedStart(last), 'sho')).toBe(0);
});

test('a change affects groups and dependents, but not the other users of a clone', () => {
  const names = ['ip', 'web', 'cache', 'mail', 'fs'];
  const configuration = configured(`${names.map((id) => `primitive ${id} ocf:systole:dummy`).join('\n')}
group www ip web
clone fs-clone fs
order web-first web cache
colocation www-on-fs inf: www fs-clone
colocation mail-on-fs inf: mail fs-clone`);
  const affected = (id: string): readonly string[] =>
    names.filter((resource) => affectedBy(configuration, [id])({ operation: 'start', resource }));
  expect(affected('ip')).toEqual(['ip', 'web', 'cache']);
  expect(affected('cache')).toEqual(['cache']);
  expect(affected('fs')).toEqual(names);
  expect(affectedBy(configuration, ['cache'])({ operation: 'reboot', node: 'n1' })).toBe(true);
});
