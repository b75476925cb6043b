import { expect, test } from 'vitest';
import { markLog } from '../../../src/commands/service/report.ts';

test('a failed reload shows only what was logged after it began', async () => {
  const journal = ['2020-01-01T00:00:00+00:00 old release'];
  const file = ['old request'];
  const logs = [journal, file].map((lines, index) => ({ node: 'n1', resource: 'web', source: `log${index}`, lines }));
  const readLog = await markLog({ getResourceLogs: () => Promise.resolve({ logs, missing: [] }) }, 'web', 'n1');
  expect(await readLog()).toBe('');
  journal.push(`${new Date().toISOString()} syntax error`);
  file.push('cannot bind');
  expect(await readLog()).toMatch(
    /^\nThe log on n1 \(log0\):\n.* syntax error\nThe log on n1 \(log1\):\n {2}cannot bind$/,
  );
});
