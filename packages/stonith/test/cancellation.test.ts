/** Pending fencing is cancelled when its target fully rejoins. */
import { describe, expect, test } from 'vitest';
import { targetOf } from '../src/index.ts';
import {
  type Agent,
  description,
  device as deviceOf,
  fails,
  level,
  usualActions,
  VirtualFencers,
  works,
} from './virtual-fencers.ts';

const slow: Agent = ({ action, agent }) =>
  action === 'metadata' ? { ms: 100, code: 0, stdout: description(agent, usualActions) } : { ms: 8000, code: 0 };
const fabric: Agent = ({ action, agent }) =>
  action === 'metadata'
    ? { ms: 100, code: 0, stdout: description(agent, ['on automatic=1', 'off', 'status', 'monitor', 'metadata']) }
    : { ms: 8000, code: 0 };
const agents = { fence_a: works, fence_bad: fails, fence_slow: slow, fence_fabric: fabric, fence_disk: slow };
const all = ['alpha', 'beta', 'gamma'];
const device = (id: string, agent: string, parameters: Readonly<Record<string, string>> = {}) =>
  deviceOf(id, agent, { pcmk_host_list: 'alpha gamma delta', ...parameters });
const order = { type: 'fence', target: 'gamma', action: 'reboot', timeoutMs: 20_000, client: 'te' } as const;

/** gamma is lost to the others. */
function split(agent: string, parameters: Readonly<Record<string, string>> = {}): VirtualFencers {
  const fencers = new VirtualFencers(all, agents);
  fencers.giveAll({ type: 'optionsChanged', options: { watchdogTimeoutMs: 0, isConcurrent: true } });
  fencers.devices(device('power', agent, parameters));
  for (const node of all) join(fencers, node);
  fencers.members(['alpha', 'beta']);
  fencers.members(['gamma']);
  return fencers;
}

function join(fencers: VirtualFencers, node: string, incarnation = 1, isConflictFree = true): void {
  fencers.giveAll({ type: 'memberJoined', node, incarnation, isConflictFree });
}

/** Merges the partitions, and has gamma report its resources. */
function meet(fencers: VirtualFencers, incarnation = 1, isConflictFree = true): void {
  fencers.members(all);
  fencers.runFor(20);
  join(fencers, 'gamma', incarnation, isConflictFree);
}

const runs = (fencers: VirtualFencers): readonly string[] =>
  fencers.calls
    .filter(({ action }) => action === 'off' || action === 'reboot')
    .map(({ action, atMs }) => `${action} ${atMs}`);

