import { expect, test } from 'vitest';
import { copyContents, hasVolumeCode, type OperationRecord, parseReplication, reasonCodeOf } from '../src/index.ts';

test('the codes of a report are kept apart from its cause, however long that is', () => {
  expect(parseReplication('broken: no link [code=incomplete,peer-error]')).toEqual({
    state: 'broken',
    cause: 'no link',
    codes: ['incomplete', 'peer-error'],
  });
  expect(parseReplication(`broken: ${'x'.repeat(400)} [code=disk-failed]`)?.codes).toEqual(['disk-failed']);
});

test.for([
  ['the disk has failed', 'disk-failed', 'nothing'],
  ['no disk has the copy 1: /dev/vdb is missing', 'disk-missing', 'nothing'],
  ['cannot attach /dev/vdb: busy', 'cannot-attach', 'unknown'],
  ['incomplete, and not connected to n2', 'incomplete', 'part'],
  ['outdated, and cannot connect, because of an error on n2: no address', 'peer-error', 'all'],
  ['cannot connect to n2: no address', 'local-error', 'all'],
  ['cannot be promoted: mount is missing', 'not-promotable', 'all'],
] as const)('"%s" has the code %s', ([cause, code, contents]) => {
  const replication = parseReplication(`broken: ${cause} [code=${code}]`) ?? {};
  expect([hasVolumeCode(replication, code), copyContents(replication)]).toEqual([true, contents]);
});

test('the text has no meaning', () => {
  expect(copyContents(parseReplication('broken: the disk has failed [code=disconnected]'))).toBe('all');
  const record = { exitReason: 'the health check could not run' } as OperationRecord;
  expect(reasonCodeOf(record)).toBeUndefined();
  expect(reasonCodeOf({ ...record, other: { 'systole-reason': 'own' } })).toBe('own');
});
