import { describe, expect, test } from 'vitest';
import {
  type Agent,
  description,
  device,
  fails,
  level,
  usualActions,
  VirtualFencers,
  works,
} from './virtual-fencers.ts';

const agents = { fence_a: works, fence_b: works, fence_bad: fails, fence_off: offOnly, fence_slow: slow };

function offOnly({ action, agent }: Parameters<Agent>[0]): ReturnType<Agent> {
  return { ms: 100, code: 0, stdout: action === 'metadata' ? description(agent, ['off', 'status', 'monitor']) : '' };
}

function slow({ action, agent }: Parameters<Agent>[0]): ReturnType<Agent> {
  if (action === 'metadata') return { ms: 100, code: 0, stdout: description(agent, usualActions) };
  return { ms: 8000, code: 0 };
}

function fabricAgent({ action, agent }: Parameters<Agent>[0]): ReturnType<Agent> {
  const actions = ['on automatic=1', 'off', 'status', 'monitor', 'metadata'];
  return { ms: 100, code: 0, stdout: action === 'metadata' ? description(agent, actions) : '' };
}

/** Three nodes, of which gamma is lost. */
function cluster(seed = 1): VirtualFencers {
  const fencers = new VirtualFencers(['alpha', 'beta'], agents, seed);
  fencers.run();
  return fencers;
}

