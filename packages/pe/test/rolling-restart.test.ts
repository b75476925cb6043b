import { withProcedure } from '@systole/cib';
import { expect, test } from 'vitest';
import { schedule } from './support/checked.ts';
import { running } from './support/running.ts';

const app = (settings: string): string => `primitive app ocf:heartbeat:Dummy ${settings} op monitor interval=2s`;

test('a procedure that rolls a clone keeps its instances and their monitors as they are', () => {
  const cluster = running(`${app('params v=1')}\nclone web app meta hot-standby=true`).configure('set app.v 2');
  const procedure = {
    runId: 'r',
    kind: 'deploy',
    node: 'n1',
    holder: 'n1',
    user: '',
    command: '',
    startedAt: 0,
    step: '',
  };
  const actionsWith = (rolls: string): number =>
    schedule(withProcedure(cluster.cib, { ...procedure, data: { rolls } }), { now: cluster.now }).transition.actions
      .length;
  expect(actionsWith('web')).toBe(0);
  expect(actionsWith('other')).toBeGreaterThan(0);
});
