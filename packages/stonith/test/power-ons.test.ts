import { describe, expect, test } from 'vitest';
import type { FenceDevice } from '../src/index.ts';
import { type Agent, description, device, level, usualActions, VirtualFencers } from './virtual-fencers.ts';

const never = 1e9;

/** An agent whose `off` takes 2 s, and whose `on` takes `onMs`. Its `reboot` waits for both. */
const bmc =
  (onMs: number, actions: readonly string[] = usualActions): Agent =>
  ({ action, agent }) => {
    if (action === 'metadata') return { ms: 10, code: 0, stdout: description(agent, actions) };
    return { ms: { off: 2000, on: onMs, reboot: 2000 + onMs }[action] ?? 100, code: 0 };
  };

const agents = {
  fence_quick: bmc(500),
  fence_slow: bmc(20_000),
  fence_dead: bmc(never),
  fence_sbd: bmc(500),
  fence_resets: bmc(500, ['reboot', 'off', 'monitor']),
  fence_fabric: bmc(500, ['on automatic=1', 'off', 'reboot', 'status', 'monitor']),
};

const reboot = { action: 'reboot', timeoutMs: 60_000, client: 'te' } as const;

/** The members are alpha, beta and delta. gamma is lost. */
function cluster(...devices: readonly FenceDevice[]): VirtualFencers {
  const fencers = new VirtualFencers(['alpha', 'beta', 'delta'], agents);
  fencers.shareRecords();
  fencers.devices(...devices);
  return fencers;
}

const power = (agent: string, parameters: Readonly<Record<string, string>> = {}, id = 'power'): FenceDevice =>
  device(id, agent, { pcmk_host_list: 'gamma epsilon', pcmk_cuts_power: 'true', ...parameters });

const statesOn = (fencers: VirtualFencers, node: string): readonly string[] =>
  fencers
    .fencer(node)
    .assessment()
    .powerOns.map(({ state }) => state);

describe('a reboot', () => {
  test.for(['fence_slow', 'fence_dead'])('with %s is confirmed as soon as the machine is off', (agent) => {
    const fencers = cluster(power(agent));
    const result = fencers.fence('alpha', 'gamma', reboot);
    expect(result).toMatchObject({ outcome: 'ok', action: 'reboot', devices: ['power'] });
    expect(result.tookMs).toBeLessThan(2010);
    fencers.run();
    expect(fencers.actions).toEqual([`${agent} off gamma @alpha`, `${agent} on gamma @alpha`]);
  });

  describe.for(['alpha', 'delta'])('of the member delta, requested on %s,', (originator) => {
    const actionsOf = ({ actions }: VirtualFencers) => actions.map((line) => line.split(' ')[1]);

    function switchedOff(): VirtualFencers {
      const fencers = cluster(power('fence_quick', { pcmk_host_list: 'delta' }));
      fencers.give(originator, { type: 'fence', requestId: 'one', target: 'delta', ...reboot });
      fencers.runFor(5000);
      expect(actionsOf(fencers)).toEqual(['off']);
      return fencers;
    }

    test('powers it on as soon as its heartbeats have timed out', () => {
      const fencers = switchedOff();
      fencers.remove('delta');
      fencers.members(['alpha', 'beta']);
      fencers.runFor(10);
      expect(actionsOf(fencers)).toEqual(['off', 'on']);
      expect(fencers.fencer('beta').history()).toMatchObject([{ target: 'delta', state: 'ok' }]);
    });

    test('still runs "on" if it keeps responding, because the device may have switched another machine off', () => {
      const fencers = switchedOff();
      fencers.runFor(30_000);
      expect(actionsOf(fencers).at(-1)).toBe('on');
    });
  });

  test('through two power supplies switches both off, is confirmed, and then switches both on', () => {
    const fencers = cluster(power('fence_dead', {}, 'left'), power('fence_slow', {}, 'right'));
    fencers.levels(level('gamma', 1, 'left', 'right'));
    expect(fencers.fence('alpha', 'gamma', reboot).tookMs).toBeLessThan(4010);
    fencers.run();
    expect(fencers.actions.map((line) => line.split(' ')[1])).toEqual(['off', 'off', 'on', 'on']);
  });

  test.for<[string, FenceDevice, string]>([
    ['pcmk_reboot_action=off', power('fence_quick', { pcmk_reboot_action: 'off' }), 'off'],
    ['pcmk_reboot_action=reboot', power('fence_quick', { pcmk_reboot_action: 'reboot' }), 'reboot'],
    ['action=off', power('fence_quick', { action: 'off' }), 'off'],
    ['action=off overridden', power('fence_quick', { action: 'off', pcmk_reboot_action: 'reboot' }), 'reboot'],
    ['pcmk_off_action=reboot', power('fence_quick', { pcmk_off_action: 'reboot' }), 'reboot'],
    ['method=cycle', power('fence_quick', { method: 'cycle' }), 'reboot'],
    ['an unknown agent', device('power', 'fence_quick', { pcmk_host_list: 'gamma' }), 'reboot'],
    ['network fencing', power('fence_quick', { 'network-fencing': 'on' }), 'reboot'],
    ['SBD', power('fence_sbd'), 'reboot'],
    ['an agent without on', power('fence_resets'), 'reboot'],
    ['storage fencing', power('fence_fabric'), 'reboot'],
  ])('is not split with %s', ([, configured, action]) => {
    const fencers = cluster(configured);
    fencers.fence('alpha', 'gamma', reboot);
    fencers.run();
    expect(fencers.actions).toEqual([`${configured.agent.type} ${action} gamma @alpha`]);
  });
});