describe('a fencing operation', () => {
  test('runs a capable device and reports the device and the executing node', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({
      outcome: 'ok',
      devices: ['power'],
      executor: 'alpha',
      action: 'off',
    });
    expect(fencers.actions).toEqual(['fence_a off gamma @alpha']);
  });

  test('is reported to every node once, and recorded in every history', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.fence('alpha', 'gamma');
    fencers.run();
    const heard = fencers.effects.filter(({ effect }) => effect.type === 'fencingHeard');
    expect(heard.map(({ node }) => node).toSorted()).toEqual(['alpha', 'beta']);
    expect(fencers.fencer('beta').history()).toEqual(fencers.fencer('alpha').history());
    expect(fencers.fencer('beta').history()).toMatchObject([{ target: 'gamma', state: 'ok', originator: 'alpha' }]);
  });

  test('is restored from the saved histories after a full restart, as failed if it was in progress', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.fence('alpha', 'gamma');
    const [done] = fencers.fencer('alpha').history();
    if (done === undefined) throw new Error('alpha knows of no fencing');
    const [mine, theirs] = ['alpha', 'beta'].map((originator, index) => {
      const { endedAt: _not, outcome: _yet, ...begun } = done;
      return { ...begun, id: `x${index}`, state: 'pending' as const, originator };
    });
    const next = cluster();
    next.give('alpha', { type: 'restoreHistory', events: [done, mine ?? done, theirs ?? done] });
    expect(
      next
        .fencer('alpha')
        .history()
        .map(({ id, state }) => [id, state]),
    ).toEqual(
      expect.arrayContaining([
        [done.id, 'ok'],
        ['x0', 'failed'],
      ]),
    );
    expect(next.fencer('alpha').history()).toHaveLength(2);
  });

  test('starts without waiting for peers if a local device is verified', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.give('alpha', { type: 'askDevice', requestId: 'm', device: 'power', action: 'monitor', timeoutMs: 5000 });
    fencers.runFor(200);
    fencers.cut.add('beta>alpha');
    expect(fencers.fence('alpha', 'gamma').tookMs).toBe(101); // 1 ms to be ordered, plus the agent
  });

  test('waits for all offers if no device is verified, but not for a departing member', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.cut.add('beta>alpha');
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(300);
    expect(fencers.actions).toEqual([]);
    fencers.members(['alpha']);
    expect(fencers.answer('x').outcome).toBe('ok');
  });

  test('is delegated to the node that has the device', () => {
    const fencers = cluster();
    const power = device('power', 'fence_a', { pcmk_host_list: 'gamma' });
    fencers.give('beta', { type: 'devicesChanged', devices: [power] });
    fencers.runFor(200);
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', executor: 'beta' });
    expect(fencers.actions).toEqual(['fence_a off gamma @beta']);
  });

  test('does not try the next device of a peer that has left', () => {
    const fencers = cluster();
    const devices = ['first', 'second'].map((id) => device(id, 'fence_slow', { pcmk_host_list: 'gamma' }));
    fencers.give('beta', { type: 'devicesChanged', devices });
    fencers.runFor(200);
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(500);
    fencers.members(['alpha']);
    expect(fencers.answer('x')).toMatchObject({
      outcome: 'failed',
      reason: 'first on beta: beta left before it answered',
    });
  });

  test('is never delegated to the target while another node can do it', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'alpha beta' }));
    fencers.options({ goneTimeoutMs: 0 });
    fencers.fence('alpha', 'alpha');
    expect(fencers.actions).toEqual(['fence_a off alpha @beta']);
  });

  test('of the local node is executed locally if it is alone', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'alpha' }));
    fencers.members(['alpha']);
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'alpha', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(1000);
    expect(fencers.actions).toEqual(['fence_a off alpha @alpha']);
  });

  test('fails with noDevice if no device can fence the target', () => {
    const fencers = cluster();
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'delta' }));
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'noDevice', devices: [] });
    expect(fencers.actions).toEqual([]);
  });

  test('tries another device when one fails, and reports all failures at the end', () => {
    const fencers = cluster();
    fencers.devices(
      device('bad', 'fence_bad', { pcmk_host_list: 'gamma', pcmk_off_retries: '1' }),
      device('good', 'fence_a', { pcmk_host_list: 'gamma' }),
    );
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', devices: ['good'] });
    fencers.devices(device('bad', 'fence_bad', { pcmk_host_list: 'gamma', pcmk_off_retries: '1' }));
    const failed = fencers.fence('alpha', 'gamma');
    expect(failed.outcome).toBe('failed');
    // The device has already failed from alpha, so beta is asked first.
    expect(failed.reason).toMatch(/bad on beta, alpha: the agent exited with code 1: no answer from the power switch/);
  });

  test('that succeeds with another device reports the earlier failures to all nodes', () => {
    const fencers = cluster();
    const listed = { pcmk_host_list: 'gamma', pcmk_off_retries: '1' };
    fencers.devices(device('bad', 'fence_bad', listed), device('good', 'fence_a'));
    fencers.levels(level('gamma', 1, 'gone'), level('gamma', 2, 'bad'), level('gamma', 3, 'good'));
    const setbacks = [
      'gone: no node can use it for gamma',
      'bad on alpha: the agent exited with code 1: no answer from the power switch',
    ];
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', devices: ['good'], setbacks });
    fencers.run();
    expect(fencers.fencer('beta').history()).toMatchObject([{ state: 'ok', setbacks }]);
  });

  test('tries a device twice by default, a second apart', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('bad', 'fence_bad', { pcmk_host_list: 'gamma' }));
    const first = fencers.fence('alpha', 'gamma');
    expect(first.tookMs).toBe(1200);
    expect(fencers.actions).toHaveLength(2);
    fencers.devices(device('bad', 'fence_bad', { pcmk_host_list: 'gamma', pcmk_off_retries: '4' }));
    fencers.fence('alpha', 'gamma');
    expect(fencers.actions).toHaveLength(6);
  });

  test('is not retried after the agent times out', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    expect(fencers.fence('alpha', 'gamma', { timeoutMs: 3000 })).toMatchObject({ outcome: 'timedOut', tookMs: 3000 });
    expect(fencers.actions).toHaveLength(1);
  });

  test('uses the device’s own timeout if it has one', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma', pcmk_off_timeout: '15' }));
    const ended = fencers.fence('alpha', 'gamma', { timeoutMs: 3000 });
    expect(ended).toMatchObject({ outcome: 'ok', tookMs: 8000 });
    expect(fencers.effects.map(({ effect }) => effect)).toContainEqual(
      expect.objectContaining({ type: 'fenceAccepted', totalTimeoutMs: 18_000 }),
    );
  });

  test('uses off instead of reboot if the agent does not support reboot', () => {
    const fencers = cluster();
    fencers.devices(device('off', 'fence_off', { pcmk_host_list: 'gamma' }));
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot' }).outcome).toBe('ok');
    expect(fencers.actions).toEqual(['fence_off off gamma @alpha']);
  });
});