describe('automatic fencing of a lost node', () => {
  test("is cancelled for a node that never left, but that the merged partition's CIB lists as lost", () => {
    const fencers = split('fence_a', { pcmk_delay_base: '5s' });
    fencers.members(all);
    fencers.giveAll({ type: 'cibAgreed' });
    fencers.runFor(20);
    fencers.give('beta', { ...order, target: 'alpha', requestId: 'x' });
    fencers.runFor(1500);
    join(fencers, 'alpha');
    fencers.runFor(20_000);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'refused', reason: expect.stringContaining('has rejoined') });
    expect(runs(fencers)).toEqual([]);
  });

  test('is cancelled during its delay', () => {
    const fencers = split('fence_a', { pcmk_delay_base: '5s' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1500);
    meet(fencers);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'refused', reason: expect.stringContaining('has rejoined') });
    fencers.runFor(30_000);
    expect(fencers.actions).toEqual([]);
    expect(fencers.fencer('beta').history()).toMatchObject([{ state: 'failed', outcome: 'refused' }]);
  });

  test('is cancelled on both sides if each was fencing the other', () => {
    const fencers = split('fence_a', { pcmk_delay_base: '5s' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.give('gamma', { ...order, target: 'alpha', requestId: 'y' });
    fencers.runFor(1500);
    fencers.members(all);
    fencers.runFor(20);
    for (const node of all) join(fencers, node);
    fencers.runFor(30_000);
    expect(fencers.actions).toEqual([]);
    expect([fencers.answer('x').outcome, fencers.answer('y').outcome]).toEqual(['refused', 'refused']);
  });

  test('is cancelled while its agent is running or waiting to retry', () => {
    for (const agent of ['fence_slow', 'fence_bad']) {
      const fencers = split(agent);
      fencers.give('alpha', { ...order, requestId: 'x' });
      fencers.runFor(500);
      meet(fencers);
      expect(fencers.answer('x').outcome).toBe('refused');
      fencers.runFor(30_000);
      expect(runs(fencers)).toHaveLength(1);
    }
  });

  test('is cancelled by the executing node, even if the originator is lost', () => {
    const fencers = new VirtualFencers(all, agents);
    const power = device('power', 'fence_a', { pcmk_delay_base: '5s' });
    fencers.give('beta', { type: 'devicesChanged', devices: [power] });
    fencers.runFor(200);
    fencers.members(['alpha', 'beta']);
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1000);
    fencers.cut.add('alpha>beta').add('alpha>gamma');
    fencers.members(['beta']);
    fencers.members(['beta', 'gamma']);
    join(fencers, 'gamma');
    fencers.runFor(30_000);
    expect(fencers.actions).toEqual([]);
  });

  test('waits briefly for a returning target to report its resources', () => {
    const fencers = split('fence_a', { pcmk_delay_base: '2s' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1900);
    fencers.members(all);
    fencers.runFor(1000);
    expect(fencers.actions).toEqual([]);
    fencers.runFor(4000);
    expect(fencers.actions).toEqual(['fence_a reboot gamma @alpha']);
  });

  test('continues if the target may have started a second copy of a resource', () => {
    const fencers = split('fence_a', { pcmk_delay_base: '2s' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1000);
    meet(fencers, 1, false);
    fencers.runFor(500);
    join(fencers, 'gamma');
    fencers.runFor(2000);
    expect(fencers.actions).toEqual(['fence_a reboot gamma @alpha']);
  });

  test('continues if the target was a member when it was requested, unless a new incarnation has joined', () => {
    const fencers = new VirtualFencers(all, agents);
    fencers.devices(device('power', 'fence_a', { pcmk_delay_base: '5s' }));
    for (const node of all) join(fencers, node);
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(500);
    fencers.members(['alpha', 'beta']);
    meet(fencers);
    fencers.runFor(500);
    expect(fencers.effects.some(({ effect }) => effect.type === 'fenceEnded')).toBe(false);
    fencers.members(['alpha', 'beta']);
    meet(fencers, 2);
    expect(fencers.answer('x').outcome).toBe('refused');
  });

  test('continues if an operator has also requested it', () => {
    const fencers = split('fence_a', { pcmk_delay_base: '2s' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.give('alpha', { ...order, client: 'root', requestId: 'y' });
    fencers.runFor(1000);
    meet(fencers);
    fencers.runFor(3000);
    expect(fencers.actions).toEqual(['fence_a reboot gamma @alpha']);
  });

  test('switches power supplies back on when cancelled', () => {
    const fencers = split('fence_a');
    fencers.devices(device('a', 'fence_a'), device('b', 'fence_slow'));
    fencers.levels(level('gamma', 1, 'a', 'b'));
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1000);
    meet(fencers);
    expect(fencers.answer('x').outcome).toBe('refused');
    expect(fencers.actions).toEqual([
      'fence_a off gamma @alpha',
      'fence_slow off gamma @alpha',
      'fence_a on gamma @alpha',
      'fence_slow on gamma @alpha',
    ]);
  });

  test('cannot be cancelled once it has started to revoke storage access', () => {
    const fencers = split('fence_fabric');
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1000);
    meet(fencers);
    fencers.runFor(8000);
    fencers.members(['alpha', 'beta']);
    expect(fencers.answer('x')).toMatchObject({ outcome: 'ok', devices: ['power'] });
  });

  test('withdraws an unread disk message, even while other jobs wait for the device', () => {
    const fencers = split('fence_disk');
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.give('alpha', { ...order, target: 'delta', requestId: 'y' });
    fencers.runFor(1000);
    meet(fencers);
    expect(fencers.answer('x').outcome).toBe('refused');
    fencers.runFor(500);
    expect(fencers.actions).toEqual([
      'fence_disk reboot gamma @alpha',
      'fence_disk reboot delta @alpha',
      'fence_disk on gamma @alpha',
    ]);
  });

  test('is cancelled while queued under concurrent-fencing=false', () => {
    const fencers = split('fence_slow');
    fencers.options({ isConcurrent: false });
    fencers.give('alpha', { ...order, target: 'delta', requestId: 'w' });
    fencers.give('alpha', { ...order, requestId: 'x' });
    fencers.runFor(1000);
    meet(fencers);
    expect(fencers.answer('x').outcome).toBe('refused');
    fencers.runFor(30_000);
    expect(fencers.actions).toEqual(['fence_slow reboot delta @alpha']);
  });
});

describe('manual fencing of a lost node that rejoins and falls silent again', () => {
  const manual = { ...order, requestId: 'x', client: 'root', isManual: true } as const;

  function crashAfterRejoining(fencers: VirtualFencers, memberForMs: number): void {
    fencers.runFor(6000);
    meet(fencers, 2);
    fencers.runFor(memberForMs);
    fencers.members(['alpha', 'beta']);
    fencers.runFor(30_000);
  }

  test.for([
    ['before', 1000],
    ['after', 3000],
  ] as const)('is not confirmed by a disk message if it falls silent %s the wait ends', ([, memberForMs]) => {
    const fencers = split('fence_disk');
    fencers.give('alpha', manual);
    crashAfterRejoining(fencers, memberForMs);
    expect(fencers.answer('x')).toMatchObject({
      outcome: 'failed',
      reason: expect.stringContaining('gamma rejoined while its reset was pending'),
    });
  });

  test.for([false, true])('is confirmed for a lost originator only if it has not rejoined: %s', (rejoins) => {
    const fencers = split('fence_disk');
    fencers.give('alpha', { type: 'devicesChanged', devices: [] });
    fencers.give('alpha', manual);
    fencers.runFor(2000);
    if (rejoins) meet(fencers, 2);
    fencers.members(['beta']);
    fencers.runFor(10_000);
    expect(fencers.effects.some(({ effect }) => effect.type === 'fencedForPeer')).toBe(!rejoins);
  });

  test('is confirmed by a power switch', () => {
    const fencers = split('fence_slow');
    fencers.give('alpha', manual);
    crashAfterRejoining(fencers, 1000);
    expect(fencers.answer('x').outcome).toBe('ok');
  });

  test('is confirmed by a disk message if it was a member when the message was written', () => {
    const fencers = split('fence_disk');
    meet(fencers);
    fencers.give('alpha', manual);
    fencers.runFor(1000);
    fencers.members(['alpha', 'beta']);
    crashAfterRejoining(fencers, 500);
    expect(fencers.answer('x').outcome).toBe('ok');
  });
});

describe('a fence agent that outlives its daemon', () => {
  /** Restarts alpha's daemon while its agent is fencing gamma. */
  const restarted = (): { readonly fencers: VirtualFencers; readonly killed: () => readonly string[] } => {
    const before = split('fence_slow');
    before.give('alpha', { ...order, requestId: 'x' });
    before.runFor(500);
    const processes = before.effects
      .flatMap(({ effect }) => (effect.type === 'startProcess' ? [effect.id] : []))
      .filter((id) => targetOf(id) !== undefined);
    expect(processes.map(targetOf)).toEqual(['gamma']);
    const fencers = new VirtualFencers(all, agents);
    fencers.give('alpha', { type: 'restoreAgents', processes });
    const killed = (): readonly string[] =>
      fencers.effects.flatMap(({ effect }) => (effect.type === 'killProcess' ? [effect.id] : []));
    return { fencers, killed };
  };

  test('is killed when its target rejoins', () => {
    const { fencers, killed } = restarted();
    join(fencers, 'beta');
    expect(killed()).toEqual([]);
    join(fencers, 'gamma');
    expect(killed().map(targetOf)).toEqual(['gamma']);
  });

  test('keeps running if its target may have started a second copy of a resource', () => {
    const { fencers, killed } = restarted();
    join(fencers, 'gamma', 2, false);
    expect(killed()).toEqual([]);
  });
});
