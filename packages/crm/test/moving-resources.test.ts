import type { OperationRecord } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { nodeState } from '../src/index.ts';
import { action, Bus, transition } from './bus.ts';

const migration = { source: 'delta', target: 'gamma' };

/** Delivers an operation result for `resource` from node `from`. */
function deliverResult(
  bus: Bus,
  from: string,
  operationId: string,
  resource: string,
  more: Partial<OperationRecord>,
): void {
  bus.give(from, {
    type: 'operationEnded',
    operationId,
    resource,
    agent: { class: 'ocf', type: 'vm' },
    record: { id: `${resource}_last_0`, operation: 'start', intervalMs: 0, callId: 3, exitCode: 0, status: 0, ...more },
    alsoChanged: [],
    removed: [],
    hasSucceeded: true,
    expectedExitCode: 0,
  });
  bus.run();
}

/**
 * Alpha commands `vm` to migrate from delta to gamma and is then lost. Beta becomes the DC and wants to move `vm` back.
 */
function orphaned(others: readonly string[]): Bus {
  const bus = new Bus();
  for (const name of ['alpha', 'beta', 'gamma', 'delta']) bus.add(name);
  bus.view(['alpha', 'beta', 'gamma', 'delta']);
  deliverResult(bus, 'gamma', 'probe', 'vm', { operation: 'monitor', exitCode: 7 });
  bus.plan = () => transition([{ ...action('delta', 'migrate_to', 'vm'), ...migration }]);
  bus.setOption('alpha', 'r1', 'cluster-name', 'x');
  bus.run();
  expect(bus.effects('delta', 'execute')).toHaveLength(1);
  bus.plan = () =>
    transition(
      [
        { ...action('delta', 'reboot', 'vm'), kind: 'fence', key: 'stonith-delta-reboot' },
        action('beta', 'start', 'vm'),
        action('beta', 'start', 'web'),
      ],
      [[0, 1]],
    );
  bus.view(others);
  return bus;
}

const started = (bus: Bus): readonly string[] =>
  bus.effects('beta', 'execute').map(({ operation, resource }) => `${operation} ${resource}`);

function fencingEnded(bus: Bus, outcome: 'ok' | 'failed'): void {
  const requestId = bus.effects('beta', 'fence')[0]?.requestId ?? '';
  bus.give('beta', {
    type: 'fenceEnded',
    requestId,
    target: 'delta',
    action: 'reboot',
    outcome,
    devices: [],
    reason: '',
  });
  bus.run();
}

describe('a migration started by a DC that has failed', () => {
  test('is left alone until it finishes, and the cluster is not idle in the meantime', () => {
    const bus = orphaned(['beta', 'gamma', 'delta']);
    expect(started(bus)).toEqual(['start web']);
    expect(bus.node('beta').controller.state.isSettled).toBe(false);

    let plans = 0;
    bus.plan = () => {
      plans += 1;
      return transition([]);
    };
    fencingEnded(bus, 'failed');
    deliverResult(bus, 'beta', bus.effects('beta', 'execute')[0]?.operationId ?? '', 'web', {});
    expect(bus.node('beta').controller.state.isSettled).toBe(false);
    plans = 0;
    const { source, target } = migration;
    const record = { id: 'vm_migrate_to_0', operation: 'migrate_to', migrateSource: source, migrateTarget: target };
    deliverResult(bus, 'delta', 'of alpha', 'vm', record);
    expect(plans).toBe(1);
    expect(bus.node('beta').controller.state.isSettled).toBe(true);
  });

  test('prevents a start in the transition that fences the source, because the resource may be on the target', () => {
    const bus = orphaned(['beta', 'gamma']);
    expect(started(bus)).toEqual(['start web']); // the start of vm waits for the fencing
    bus.plan = () => transition([]);
    fencingEnded(bus, 'ok');
    expect(nodeState(bus.cib('beta'), 'delta')?.history).toEqual([]);
    expect(started(bus)).toEqual(['start web']);
    expect(bus.effects('gamma', 'forget')).toEqual([{ type: 'forget', resource: 'vm' }]);
    expect(bus.reports('beta', 'migration.lost')).toHaveLength(1);
  });
});