describe('confirmation', () => {
  test('a device that reports success while the target still responds is not trusted', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('liar', 'fence_a', { pcmk_host_list: 'gamma' }));
    const ended = fencers.fence('alpha', 'gamma');
    expect(ended.outcome).toBe('failed');
    expect(ended.reason).toContain('liar: reported success, but gamma is still responding');
    expect(ended.devices).toEqual([]);
  });

  test('a target that is no longer a member must also stop sending heartbeats', () => {
    const fencers = cluster();
    const deaf = (): void => fencers.members(['alpha', 'beta'], true, ['alpha', 'beta', 'gamma']);
    deaf();
    fencers.devices(device('liar', 'fence_a', { pcmk_host_list: 'gamma' }));
    const ended = fencers.fence('alpha', 'gamma');
    expect(ended.outcome).toBe('failed');
    expect(ended.reason).toContain('liar: reported success, but gamma is still responding');
    fencers.give('alpha', { type: 'confirmDown', requestId: 'c', target: 'gamma', by: 'root' });
    expect(fencers.answer('c')).toMatchObject({ outcome: 'refused' });

    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(800);
    expect(fencers.effects.some(({ effect }) => effect.type === 'fenceEnded' && effect.requestId === 'x')).toBe(false);
    fencers.members(['alpha', 'beta']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['liar'] });
  });

  test('a running node rejects any report that it was fenced', () => {
    const fencers = new VirtualFencers(['alpha', 'beta'], agents);
    fencers.devices(device('liar', 'fence_a', { pcmk_host_list: 'alpha' }));
    const request = { type: 'fence', target: 'alpha', action: 'off', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'own' });
    fencers.runFor(20);
    fencers.give('beta', { ...request, requestId: 'joined' });
    const own = fencers.answer('own');
    expect(own.outcome).toBe('failed');
    expect(own.reason).toContain('liar: reported success, but alpha is still responding');
    fencers.run();
    expect(fencers.answer('joined').outcome).toBe('failed');
    expect(
      fencers
        .fencer('beta')
        .history()
        .map(({ state }) => state),
    ).not.toContain('ok');
  });

  test('the executing node reports the result if the originator fenced itself and is gone', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    const power = device('power', 'fence_a', { pcmk_host_list: 'alpha' });
    fencers.give('beta', { type: 'devicesChanged', devices: [power] });
    fencers.runFor(200);
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'alpha', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(1000);
    expect(fencers.fencer('gamma').history()).toMatchObject([{ target: 'alpha', state: 'pending' }]);
    fencers.cut.add('alpha>beta').add('alpha>gamma');
    fencers.members(['beta', 'gamma']);
    fencers.runFor(10);
    expect(fencers.fencer('gamma').history()).toMatchObject([{ target: 'alpha', state: 'ok', executor: 'beta' }]);
  });

  test("switching off one of two power supplies does not complete a node's self-requested fencing", () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    const listed = { pcmk_host_list: 'alpha' };
    const [a, b] = [device('a', 'fence_a', listed), device('b', 'fence_slow', listed)];
    fencers.give('beta', { type: 'devicesChanged', devices: [a, b] });
    fencers.levels(level('alpha', 1, 'a', 'b'));
    fencers.runFor(200);
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'alpha', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(2000); // a is off, b is in progress
    expect(fencers.actions).toEqual(['fence_a off alpha @beta', 'fence_slow off alpha @beta']);
    fencers.cut.add('alpha>beta').add('alpha>gamma');
    fencers.members(['beta', 'gamma']);
    fencers.runFor(10);
    expect(
      fencers
        .fencer('gamma')
        .history()
        .map(({ state }) => state),
    ).not.toContain('ok');
  });

  test('a target that was absent before the device acted must disappear again', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('liar', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.cut.add('beta>alpha'); // alpha waits for beta's offer
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(200);
    fencers.members(['alpha', 'beta']);
    fencers.members(['alpha', 'beta', 'gamma']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'failed' });
  });

  test('with fencing-reaction=stop, a node that is cut off from storage stops its daemon, but a watchdog still resets', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], { fence_fabric: fabricAgent });
    fencers.options({ reaction: 'stop', watchdogTimeoutMs: 10_000 });
    fencers.devices(device('fabric', 'fence_fabric', { pcmk_host_list: 'gamma' }));
    for (const target of ['beta', 'gamma'])
      fencers.give('alpha', { type: 'fence', requestId: target, target, action: 'off', timeoutMs: 20_000 });
    fencers.runFor(2000);
    const reactions = fencers.effects.filter(({ effect }) => effect.type === 'resetSelf' || effect.type === 'stopSelf');
    expect(reactions.map(({ node, effect }) => `${node} ${effect.type}`)).toEqual(['beta resetSelf', 'gamma stopSelf']);
  });

  test('after fabric fencing, the node is asked to reset itself, and the fencer waits for it', () => {
    const fabric = { ...agents, fence_fabric: fabricAgent };
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], fabric);
    fencers.devices(device('fabric', 'fence_fabric', { pcmk_host_list: 'gamma' }, { meta: { provides: 'unfencing' } }));
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(2000);
    expect(fencers.effects.some(({ node, effect }) => node === 'gamma' && effect.type === 'resetSelf')).toBe(true);
    expect(fencers.effects.some(({ effect }) => effect.type === 'fenceEnded')).toBe(false);
    fencers.members(['alpha', 'beta']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['fabric'] });
  });

  test('success counts as soon as the target has left', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(800);
    expect(fencers.effects.some(({ effect }) => effect.type === 'fenceEnded')).toBe(false);
    fencers.members(['alpha', 'beta']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['power'] });
  });

  test('manual confirmation is accepted only for a node that is not a member', () => {
    const fencers = cluster();
    fencers.give('alpha', { type: 'confirmDown', requestId: 'a', target: 'gamma', by: 'root' });
    expect(fencers.answer('a')).toMatchObject({ outcome: 'ok', devices: ['a human'] });
    fencers.give('alpha', { type: 'confirmDown', requestId: 'b', target: 'beta', by: 'root' });
    expect(fencers.answer('b').outcome).toBe('refused');
  });

  test('manual confirmation ends the operations in progress', () => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'reboot', timeoutMs: 60_000 });
    fencers.runFor(1000);
    fencers.give('alpha', { type: 'confirmDown', requestId: 'c', target: 'gamma', by: 'root' });
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['a human'] });
    expect(fencers.nowMs).toBeLessThan(3000);
  });
});

