import { expect, test } from 'vitest';
import { memberDeparted } from '../src/contract/reports.ts';

test('the report of a lost node promises fencing only if it is enabled', () => {
  const lost = { name: 'n1', incarnation: 1, cause: 'lost' } as const;
  expect(memberDeparted(lost, true).text).toContain('must be fenced');
  expect(memberDeparted(lost, false).text).toContain('fencing is disabled');
});
