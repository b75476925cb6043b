import childProcess, { ChildProcess } from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { emptyCib } from '@systole/cib';
import { standardPlaces } from '@systole/ra';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Answers } from '../../../src/host/answers/answers.ts';

// The daemon does not await its own predictions, so a rejection would terminate it.
test('a query fails without an exception if its process cannot be created', async () => {
  const fork = vi.spyOn(childProcess, 'fork');
  syncBuiltinESMExports();
  onTestFinished(() => {
    fork.mockRestore();
    syncBuiltinESMExports();
  });
  const answers = new Answers(standardPlaces({ ra: '/nowhere', stonith: '/nowhere' }));
  const ask = () => answers.ask({ type: 'settle' }, emptyCib, { now: 0, timeZone: 'UTC' }, '');
  fork.mockImplementationOnce(() => {
    throw new Error('spawn ENOMEM');
  });
  expect(await ask()).toEqual({
    ok: false,
    code: 'unavailable',
    message: 'cannot start the query process: spawn ENOMEM',
  });
  // After EMFILE, Node.js returns an object that has neither a process id nor a channel.
  fork.mockImplementationOnce(() => new ChildProcess());
  expect(await ask()).toMatchObject({ ok: false, code: 'unavailable' });
});