describe('levels', () => {
  test('need all their devices; the first failure moves on to the next level', () => {
    const fencers = cluster();
    const listed = { pcmk_host_list: 'gamma', pcmk_off_retries: '1' };
    fencers.devices(device('a', 'fence_a', listed), device('bad', 'fence_bad', listed), device('b', 'fence_b', listed));
    fencers.levels(level('gamma', 1, 'a', 'bad'), level('gamma', 2, 'b'));
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', devices: ['b'] });
    expect(fencers.actions).toEqual([
      'fence_a off gamma @alpha',
      'fence_bad off gamma @alpha',
      'fence_b off gamma @alpha',
    ]);
  });

  test('are tried in index order, and exclude devices that are in no level', () => {
    const fencers = cluster();
    const listed = { pcmk_host_list: 'gamma', pcmk_off_retries: '1' };
    fencers.devices(device('a', 'fence_a', listed), device('bad', 'fence_bad', listed));
    fencers.levels(level('gamma', 2, 'bad'), level('gamma', 1, 'bad'));
    expect(fencers.fence('alpha', 'gamma').outcome).toBe('failed');
    expect(fencers.actions.some((action) => action.startsWith('fence_a '))).toBe(false);
  });

  test('with several devices split a reboot into all off, then all on', () => {
    const fencers = cluster();
    const listed = { pcmk_host_list: 'gamma' };
    fencers.devices(device('a', 'fence_a', listed), device('b', 'fence_b', listed));
    fencers.levels(level('gamma', 1, 'a', 'b'));
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot' })).toMatchObject({ outcome: 'ok', devices: ['a', 'b'] });
    expect(fencers.actions).toEqual([
      'fence_a off gamma @alpha',
      'fence_b off gamma @alpha',
      'fence_a on gamma @alpha',
      'fence_b on gamma @alpha',
    ]);
  });

  test('do not switch on a device that is configured to stay off or does not support on', () => {
    const fencers = cluster();
    fencers.devices(
      device('a', 'fence_a', { pcmk_host_list: 'gamma', pcmk_reboot_action: 'off' }),
      device('b', 'fence_off', { pcmk_host_list: 'gamma' }),
    );
    fencers.levels(level('gamma', 1, 'a', 'b'));
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot' }).outcome).toBe('ok');
    expect(fencers.actions).toEqual(['fence_a off gamma @alpha', 'fence_off off gamma @alpha']);
  });

  test('continue with a full reboot at the next level after a failed off', () => {
    const fencers = cluster();
    const listed = { pcmk_host_list: 'gamma', pcmk_off_retries: '1' };
    fencers.devices(device('a', 'fence_a', listed), device('bad', 'fence_bad', listed), device('b', 'fence_b', listed));
    fencers.levels(level('gamma', 1, 'a', 'bad'), level('gamma', 2, 'b'));
    fencers.fence('alpha', 'gamma', { action: 'reboot' });
    expect(fencers.actions).toEqual([
      'fence_a off gamma @alpha',
      'fence_bad off gamma @alpha',
      'fence_b reboot gamma @alpha',
      'fence_a on gamma @alpha',
    ]);
  });
});

describe('delays', () => {
  test('of a device apply to off and reboot; that of a request applies only to the first device', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma', pcmk_delay_base: '1' }));
    expect(fencers.fence('alpha', 'gamma', { delayMs: 2000 }).tookMs).toBe(3100);
    expect(fencers.fence('alpha', 'gamma', { delayMs: -1 }).tookMs).toBe(100);
    expect(fencers.fence('alpha', 'gamma', { action: 'on' }).tookMs).toBe(100);
  });

  test('per node apply only to the named nodes', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma delta', pcmk_delay_base: 'delta:2s' }));
    expect(fencers.fence('alpha', 'gamma').tookMs).toBe(100);
    expect(fencers.fence('alpha', 'delta').tookMs).toBe(2100);
  });

  test('that are random lie between the base and the maximum, and vary with the seed', () => {
    const delays = [1, 2, 3, 4, 5].map((seed) => {
      const fencers = cluster(seed);
      fencers.members(['alpha']);
      fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma', pcmk_delay_base: '1', pcmk_delay_max: '5' }));
      return fencers.fence('alpha', 'gamma').tookMs - 100;
    });
    expect(delays.every((delay) => delay >= 1000 && delay <= 5000)).toBe(true);
    expect(new Set(delays).size).toBeGreaterThan(1);
  });
});

