/** A probe that finds an agent or its software missing is no failure, for the parts of a bundle as for any resource. */
import { executionStatus, exitCode } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { next, running } from '../support/running.ts';
import type { Scenario } from '../support/scenario.ts';

const bundle = 'bundle box podman image=test network ip-range-start=10.0.0.1';

describe.each([
  ['its agents are', executionStatus.notInstalled],
  ['the container runtime is', executionStatus.done],
])('a bundle on a node where %s not installed', (_, status) => {
  function probed(script: string, where = 'n1'): Scenario {
    const cluster = running('').configure(script);
    for (const action of cluster.nextActions()) {
      const { node = '', resource = '', operation, intervalMs = 0 } = action;
      if (operation !== 'monitor' || intervalMs > 0) continue;
      if (node !== where) cluster.complete(action);
      else cluster.complete(action, exitCode.installed).editRecords(node, resource, () => ({ status }));
    }
    return cluster;
  }

  test.each(['target-role=Stopped is-managed=false', 'target-role=Stopped', 'is-managed=false'])(
    'is neither failed, monitored nor stopped with %s',
    (meta) => {
      const cluster = probed(`${bundle} meta ${meta}`);
      expect(next(cluster).actions).toEqual([]);
      expect(cluster.decide().clusterState.primitives.filter(({ isFailed }) => isFailed)).toEqual([]);
    },
  );

  test('starts on another node, without a stop that would fail', () => {
    expect(next(probed(`${bundle}\nlocation here box 10: n1`)).changes).toEqual([
      'start box-ip-10.0.0.1 n2',
      'start box-podman-0 n2',
    ]);
  });
});

test('a bundled primitive whose agent is missing from the image is started, so that the failure is reported', () => {
  const cluster = running(`primitive web ocf:test:web\n${bundle} primitive web`).erase('box-0', 'web');
  cluster.complete(next(cluster).find('monitor web:0 box-0'), exitCode.installed);
  expect(next(cluster).changes).toEqual(['start web:0 box-0']);
});
