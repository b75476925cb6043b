import { describe, expect, test } from 'vitest';
import { type Agent, device, level, VirtualFencers, works } from './virtual-fencers.ts';

/** Only delta can reach the device for switching. The others get `failure`. */
function cluster(failure: ReturnType<Agent>): VirtualFencers {
  const agent: Agent = (call) => (call.action === 'off' && call.node !== 'delta' ? failure : works(call));
  const fencers = new VirtualFencers(['alpha', 'beta', 'delta'], { fence_a: agent });
  fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma', pcmk_off_retries: '1' }));
  return fencers;
}

/** Makes the device count as verified on alpha, so that alpha acts without waiting for the other offers. */
function monitor(fencers: VirtualFencers): void {
  fencers.give('alpha', { type: 'askDevice', requestId: 'm', device: 'power', action: 'monitor', timeoutMs: 5000 });
  fencers.run();
}

const nodesOf = (fencers: VirtualFencers): readonly string[] => fencers.actions.map((line) => line.split('@')[1] ?? '');

describe('when a node cannot reach a device', () => {
  test('the same operation continues from the other nodes', () => {
    const fencers = cluster({ ms: 100, code: 1 });
    monitor(fencers);
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', executor: 'delta' });
    expect(nodesOf(fencers)).toEqual(['alpha', 'beta', 'delta']);
  });

  test('each further operation with levels uses another node, even if the monitor succeeds', () => {
    const fencers = cluster({ ms: 1e9, code: 1 });
    fencers.levels(level('gamma', 1, 'power'));
    const outcomes = [1, 2, 3].map(() => {
      monitor(fencers);
      return fencers.fence('alpha', 'gamma').outcome;
    });
    expect(outcomes).toEqual(['timedOut', 'timedOut', 'ok']);
    expect(nodesOf(fencers)).toEqual(['alpha', 'beta', 'delta']);
  });
});

test.for([
  [
    "2026-01-05 10:00:00,123 ERROR: Ipmitool not found or not accessible\n\n2026-01-05 10:00:00,124 ERROR: Please use '-h' for usage\n\n",
    'Ipmitool not found or not accessible',
  ],
  ['WARNING: Parse error\nERROR: Connection refused\nERROR: Failed: Unable to obtain status\n', 'Connection refused'],
  ['Traceback (most recent call last):\n  File "x"\nImportError: no module boto3\n', 'ImportError: no module boto3'],
])("an agent's failure is reported with its cause: %#", ([stderr = '', cause]) => {
  const fencers = cluster({ ms: 100, code: 1, stderr });
  expect(fencers.fence('alpha', 'gamma').setbacks?.[0]).toBe(
    `power on alpha, beta: the agent exited with code 1: ${cause}`,
  );
});