describe('duplicate requests', () => {
  test('merge with a local operation and share its outcome', () => {
    const fencers = cluster();
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }));
    const request = { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one' });
    fencers.give('alpha', { ...request, requestId: 'two' });
    expect([fencers.answer('one').outcome, fencers.answer('two').outcome]).toEqual(['ok', 'ok']);
    expect(fencers.actions).toHaveLength(1);
  });

  test("merge with another node's operation", () => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    const request = { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one' });
    fencers.runFor(100);
    fencers.give('beta', { ...request, requestId: 'two' });
    expect(fencers.answer('two').outcome).toBe('ok');
    expect(fencers.actions).toHaveLength(1);
  });

  test.for(['root', 'te'])('from two nodes at the same instant are merged, even if one comes from %s', (client) => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma', pcmk_action_limit: '-1' }));
    for (const name of ['alpha', 'beta']) expect(fencers.fence(name, 'gamma', { action: 'on' }).outcome).toBe('ok'); // verifies the device on both nodes
    const { actions } = fencers;
    const request = { type: 'fence', target: 'gamma', action: 'reboot', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one', client: 'root' });
    fencers.give('beta', { ...request, requestId: 'two', client });
    expect([fencers.answer('one'), fencers.answer('two')]).toMatchObject([
      { outcome: 'ok', executor: 'alpha' },
      { outcome: 'ok', executor: 'alpha' },
    ]);
    expect(fencers.actions).toEqual([...actions, 'fence_slow reboot gamma @alpha']);
  });

  test('from an operator continue if the operation that they merged with is cancelled', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma', pcmk_delay_base: '5s' }));
    fencers.members(['alpha', 'beta']);
    const request = { type: 'fence', target: 'gamma', action: 'reboot', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one', client: 'te' });
    fencers.runFor(100);
    fencers.give('beta', { ...request, requestId: 'two', client: 'root' });
    fencers.runFor(100);
    fencers.members(['alpha', 'beta', 'gamma']);
    fencers.giveAll({ type: 'memberJoined', node: 'gamma', incarnation: 2, isConflictFree: true });
    expect(fencers.answer('one').outcome).toBe('refused');
    fencers.runFor(5500);
    expect(fencers.actions).toEqual(['fence_slow reboot gamma @beta']);
  });

  test('do not merge with an operation that started before the target rejoined', () => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma', pcmk_action_limit: '-1' }));
    const request = { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one' });
    fencers.runFor(100);
    fencers.members(['alpha', 'beta', 'gamma']);
    fencers.members(['alpha', 'beta']);
    fencers.give('alpha', { ...request, requestId: 'two' });
    fencers.runFor(100);
    fencers.give('beta', { ...request, requestId: 'three' });
    expect([fencers.answer('two').outcome, fencers.answer('three').outcome]).toEqual(['ok', 'ok']);
    expect(fencers.actions).toHaveLength(2);
  });

  test('start their own operation if the originator is lost', () => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    const request = { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, requestId: 'one' });
    fencers.runFor(100);
    fencers.give('beta', { ...request, requestId: 'two' });
    fencers.cut.add('alpha>beta').add('beta>alpha');
    fencers.members(['beta']);
    expect(fencers.answer('two').outcome).toBe('ok');
    expect(fencers.actions).toEqual(['fence_slow off gamma @alpha', 'fence_slow off gamma @beta']);
  });

  test("from the next DC are satisfied by its predecessor's self-fencing, until that node responds again", () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    for (const node of ['alpha', 'beta', 'gamma'])
      fencers.giveAll({ type: 'memberJoined', node, incarnation: 1, isConflictFree: true });
    const order = { type: 'fence', target: 'gamma', action: 'reboot', timeoutMs: 20_000, client: 'te' } as const;
    fencers.give('gamma', { ...order, requestId: 'one' });
    fencers.runFor(200);
    fencers.members(['alpha', 'beta']);
    fencers.members(['gamma']);
    fencers.runFor(200);
    const actions = fencers.actions;
    expect(actions).toHaveLength(1);
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot', client: 'te' })).toMatchObject({
      outcome: 'ok',
      tookMs: 0,
    });
    expect(fencers.fence('beta', 'gamma', { action: 'reboot', client: 'te' })).toMatchObject({
      outcome: 'ok',
      tookMs: 0,
    });
    expect(fencers.actions).toEqual(actions);

    expect(fencers.fence('beta', 'gamma', { action: 'reboot', client: 'root' }).outcome).toBe('ok');
    expect(fencers.actions).toHaveLength(2);
    fencers.members(['alpha', 'beta', 'gamma']);
    fencers.members(['alpha', 'beta']);
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot', client: 'te' }).outcome).toBe('ok');
    expect(fencers.actions).toHaveLength(3);
  });

  test('from the next DC fence another node again, because it may have booted and received commands since', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('power', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.members(['alpha', 'beta']);
    fencers.fence('alpha', 'gamma', { action: 'off', client: 'te' });
    fencers.runFor(200);
    fencers.members(['beta']);

    expect(fencers.fence('beta', 'gamma', { action: 'off', client: 'te' }).outcome).toBe('ok');
    expect(fencers.actions).toEqual(['fence_a off gamma @alpha', 'fence_a off gamma @beta']);
  });

  test('leave a node aware that it is a target, long after losing contact with the originator and after rejoining', () => {
    const fencers = new VirtualFencers(['alpha', 'beta', 'gamma'], agents);
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    const request = { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000 } as const;
    const isTarget = (): boolean => fencers.fencer('gamma').isTarget;
    fencers.give('alpha', { ...request, requestId: 'one' });
    fencers.runFor(100);
    expect([isTarget(), fencers.fencer('beta').isTarget]).toEqual([true, false]);
    fencers.members(['beta', 'gamma']);
    fencers.runFor(20_000);
    expect(isTarget()).toBe(true);
    fencers.runFor(90_000);
    expect(isTarget()).toBe(false);

    fencers.members(['alpha', 'beta']);
    fencers.members(['gamma']);
    fencers.cut.add('alpha>gamma').add('beta>gamma');
    fencers.give('alpha', { ...request, requestId: 'two' });
    fencers.runFor(100);
    expect(isTarget()).toBe(false);
    fencers.cut.clear();
    fencers.members(['alpha', 'beta', 'gamma']);
    fencers.runFor(100);
    expect(isTarget()).toBe(true);
  });

  test('for a different action do not merge', () => {
    const fencers = cluster();
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }));
    const request = { type: 'fence', target: 'gamma', timeoutMs: 20_000 } as const;
    fencers.give('alpha', { ...request, action: 'off', requestId: 'one' });
    fencers.give('alpha', { ...request, action: 'reboot', requestId: 'two' });
    fencers.answer('one');
    fencers.answer('two');
    expect(fencers.actions).toHaveLength(2);
  });

  test('are skipped within the tolerance after an identical success', () => {
    const fencers = cluster();
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.fence('alpha', 'gamma');
    fencers.runFor(5000);
    expect(fencers.fence('beta', 'gamma', { toleranceMs: 60_000 })).toMatchObject({ outcome: 'ok', tookMs: 0 });
    expect(fencers.fence('beta', 'gamma', { toleranceMs: 1000 }).tookMs).toBeGreaterThan(0);
    expect(fencers.fence('beta', 'gamma', { toleranceMs: 60_000, action: 'reboot' }).tookMs).toBeGreaterThan(0);
  });
});

