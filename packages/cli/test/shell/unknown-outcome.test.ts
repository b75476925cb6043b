/** What the shell finds out of a change whose answer never came. */
import { SystoleError } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { Context } from '../../src/shell/context.ts';
import { readOptions } from '../../src/shell/options.ts';
import { findOut } from '../../src/shell/unknown-outcome.ts';
import { quietTerminal } from '../support.ts';

const command = 'configure primitive a ocf:systole:dummy';
const version = { adminEpoch: 0, epoch: 4, updates: 0 };

/** A daemon whose history gains the change only when what is asked later has its answer. */
function played(isStillToCome: boolean) {
  const terminal = quietTerminal;
  const context = new Context(readOptions(['status']).options, terminal, '/nowhere');
  const rows: object[] = [];
  const client = {
    status: () => Promise.resolve({ quorate: true, dc: 'n1' }),
    cib: () => Promise.resolve({ version }),
    change: () => {
      if (isStillToCome) rows.push({ version: { ...version, epoch: 5 }, command });
      return Promise.resolve({ text: '0.5.0' });
    },
    configurations: () => Promise.resolve(rows),
  };
  Object.defineProperty(context, 'client', { value: client });
  return findOut(context, { command, since: 4, cause: new SystoleError('timedOut', 'the daemon went; unknown') });
}

describe('a change whose answer never came', () => {
  test('that was still on its way is not called unmade', async () => {
    await expect(played(true)).resolves.toBe('0.5.0');
  });

  test('that is not in the history once all before has its place was not made', async () => {
    await expect(played(false)).rejects.toThrow('the change was not applied');
  });
});
