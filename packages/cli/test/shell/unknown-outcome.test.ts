/** How the shell determines the outcome of a change whose response was lost. */
import { SystoleError } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { Context } from '../../src/shell/context.ts';
import { readOptions } from '../../src/shell/options.ts';
import { findOut } from '../../src/shell/unknown-outcome.ts';
import { quietTerminal } from '../support.ts';

const command = 'configure primitive a ocf:systole:dummy';
const version = { adminEpoch: 0, epoch: 4, updates: 0 };

/** A fake daemon whose history shows the change only after a later request has been answered. */
function fakeCluster(isStillToCome: boolean) {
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
    listConfigurations: () => Promise.resolve({ configurations: rows }),
  };
  Object.defineProperty(context, 'client', { value: client });
  return findOut(context, { command, since: 4, cause: new SystoleError('timedOut', 'the daemon went; unknown') });
}

describe('a change whose response was lost', () => {
  test('is not reported as failed while it is still in flight', async () => {
    await expect(fakeCluster(true)).resolves.toBe('0.5.0');
  });

  test('is reported as not applied if it is missing after all earlier changes are ordered', async () => {
    await expect(fakeCluster(false)).rejects.toThrow('the change was not applied');
  });
});
