import { describe, expect, test } from 'vitest';
import type { FenceDevice } from '../src/index.ts';
import { type Agent, description, device, usualActions, VirtualFencers, works } from './virtual-fencers.ts';

const withMetadata =
  (actions: readonly string[], parameters?: readonly string[]): Agent =>
  (call) =>
    call.action === 'metadata'
      ? { ms: 10, code: 0, stdout: description(call.agent, actions, parameters) }
      : works(call);

const agents = {
  fence_a: works,
  fence_b: works,
  fence_fabric: withMetadata(['on automatic=1', 'off', 'status', 'monitor']),
  fence_bmc: withMetadata(usualActions, ['ip', 'plug', 'port_as_ip']),
};
const all = ['alpha', 'beta', 'gamma'];
const first = device('first', 'fence_a', { ip: '10.0.0.1', pcmk_host_list: 'gamma' });
const second = device('second', 'fence_b', { pcmk_host_list: 'gamma' });

function cluster(...devices: readonly FenceDevice[]): VirtualFencers {
  const fencers = new VirtualFencers(all, agents);
  const nodes = all.map((name) => ({ name, id: name, attributes: {} }));
  fencers.giveAll({ type: 'membersChanged', members: all, isQuorate: true, nodes });
  fencers.devices(...devices);
  fencers.shareRecords();
  return fencers;
}

/** gamma is cut off, and a device reports that it is fenced. */
function fenceUnreachable(fencers: VirtualFencers): ReturnType<VirtualFencers['fence']> {
  for (const name of ['alpha', 'beta']) fencers.cut.add(`${name}>gamma`);
  fencers.members(['alpha', 'beta']);
  fencers.members(['gamma'], false);
  const result = fencers.fence('alpha', 'gamma');
  fencers.runFor(100);
  return result;
}

function rejoin(fencers: VirtualFencers): void {
  fencers.cut.clear();
  fencers.members(all);
  fencers.shareRecords();
}

const typesOf = (fencers: VirtualFencers): readonly string[] => fencers.effects.map(({ effect }) => effect.type);

describe('a device whose target returns with a new boot', () => {
  test('is proven on every node, until it is changed', () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    expect(fencers.fencer('beta').assessment().proofs).toEqual([]);
    fencers.reboot('gamma');
    fencers.devices(first);
    rejoin(fencers);
    fencers.give('alpha', { type: 'cleanHistory' });
    fencers.run();
    for (const name of all)
      expect(fencers.fencer(name).assessment().proofs).toMatchObject([{ target: 'gamma', devices: ['first'] }]);
    fencers.devices({ ...first, parameters: { ...first.parameters, username: 'other' } });
    expect(fencers.fencer('beta').assessment().proofs).toEqual([]);
  });

  test('is not proven if another node was lost at the same time', () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    fencers.members(['alpha']);
    fencers.reboot('gamma');
    rejoin(fencers);
    expect(fencers.fencer('alpha').assessment()).toMatchObject({ proofs: [], unusable: [] });
  });
});

test.for([
  ['has fired in a test', true, true, 1],
  ['was bypassed by a reset on request, or by a power cut', true, false, 0],
  ['belongs to a node that was already lost', false, true, 0],
] as const)('the proofs of a watchdog that %s', ([, isMember, hasPassedTest, count]) => {
  const fencers = cluster();
  fencers.options({ watchdogTimeoutMs: 10_000 });
  if (!isMember) fencers.members(['alpha', 'beta']);
  fencers.give('alpha', { type: 'fence', requestId: 'r', target: 'gamma', action: 'reboot', timeoutMs: 60_000 });
  fencers.runFor(2000);
  for (const name of ['alpha', 'beta']) fencers.cut.add(`${name}>gamma`);
  fencers.members(['alpha', 'beta']);
  fencers.runFor(30_000);
  expect(fencers.effects.map(({ effect }) => effect)).toContainEqual(
    expect.objectContaining({ type: 'fenceEnded', outcome: 'ok' }),
  );
  fencers.reboot('gamma', hasPassedTest);
  rejoin(fencers);
  expect(fencers.fencer('alpha').assessment().proofs).toHaveLength(count);
});

