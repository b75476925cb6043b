import { expect, test } from 'vitest';
import { changesMissingIn, diff, emptyCib, originOf } from '../src/index.ts';

const run = { runId: 'service remove web', command: 'service remove web' };

test.for([
  ['service promote wiki n1', { type: 'service', verb: 'promote', service: 'wiki' }],
  ['service remove web: deleting web', { type: 'service', verb: 'remove', service: 'web', run }],
  ['undo to 7', { type: 'undo', epoch: 7 }],
  ['cibadmin --create', { type: 'cibadmin', action: 'create' }],
  ['cibadmin --delete-all', { type: 'cibadmin', action: 'delete' }],
  ['cibadmin --replace', { type: 'cibadmin', action: 'edit' }],
  ['crm_attribute position=2 on n1', { type: 'attribute', name: 'position' }],
  ['crm_attribute position=2 on n1 (operator)', { type: 'other' }],
  ['configure edit', { type: 'other' }],
] as const)('the origin of "%s" from an earlier release', ([command, origin]) => {
  expect(originOf({ command })).toEqual(origin);
});

test('a record is the same change on a member that has stored it without its origin', () => {
  const record = { version: emptyCib.version, at: 0 as never, user: 'root', inverse: diff(emptyCib, emptyCib) };
  const ours = { cib: emptyCib, records: [{ ...record, origin: { type: 'other' } as const }] };
  expect(changesMissingIn({ cib: emptyCib, records: [record] }, ours)).toEqual([]);
});
