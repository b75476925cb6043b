import { describe, expect, test } from 'vitest';
import type { Fence } from '../src/contract/contract.ts';
import { type Agent, description, device, level, usualActions, VirtualFencers } from './virtual-fencers.ts';

/** Two members, and `gamma`, which is lost. `status` holds each agent's exit code for that action; without one it hangs. */
function cluster(status: Record<string, number | undefined>): VirtualFencers {
  const agent: Agent = ({ action, agent: name }) => {
    if (action === 'metadata') return { ms: 10, code: 0, stdout: description(name, usualActions) };
    return action === 'status'
      ? { ms: status[name] === undefined ? 600_000 : 50, code: status[name] ?? 0 }
      : { ms: 100, code: 0 };
  };
  return new VirtualFencers(['alpha', 'beta'], Object.fromEntries(Object.keys(status).map((name) => [name, agent])));
}

const hosts = { pcmk_host_list: 'beta gamma' };
const watch = (fencers: VirtualFencers, ...targets: readonly string[]): void =>
  fencers.give('alpha', { type: 'watchPower', targets });
const reportedOff = ({ effects }: VirtualFencers): readonly string[] =>
  effects.flatMap(({ node, effect }) => (effect.type === 'poweredOff' ? [`${node}: ${effect.devices.join(' ')}`] : []));

describe('the power state of a lost node', () => {
  test('is polled until the node is off, and every member is notified', () => {
    const status = { fence_a: 0 };
    const fencers = cluster(status);
    fencers.devices(device('ipmi', 'fence_a', hosts));
    watch(fencers, 'gamma');
    fencers.runFor(3000);
    expect(reportedOff(fencers)).toEqual([]);
    status.fence_a = 2;
    fencers.runFor(600);
    expect(reportedOff(fencers)).toEqual(['alpha: ipmi', 'beta: ipmi']);
    expect(new Set(fencers.calls.map(({ node, action }) => `${node} ${action}`))).toEqual(new Set(['alpha status']));
  });

  test('is reported as soon as its heartbeats have timed out, if the device has answered before that', () => {
    const fencers = cluster({ fence_a: 2 });
    fencers.devices(device('ipmi', 'fence_a', hosts));
    fencers.members(['alpha', 'beta'], true, ['alpha', 'beta', 'gamma']);
    watch(fencers, 'gamma');
    fencers.runFor(300);
    expect(reportedOff(fencers)).toEqual([]);
    fencers.members(['alpha', 'beta']);
    fencers.runFor(20);
    expect(reportedOff(fencers)).toEqual(['alpha: ipmi', 'beta: ipmi']);
  });

  test('is no longer polled once the wait has ended', () => {
    const fencers = cluster({ fence_a: 0 });
    fencers.devices(device('ipmi', 'fence_a', hosts));
    watch(fencers, 'gamma');
    fencers.runFor(1000);
    watch(fencers);
    const calls = fencers.calls.length;
    fencers.runFor(5000);
    expect(fencers.calls).toHaveLength(calls);
  });

  test('is read through a peer if the DC may not use the device', () => {
    const fencers = cluster({ fence_a: 2 });
    fencers.devices(device('ipmi', 'fence_a', hosts));
    fencers.give('alpha', {
      type: 'devicesChanged',
      devices: [device('ipmi', 'fence_a', hosts, { isAllowedHere: false })],
    });
    watch(fencers, 'gamma');
    fencers.runFor(200);
    expect(fencers.calls.map(({ node }) => node)).toEqual(['beta']);
    expect(reportedOff(fencers)).toEqual(['alpha: ipmi', 'beta: ipmi']);
  });

  test('is not off because a device fails, nor because of a storage device', () => {
    const fencers = cluster({ fence_a: 1, fence_b: 2 });
    fencers.devices(
      device('ipmi', 'fence_a', hosts),
      device('san', 'fence_b', hosts, { meta: { provides: 'unfencing' } }),
    );
    watch(fencers, 'gamma');
    fencers.runFor(3000);
    expect(reportedOff(fencers)).toEqual([]);
    expect(new Set(fencers.calls.map(({ node, agent }) => `${node} ${agent}`))).toEqual(
      new Set(['alpha fence_a', 'beta fence_a']),
    );
  });

  test('is off only when both power supplies of a level are', () => {
    const status = { fence_a: 2, fence_b: 0 };
    const fencers = cluster(status);
    fencers.devices(device('pdu1', 'fence_a', hosts), device('pdu2', 'fence_b', hosts));
    fencers.levels(level('gamma', 1, 'pdu1', 'pdu2'));
    watch(fencers, 'gamma');
    fencers.runFor(2000);
    expect(reportedOff(fencers)).toEqual([]);
    status.fence_b = 2;
    fencers.runFor(600);
    expect(reportedOff(fencers)).toContain('alpha: pdu1 pdu2');
  });

  test('never keeps a device from fencing, even if the query hangs', () => {
    const fencers = cluster({ fence_a: undefined });
    fencers.devices(device('ipmi', 'fence_a', hosts));
    watch(fencers, 'gamma');
    fencers.runFor(1000);
    fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
    fencers.runFor(200);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['ipmi'] });
  });
});