describe('a device', () => {
  test('runs one action at a time by default', () => {
    const timeOf = (parameters: Readonly<Record<string, string>>): number => {
      const fencers = cluster();
      fencers.members(['alpha']);
      fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma delta', ...parameters }));
      const request = { type: 'fence', action: 'off', timeoutMs: 20_000 } as const;
      const beganMs = fencers.nowMs;
      fencers.give('alpha', { ...request, target: 'gamma', requestId: 'one' });
      fencers.give('alpha', { ...request, target: 'delta', requestId: 'two' });
      fencers.answer('two');
      return fencers.nowMs - beganMs;
    };
    expect(timeOf({})).toBe(16_000);
    expect(timeOf({ pcmk_action_limit: '-1' })).toBe(8000);
  });

  test('drops a job that has waited too long', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma delta', pcmk_off_timeout: '30' }));
    fencers.give('alpha', { type: 'fence', target: 'gamma', action: 'off', timeoutMs: 20_000, requestId: 'one' });
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma delta' }));
    const late = fencers.fence('alpha', 'delta', { timeoutMs: 2000 });
    expect(late.outcome).toBe('timedOut');
    fencers.run();
    expect(fencers.actions).toEqual(['fence_slow off gamma @alpha']);
  });

  test('can be banned from a node', () => {
    const fencers = cluster();
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }, { isAllowedHere: false }));
    expect(fencers.fence('alpha', 'gamma').outcome).toBe('noDevice');
  });
});