describe('a device whose target returns without a reboot', () => {
  test('is distrusted on every node, announced as a failure, and not used again', () => {
    const fencers = cluster(first, second);
    expect(fenceUnreachable(fencers).devices).toEqual(['first']);
    rejoin(fencers);
    for (const name of all) {
      const { unusable } = fencers.fencer(name).assessment();
      expect(unusable).toMatchObject([{ kind: 'distrusted', device: 'first', target: 'gamma' }]);
      expect(fencers.fencer(name).history()[0]).toMatchObject({ state: 'failed', devices: ['first'] });
    }
    expect(fencers.effects.filter(({ effect }) => effect.type === 'fenceSelf')).toMatchObject([{ node: 'gamma' }]);
    expect(fenceUnreachable(fencers).devices).toEqual(['second']);
  });

  test('blocks fencing if it is the only one, until its address is changed or an operator trusts it', () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    rejoin(fencers);
    expect(typesOf(fencers)).not.toContain('fenceSelf');
    const unusable = (): number => fencers.fencer('beta').assessment().unusable.length;
    fencers.devices({ ...first, parameters: { ...first.parameters, ip: '10.0.0.3' } });
    expect(unusable()).toBe(0);
    fencers.devices({ ...first, parameters: { ...first.parameters, pcmk_delay_base: '1s', password: 'new' } });
    fencers.give('alpha', { type: 'cleanHistory' });
    expect(fenceUnreachable(fencers)).toMatchObject({
      outcome: 'noDevice',
      reason: expect.stringContaining('first reported that it had fenced gamma, but gamma kept running') as string,
    });
    fencers.give('alpha', { type: 'trustDevice', requestId: 't', device: 'first', target: 'gamma' });
    fencers.run();
    rejoin(fencers);
    expect(unusable()).toBe(0);
  });

  test.for([
    ['reboots 6 s later', { afterMs: 6000, reboots: true, isConfirmed: false }, 0],
    ['reboots a minute later', { afterMs: 60_000, reboots: true, isConfirmed: false }, 1],
    ['is only disconnected again', { afterMs: 6000, reboots: false, isConfirmed: false }, 1],
    ['is reset by an operator', { afterMs: 6000, reboots: true, isConfirmed: true }, 1],
  ] as const)('is used again only if it was slow: the node %s', ([, { afterMs, reboots, isConfirmed }, unusable]) => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    rejoin(fencers);
    fencers.runFor(afterMs);
    fenceUnreachable(fencers);
    if (isConfirmed) fencers.give('beta', { type: 'confirmDown', requestId: 'c', target: 'gamma', by: 'root' });
    if (reboots) fencers.reboot('gamma');
    fencers.devices(first);
    rejoin(fencers);
    for (const name of all) {
      expect(fencers.fencer(name).assessment().unusable).toHaveLength(unusable);
      expect(fencers.fencer(name).assessment().proofs).toEqual([]);
    }
  });

  test('is not distrusted if it cuts off storage instead of power', () => {
    const fencers = cluster(device('disks', 'fence_fabric', { pcmk_host_list: 'gamma' }));
    fenceUnreachable(fencers);
    rejoin(fencers);
    expect(fencers.fencer('alpha').assessment()).toMatchObject({ proofs: [], unusable: [] });
  });
});

test('a device that reports success while its target keeps responding is run once, and distrusted', () => {
  const fencers = cluster(first);
  expect(fencers.fence('alpha', 'gamma').outcome).toBe('failed');
  fencers.run();
  expect(fencers.actions).toEqual(['fence_a off gamma @alpha']);
  expect(fencers.fencer('beta').assessment().unusable).toMatchObject([{ kind: 'distrusted' }]);
  expect(typesOf(fencers)).not.toContain('fenceSelf');
});

test('a stored device for one machine that lists two nodes is used for neither', () => {
  const fencers = cluster(device('bmc', 'fence_bmc', { ip: '10.0.0.1', pcmk_host_list: 'beta gamma' }));
  const result = fenceUnreachable(fencers);
  expect(result.outcome).toBe('noDevice');
  expect(result.reason).toContain('fence_bmc controls only the one machine at its address');
  expect(fencers.fence('alpha', 'beta').outcome).toBe('noDevice');
  expect(fencers.actions).toEqual([]);
});

describe("after a node's machine is retired", () => {
  function retire(fencers: VirtualFencers): void {
    fencers.give('alpha', { type: 'machineRetired', target: 'gamma' });
    fencers.run();
  }

  function boot(fencers: VirtualFencers): void {
    fencers.reboot('gamma');
    fencers.devices(first);
    rejoin(fencers);
  }

  test('its proof is discarded, and its device fences the new machine', () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    boot(fencers);
    retire(fencers);
    expect(fencers.fencer('beta').assessment().proofs).toEqual([]);
    expect(fenceUnreachable(fencers)).toMatchObject({ outcome: 'ok', devices: ['first'] });
  });

  test("the new machine's boot does not prove the fencing of the old one", () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    retire(fencers);
    boot(fencers);
    expect(fencers.fencer('beta').assessment()).toMatchObject({ proofs: [], unusable: [] });
  });

  test('a device that reported a false success stays distrusted', () => {
    const fencers = cluster(first);
    fenceUnreachable(fencers);
    rejoin(fencers);
    retire(fencers);
    expect(fencers.fencer('beta').assessment().unusable).toMatchObject([{ kind: 'distrusted', device: 'first' }]);
  });
});
