import { expect, test } from 'vitest';
import { markLog } from '../../src/execution/logs.ts';
import { answered } from '../planning/support.ts';

test('a failed reload shows only what was logged after it began', () => {
  const journal = ['2020-01-01T00:00:00+00:00 old release'];
  const file = ['old request'];
  const logs = [journal, file].map((lines, index) => ({ node: 'n1', resource: 'web', source: `log${index}`, lines }));
  const reply = () => ({ logs, missing: [] });
  const readLog = answered(markLog('web', 'n1', Date.now()), reply);
  expect(answered(readLog(), reply)).toBe('');
  journal.push(`${new Date().toISOString()} syntax error`);
  file.push('cannot bind');
  expect(answered(readLog(), reply)).toMatch(
    /^\nThe log on n1 \(log0\):\n.* syntax error\nThe log on n1 \(log1\):\n {2}cannot bind$/,
  );
});