describe('serialised fencing', () => {
  test('fences one node at a time with concurrent-fencing=false', () => {
    const fencers = cluster();
    fencers.members(['alpha']);
    fencers.options({ isConcurrent: false });
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma delta', pcmk_action_limit: '-1' }));
    const request = { type: 'fence', action: 'off', timeoutMs: 20_000 } as const;
    const beganMs = fencers.nowMs;
    fencers.give('alpha', { ...request, target: 'gamma', requestId: 'one' });
    fencers.give('alpha', { ...request, target: 'delta', requestId: 'two' });
    fencers.answer('two');
    expect(fencers.nowMs - beganMs).toBe(16_000);
  });
});

describe('the watchdog', () => {
  test('fences an unresponsive node by waiting, if this partition has quorum', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', devices: ['watchdog'], tookMs: 10_003 });
  });

  test.for([
    [['gamma'], 'ok'],
    [[], 'failed'],
  ] as const)(
    'counts a node whose heartbeats arrive as unreachable only if it receives none: %j',
    ([deaf, outcome]) => {
      const fencers = cluster();
      fencers.options({ watchdogTimeoutMs: 10_000 });
      fencers.give('alpha', { type: 'membersChanged', members: ['alpha'], isQuorate: true, heard: ['gamma'], deaf });
      expect(fencers.fence('alpha', 'gamma').outcome).toBe(outcome);
    },
  );

  test('confirms nothing without quorum, without a watchdog, or while the node responds', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000, watchdogNodes: ['delta', 'beta'] });
    expect(fencers.fence('alpha', 'gamma').outcome).toBe('noDevice');
    expect(fencers.fence('alpha', 'beta')).toMatchObject({
      outcome: 'failed',
      reason: 'watchdog: the target is still responding',
    });
    fencers.members(['alpha', 'beta'], false);
    expect(fencers.fence('alpha', 'delta').outcome).toBe('noDevice');
  });

  test('is cancelled, not failed, if quorum lapses because the target is rejoining', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    const request = { target: 'gamma', action: 'reboot', timeoutMs: 20_000, client: 'te' } as const;
    fencers.give('alpha', { type: 'fence', requestId: 'lost', ...request });
    fencers.runFor(5000);
    fencers.members(['alpha', 'beta'], false, ['alpha', 'beta', 'gamma']);
    expect(fencers.answer('lost')).toMatchObject({
      outcome: 'refused',
      reason: 'cancelled: gamma is responding again',
    });
  });

  test.for([
    ['te', 'refused'],
    ['root', 'failed'],
  ] as const)('for %s is %s if quorum lapses during the wait', ([client, outcome]) => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    fencers.give('alpha', {
      type: 'fence',
      requestId: 'lost',
      target: 'gamma',
      action: 'reboot',
      timeoutMs: 20_000,
      client,
    });
    fencers.runFor(5000);
    fencers.members(['alpha', 'beta'], false);
    expect(fencers.answer('lost').outcome).toBe(outcome);
  });

  test('confirms nothing if the daemon disarmed it and left resources running', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    const nodes = [{ name: 'gamma', id: '3', attributes: {}, isUnguarded: true }];
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta'], isQuorate: true, nodes });
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({
      outcome: 'noDevice',
      reason: expect.stringContaining('resources left running') as string,
    });
  });

  test.for([
    [0, 'noDevice', 'the node has no watchdog'],
    [60_000, 'noDevice', 'its timeout is 60 s, and fencing-watchdog-timeout is 10 s'],
    [5000, 'ok', 'not responding for longer'],
  ] as const)('with a timeout of %i ms (0: none) gives the outcome %s', ([watchdogMs, outcome, reason]) => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    const nodes = [{ name: 'gamma', id: '3', attributes: {}, watchdogMs }];
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta'], isQuorate: true, nodes });
    const ended = fencers.fence('alpha', 'gamma');
    expect(ended.outcome).toBe(outcome);
    expect(ended.reason).toContain(reason);
  });

  test('cannot fence a remote node, and neither can a disk message', () => {
    const fencers = new VirtualFencers(['alpha', 'beta'], { fence_disk: works });
    fencers.options({ watchdogTimeoutMs: 10_000 });
    const nodes = [{ name: 'gamma', id: '3', attributes: {}, isUnguarded: true, isRemote: true }];
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta'], isQuorate: true, nodes });
    expect(fencers.fence('alpha', 'gamma').reason).toContain('it is a remote node, which needs a fence device');
    fencers.devices(device('disk', 'fence_disk', { pcmk_host_list: 'gamma' }));
    expect(fencers.fence('alpha', 'gamma').reason).toContain('it needs another fence device');
    expect(fencers.actions).toEqual([]);
  });

  test('being disarmed also invalidates a disk message, unless another watcher is configured', () => {
    const fencers = new VirtualFencers(['alpha', 'beta'], { fence_disk: works });
    const nodes = [{ name: 'gamma', id: '3', attributes: {}, isUnguarded: true }];
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta'], isQuorate: true, nodes });
    fencers.devices(device('disk', 'fence_disk', { pcmk_host_list: 'gamma' }));
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({
      outcome: 'failed',
      reason: expect.stringContaining('resources left running') as string,
    });
    expect(fencers.actions).toEqual([]);
    fencers.devices(device('disk', 'fence_disk', { pcmk_host_list: 'gamma', watcher: 'assumed' }));
    expect(fencers.fence('alpha', 'gamma').outcome).toBe('ok');
  });

  test('makes a member reset itself', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 10_000 });
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'beta', action: 'off', timeoutMs: 5000 });
    fencers.runFor(1000);
    expect(fencers.effects.some(({ node, effect }) => node === 'beta' && effect.type === 'resetSelf')).toBe(true);
    fencers.members(['alpha']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['watchdog'] });
  });

  test('can be one device of a level', () => {
    const fencers = cluster();
    fencers.options({ watchdogTimeoutMs: 5000 });
    fencers.devices(device('bad', 'fence_bad', { pcmk_host_list: 'gamma', pcmk_off_retries: '1' }));
    fencers.levels(level('gamma', 1, 'bad'), level('gamma', 2, 'watchdog'));
    expect(fencers.fence('alpha', 'gamma')).toMatchObject({ outcome: 'ok', devices: ['watchdog'] });
  });
});

