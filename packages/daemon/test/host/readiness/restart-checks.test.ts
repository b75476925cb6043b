import { isCurrentCheck, parseRestartCheck, restartCheckPrefix } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, edited, fence } from '../../../../status/test/resilience-support.ts';
import { RestartChecks } from '../../../src/host/readiness/restart-checks.ts';

function node(failures: readonly string[]) {
  const own = {
    failures,
    runs: 0,
    cib: cluster([
      fence,
      'primitive app ocf:heartbeat:Dummy meta standby-check=true',
      'clone web app meta hot-standby=true',
    ]),
    published: () => parseRestartCheck(transientAttributes(nodeState(own.cib, 'n1')).get(`${restartCheckPrefix}web`)),
  };
  const checks = new RestartChecks({
    self: 'n1',
    cib: () => own.cib,
    run: () => Promise.resolve((own.runs += 1) > 0 ? own.failures : undefined),
    publish: (values) => Promise.resolve((own.cib = withAttributeUpdate(own.cib, { node: 'n1', values }))),
    failed: (error) => expect.unreachable(String(error)),
  });
  return { own, checks };
}

test('a check runs once after each change, and a failure is repeated until it is fixed', async () => {
  const { own, checks } = node([]);
  await checks.update();
  expect([checks.isDue, own.runs]).toEqual([false, 1]);
  own.failures = ['exit status 1'];
  own.cib = edited(own.cib, ['resource param app set state /run/other']);
  const isCurrent = (): boolean => isCurrentCheck(own.published() ?? expect.unreachable(), own.cib.configuration);
  expect([checks.isDue, isCurrent()]).toEqual([true, false]);
  await checks.update();
  expect([checks.isDue, isCurrent(), own.published()?.failure]).toEqual([false, true, 'exit status 1']);
  own.failures = [];
  await checks.update(true);
  expect(own.published()).not.toHaveProperty('failure');
});

test('a check that has never passed beside the instance holds up nothing', async () => {
  const { own, checks } = node(['address in use']);
  await checks.update();
  expect([checks.isDue, own.runs, own.published()]).toEqual([false, 1, undefined]);
});
