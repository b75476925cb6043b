import { emptyCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { operations } from '../../../src/commands/resource/resource.ts';
import { Context } from '../../../src/shell/context.ts';
import { readOptions } from '../../../src/shell/options.ts';
import { quietTerminal } from '../../support.ts';

/** The output of `resource operations` for a start with this result. */
async function recorded(status: number, exitCode: number): Promise<string> {
  let output = '';
  const terminal = { ...quietTerminal, out: (text: string) => void (output += text) };
  const context = new Context(readOptions([]).options, terminal, '/nowhere');
  const record = { id: 'web_last_0', operation: 'start', intervalMs: 0, callId: 5, exitCode, status };
  const state = { id: '1', name: 'n1', history: [{ id: 'web', operations: [record] }] };
  const cib = { ...emptyCib, status: { ...emptyCib.status, nodes: [state] } };
  Object.defineProperty(context, 'client', { value: { cib: () => Promise.resolve(cib) } });
  await operations(context, ['web']);
  return output.trim();
}

test.each([
  [2, 1, 'timed out'],
  [5, 5, 'not on this node'],
  [7, 5, 'not installed'],
  [10, 1, 'no fence device'],
  [0, 7, 'not running'],
  [4, 5, 'not installed'],
  [4, 2, 'invalid parameter'],
  [0, 190, 'degraded'],
])('an operation with status %i and exit code %i is described as in the logs: %s', async (status, exitCode, words) => {
  expect(await recorded(status, exitCode)).toMatch(new RegExp(`^n1 +web +start +${words}$`));
});