describe('history', () => {
  test('is shared with a joining fencer', () => {
    const fencers = new VirtualFencers(['alpha', 'beta'], agents);
    fencers.members(['alpha']);
    fencers.members(['beta']);
    fencers.cut.add('alpha>beta').add('beta>alpha');
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.fence('alpha', 'gamma');
    expect(fencers.fencer('beta').history()).toEqual([]);
    fencers.cut.clear();
    fencers.members(['alpha', 'beta']);
    fencers.run();
    expect(fencers.fencer('beta').history()).toEqual(fencers.fencer('alpha').history());
  });

  test('is cleared on all nodes, except for pending operations', () => {
    const fencers = cluster();
    fencers.devices(device('a', 'fence_a', { pcmk_host_list: 'gamma' }));
    fencers.fence('alpha', 'gamma');
    fencers.give('beta', { type: 'cleanHistory' });
    fencers.run();
    expect(fencers.fencer('alpha').history()).toEqual([]);
  });

  test('keeps five hundred entries and then drops the older half', () => {
    const fencers = cluster();
    for (let count = 0; count <= 500; count += 1) {
      fencers.give('alpha', { type: 'confirmDown', requestId: `c${count}`, target: `n${count}`, by: 'root' });
      fencers.nowMs += 1;
    }
    const history = fencers.fencer('alpha').history();
    expect(history).toHaveLength(250);
    expect(history[0]?.target).toBe('n500');
  });
});

describe('messages from peers', () => {
  test.for([
    null,
    7,
    'x',
    {},
    { kind: 'toString' },
    { kind: 'query' },
    { kind: 'performed', operation: 'x', step: -1 },
  ])('are rejected if invalid (%#)', (message) => {
    const fencers = cluster();
    fencers.give('alpha', { type: 'peerMessage', from: 'beta', message });
    expect(fencers.effects.at(-1)?.effect).toMatchObject({ type: 'rejected' });
  });

  test('about unknown operations are ignored', () => {
    const fencers = cluster();
    const before = fencers.effects.length;
    const message = { kind: 'performed', operation: 'fence_none', step: 1, outcome: 'ok', reason: '' };
    fencers.give('alpha', { type: 'peerMessage', from: 'beta', message });
    expect(fencers.effects).toHaveLength(before);
  });

  test('that report a step result from a node that was not assigned the step are ignored', () => {
    const fencers = cluster();
    fencers.devices(device('slow', 'fence_slow', { pcmk_host_list: 'gamma' }));
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(100);
    const operation = fencers.fencer('alpha').history()[0]?.id ?? '';
    const message = { kind: 'performed', operation, step: 1, outcome: 'ok', reason: '' };
    fencers.give('alpha', { type: 'peerMessage', from: 'beta', message });
    expect(fencers.effects.some(({ effect }) => effect.type === 'fenceEnded')).toBe(false);
  });
});