describe('a power-on', () => {
  test('that fails is known on every node until the machine rejoins', () => {
    const fencers = cluster(power('fence_dead'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(10);
    expect(statesOn(fencers, 'beta')).toEqual(['due']);
    fencers.run();
    expect(fencers.fencer('beta').assessment().powerOns).toMatchObject([
      { target: 'gamma', state: 'failed', reason: 'timed out after 60000 ms' },
    ]);
    fencers.members(['alpha', 'beta', 'delta', 'gamma']);
    expect(statesOn(fencers, 'beta')).toEqual([]);
  });

  test.for([true, false])('is taken over by one other node if its owner is lost (quorum: %s)', (isQuorate) => {
    const fencers = cluster(power('fence_slow'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(10);
    fencers.remove('alpha');
    fencers.members(['beta', 'delta'], isQuorate);
    fencers.run();
    expect(fencers.actions.slice(2)).toEqual(['fence_slow on gamma @beta']);
    expect(statesOn(fencers, 'delta')).toEqual([]);
  });

  test('is taken over later if its owner is lost while the machine is being switched off', () => {
    const fencers = cluster(power('fence_quick'));
    fencers.give('alpha', { type: 'fence', requestId: 'r', target: 'gamma', ...reboot });
    fencers.runFor(1000);
    fencers.remove('alpha');
    fencers.members(['beta', 'delta'], false);
    fencers.runFor(10_000);
    expect(fencers.actions).toEqual(['fence_quick off gamma @alpha']);
    fencers.run();
    expect(fencers.actions.slice(1)).toEqual(['fence_quick on gamma @beta']);
  });

  test('of one power supply is not taken over without quorum', () => {
    const fencers = cluster(power('fence_slow', {}, 'left'), power('fence_slow', {}, 'right'));
    fencers.levels(level('gamma', 1, 'left', 'right'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(10);
    fencers.remove('alpha');
    fencers.members(['beta', 'delta'], false);
    fencers.run();
    expect(fencers.actions.filter((line) => !line.endsWith('@alpha'))).toEqual([]);
    expect(statesOn(fencers, 'beta')).toEqual(['failed', 'failed']);
  });

  test.for([
    [1000, ['fence_slow on gamma @alpha']],
    [3_600_000, []],
  ] as const)('is resumed after a restart of its owner only if it is recent (%i ms)', ([downMs, actions]) => {
    const first = cluster(power('fence_slow'));
    first.fence('alpha', 'gamma', reboot);
    const saved = first.effects.findLast(({ node, effect }) => node === 'alpha' && effect.type === 'recordsChanged');
    const next = new VirtualFencers(['alpha'], agents);
    next.runFor(first.nowMs + downMs);
    next.devices(power('fence_slow'));
    const records = saved?.effect.type === 'recordsChanged' ? saved.effect.records : undefined;
    next.give('alpha', { type: 'restoreHistory', events: first.fencer('alpha').history(), records });
    next.run();
    expect(next.actions).toEqual(actions);
  });

  test('never delays the fencing of another node through the same device, and is completed afterwards', () => {
    const fencers = cluster(power('fence_slow'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(1000);
    expect(fencers.fence('alpha', 'epsilon', { ...reboot, action: 'off' }).tookMs).toBeLessThan(2010);
    fencers.run();
    expect(fencers.actions.slice(2)).toEqual(['fence_slow off epsilon @alpha', 'fence_slow on gamma @alpha']);
    expect(statesOn(fencers, 'alpha')).toEqual([]);
  });

  test("does not make the device's monitor wait", () => {
    const fencers = cluster(power('fence_dead'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.give('alpha', { type: 'askDevice', requestId: 'm', device: 'power', action: 'monitor', timeoutMs: 5000 });
    fencers.runFor(200);
    expect(fencers.effects.map(({ effect }) => effect)).toContainEqual(
      expect.objectContaining({ type: 'deviceAnswered', requestId: 'm', isOk: true }),
    );
  });

  test('is killed and not repeated if the cluster powers the machine off', () => {
    const fencers = cluster(power('fence_slow'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(1000);
    expect(fencers.fence('beta', 'gamma', { ...reboot, action: 'off' }).tookMs).toBeLessThan(2010);
    fencers.run();
    expect(fencers.effects.filter(({ effect }) => effect.type === 'killProcess')).toMatchObject([{ node: 'alpha' }]);
    expect(fencers.actions.at(-1)).toMatch(/^fence_slow off gamma/);
    expect(statesOn(fencers, 'alpha')).toEqual([]);
  });

  test("is finished before an operator's power-off, which the device would otherwise ignore", () => {
    const fencers = cluster(power('fence_slow'));
    fencers.fence('alpha', 'gamma', reboot);
    fencers.runFor(1000);
    expect(fencers.fence('beta', 'gamma', { timeoutMs: 60_000, isManual: true }).outcome).toBe('ok');
    fencers.run();
    const [, on, off, ...more] = fencers.calls;
    expect([on?.action, off?.action, more]).toEqual(['on', 'off', []]);
    expect(off?.atMs).toBeGreaterThanOrEqual((on?.atMs ?? never) + 20_000);
  });

  test('is dropped if an operator confirms that the machine is off', () => {
    const fencers = cluster(power('fence_quick'));
    fencers.give('alpha', { type: 'fence', requestId: 'r', target: 'gamma', ...reboot });
    fencers.runFor(1000);
    fencers.give('beta', { type: 'confirmDown', requestId: 'c', target: 'gamma', by: 'root' });
    fencers.run();
    expect(fencers.actions).toEqual(['fence_quick off gamma @alpha']);
  });
});

describe('a node that requests its own fencing', () => {
  test('is powered on again, and the executor has the result recorded for the right incarnation', () => {
    const fencers = cluster(power('fence_quick', { pcmk_host_list: 'alpha' }));
    const nodes = [{ name: 'alpha', id: 'alpha', attributes: {}, incarnation: 7 }];
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta', 'delta'], isQuorate: true, nodes });
    fencers.give('alpha', { type: 'fence', requestId: 'r', target: 'alpha', ...reboot });
    fencers.runFor(500);
    fencers.remove('alpha');
    fencers.members(['beta', 'delta'], false);
    fencers.run();
    expect(fencers.effects.filter(({ effect }) => effect.type === 'fencedForPeer')).toMatchObject([
      { node: 'beta', effect: { incarnation: 7, event: { target: 'alpha', state: 'ok' } } },
    ]);
    expect(fencers.actions).toEqual(['fence_quick off alpha @beta', 'fence_quick on alpha @beta']);
  });

  describe('and whose successor asks before the executor has confirmed it', () => {
    /** alpha is off. Its executor, beta, still receives its last heartbeats, and delta no longer does. */
    function askedEarly(isReportDelayed = false): VirtualFencers {
      const fencers = cluster(power('fence_quick', { pcmk_host_list: 'alpha' }));
      fencers.give('alpha', { type: 'fence', requestId: 'own', target: 'alpha', ...reboot });
      fencers.runFor(500);
      fencers.remove('alpha');
      // Nothing is delivered between the loss of the sequencer and the next view.
      if (isReportDelayed) fencers.cut.add('beta>delta');
      fencers.runFor(2000);
      fencers.cut.clear();
      const view = { type: 'membersChanged', members: ['beta', 'delta'], isQuorate: true } as const;
      fencers.give('beta', { ...view, heard: ['alpha'] });
      fencers.give('delta', view);
      fencers.give('delta', { type: 'fence', requestId: 'again', target: 'alpha', ...reboot });
      fencers.runFor(50);
      return fencers;
    }

    test.for([false, true])('is powered off only once (the report that it is off is delayed: %s)', (isDelayed) => {
      const fencers = askedEarly(isDelayed);
      fencers.members(['beta', 'delta']);
      expect(fencers.answer('again')).toMatchObject({ outcome: 'ok', executor: 'beta' });
      fencers.run();
      expect(fencers.actions).toEqual(['fence_quick off alpha @beta', 'fence_quick on alpha @beta']);
      // A second operation would interrupt the power-on.
      expect(fencers.fencer('beta').history()).toHaveLength(1);
    });

    test('is not powered off again if it rejoins meanwhile', () => {
      const fencers = askedEarly();
      fencers.members(['alpha', 'beta', 'delta']);
      fencers.giveAll({ type: 'memberJoined', node: 'alpha', incarnation: 2, isConflictFree: true });
      expect(fencers.answer('again')).toMatchObject({ outcome: 'refused' });
      fencers.run();
      expect(fencers.actions.filter((line) => line.includes(' off '))).toHaveLength(1);
    });

    test('is fenced again if the confirmation does not arrive', () => {
      const fencers = askedEarly();
      expect(fencers.actions).toEqual(['fence_quick off alpha @beta']);
      fencers.runFor(1000);
      expect(fencers.actions).toEqual(['fence_quick off alpha @beta', 'fence_quick off alpha @beta']);
      expect(fencers.answer('again')).toMatchObject({ outcome: 'ok', reason: '' });
    });
  });
});
