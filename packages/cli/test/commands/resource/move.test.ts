import type { StatusReport } from '@systole/api';
import { expect, test } from 'vitest';
import { placesOf } from '@systole/language/edits/move';
import { resource } from '../../../../diagnostics/test/status-report.ts';

test('a move applies to the promoted instance of a promotable clone, and to all instances of other clones', () => {
  const row = (name: string, role: string): StatusReport['resources'][number] =>
    resource('db', { nodes: [name], role, within: 'dbs' });
  expect(placesOf([row('n1', 'Unpromoted'), row('n2', 'Promoted')], 'dbs')).toEqual(['n2']);
  expect(placesOf([row('n1', 'Unpromoted')], 'dbs')).toEqual([]);
  expect(placesOf([row('n1', 'Started'), row('n2', 'Started')], 'dbs')).toEqual(['n1', 'n2']);
});