describe('a device that has just reported a lost node as off', () => {
  interface Case {
    readonly agent?: string;
    readonly stdout?: string;
    readonly parameters?: Record<string, string>;
    readonly request?: Partial<Fence>;
    readonly before?: (fencers: VirtualFencers) => void;
    readonly during?: (fencers: VirtualFencers) => void;
    readonly after?: (fencers: VirtualFencers) => void;
  }

  /** The originator's agent calls after the first `status`. */
  function calls({ agent = 'fence_apc', stdout = 'Status: OFF\n', ...given }: Case): readonly string[] {
    const run: Agent = ({ action }) => {
      if (action === 'metadata') return { ms: 10, code: 0, stdout: description(agent, usualActions) };
      return action === 'status' ? { ms: 50, code: 2, stdout } : { ms: 100, code: 0 };
    };
    const fencers = new VirtualFencers(['alpha', 'beta'], { [agent]: run });
    fencers.devices(device('pdu1', agent, { ...hosts, ...given.parameters }));
    given.before?.(fencers);
    watch(fencers, 'gamma');
    fencers.runFor(20);
    given.during?.(fencers);
    fencers.runFor(100);
    given.after?.(fencers);
    expect(fencers.fence('alpha', 'gamma', { action: 'reboot', delayMs: -1, ...given.request }).outcome).toBe('ok');
    fencers.runFor(2000);
    return fencers.calls.flatMap(({ node, action }) => (node === 'alpha' ? [action] : [])).slice(1);
  }

  const heardBriefly = (fencers: VirtualFencers): void => {
    fencers.members(['alpha', 'beta'], true, ['alpha', 'beta', 'gamma']);
    fencers.members(['alpha', 'beta']);
  };

  test('is not asked to switch it off, and still completes a reboot', () => {
    expect(calls({})).toEqual(['on']);
    expect(calls({ request: { action: 'off' } })).toEqual([]);
  });

  test('is not asked again whether it knows the node', () => {
    const all = calls({ parameters: { pcmk_host_check: 'status' }, during: (fencers) => fencers.runFor(50) });
    expect(all).toEqual(['status', 'on']);
  });

  test.for<[string, Case]>([
    ['the agent only exited with 2', { stdout: '' }],
    ['the agent is not known to cut power', { agent: 'fence_a' }],
    ['the device only isolates the node', { parameters: { pcmk_cuts_power: 'false' } }],
    ['another action is configured for status', { parameters: { pcmk_status_action: 'monitor' } }],
    ['the node was heard during the query', { during: heardBriefly }],
    ['the node was heard since', { after: heardBriefly }],
    ['the report is a second old', { after: (fencers) => fencers.runFor(1000) }],
    ['a delay applies', { request: { delayMs: 0 } }],
    [
      'the device was reconfigured',
      { after: (fencers) => fencers.devices(device('pdu1', 'fence_apc', { ...hosts, ip: '192.0.2.1' })) },
    ],
  ])('switches it off anyway if %s', ([, given]) => {
    expect(calls({ ...given, request: { action: 'off', ...given.request } })).toContain('off');
  });

  test('switches off both power supplies of a level', () => {
    const before = (fencers: VirtualFencers): void => {
      const supply = (ip: string): ReturnType<typeof device> => device(`pdu${ip}`, 'fence_apc', { ...hosts, ip });
      fencers.devices(supply('1'), supply('2'));
      fencers.levels(level('gamma', 1, 'pdu1', 'pdu2'));
    };
    expect(calls({ before })).toEqual(['status', 'off', 'off', 'on', 'on']);
  });
});

test('a background question that hangs does not delay fencing', () => {
  const fencers = cluster({ fence_a: undefined });
  fencers.devices(device('ipmi', 'fence_a', hosts));
  const question = { type: 'askDevice', device: 'ipmi', action: 'status', target: 'beta', timeoutMs: 20_000 } as const;
  for (const node of ['alpha', 'beta']) fencers.give(node, { ...question, requestId: node, isBackground: true });
  fencers.runFor(1000);
  fencers.give('alpha', { type: 'fence', requestId: 'x', target: 'gamma', action: 'off', timeoutMs: 20_000 });
  fencers.runFor(200);
  expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['ipmi'] });
});

describe('silence during the grace period', () => {
  const nodes = ['alpha', 'beta', 'gamma'].map((name) => ({ name, id: name, attributes: {} }));
  const members = (fencers: VirtualFencers, isQuorate: boolean): void =>
    fencers.giveAll({ type: 'membersChanged', members: ['alpha', 'beta'], isQuorate, nodes });

  test.for([
    { interrupts: false, seconds: 4 },
    { interrupts: true, seconds: 10 },
  ])('counts towards the watchdog timeout only while quorum is held: %o', ({ interrupts, seconds }) => {
    const fencers = cluster({});
    fencers.options({ watchdogTimeoutMs: 10_000 });
    members(fencers, true);
    fencers.runFor(6000);
    if (interrupts) members(fencers, false);
    members(fencers, true);
    const { outcome, tookMs } = fencers.fence('alpha', 'gamma', { countsSilence: true });
    expect([outcome, Math.round(tookMs / 1000)]).toEqual(['ok', seconds]);
  });
});
