import { describe, expect, test } from 'vitest';
import { type AddressAction, AddressGuard, type AddressSituation } from '../../src/addresses/address-guard.ts';
import type { AddressClaim } from '../../src/addresses/other-hosts.ts';
import type { Authority } from '../../src/addresses/priority.ts';

const STEP_MS = 10;

/** A node whose DC starts the address whenever its guard allows, and stops it when it is yielded. */
class Host {
  readonly guard: AddressGuard;
  readonly sent: AddressAction['kind'][] = [];
  readonly inbox: AddressClaim[] = [];
  situation: AddressSituation;
  starts = 0;
  /** Only its kernel works. */
  isHung = false;
  /** It receives nothing, not even ARP. */
  isBlind = false;
  /** Its probes have no priority, like those of release 0.7.0. */
  isForeign = false;

  constructor(position: number, more: Partial<AddressSituation>) {
    const common = { mayYield: true, isOnMember: true, isMemberMissing: false, hasLink: true };
    const health = { isIsolated: false, isFailing: false, reachesGateway: false, followsHotStandby: false };
    this.situation = { authority: 'exclusive', copy: 'none', position, ...common, ...health, ...more };
    this.guard = new AddressGuard(this.situation, 0);
  }

  get hasAddress(): boolean {
    return this.situation.copy === 'active';
  }

  set(changes: Partial<AddressSituation>): void {
    this.situation = { ...this.situation, ...changes };
  }

  cutOff(authority: Authority): void {
    this.set({ authority, isOnMember: false, isMemberMissing: true });
  }

  step(now: number): readonly AddressAction[] {
    if (this.isHung) return [];
    const claims = this.inbox.splice(0);
    const actions = [undefined, ...claims].flatMap((claim) => this.guard.step(this.situation, now, claim));
    const { copy, isOnMember, hasLink } = this.situation;
    if (copy === 'active' && this.guard.hold !== undefined) this.set({ copy: 'none' });
    else if (copy === 'none' && hasLink && !isOnMember && this.guard.mayStart(this.situation, now)) {
      this.starts += 1;
      this.set({ copy: 'changing' });
    } else if (copy === 'changing') {
      this.set({ copy: 'active' });
      actions.push({ kind: 'announce' });
    }
    this.sent.push(...actions.map(({ kind }) => kind));
    return actions;
  }
}

/** A holder and a standby on one network, long after their start unless `settledMs` is 0. */
function network(settledMs = 20_000) {
  const hosts = [new Host(0, { copy: 'active', isOnMember: false }), new Host(1, {})] as const;
  let [now, clientsOn] = [0, hosts[0]];
  const run = (ms: number): void => {
    for (const end = now + ms; now < end; now += STEP_MS)
      for (const [host, other] of [hosts, hosts.toReversed() as [Host, Host]]) {
        for (const action of host.step(now)) {
          if (action.kind === 'announce') clientsOn = host;
          if (other.isBlind) continue;
          if (action.kind === 'announce') other.inbox.push({ kind: 'announcement', hardware: 'other' });
          if (action.kind !== 'probe') continue;
          if (!host.isForeign) other.inbox.push({ ...action, hardware: 'other' });
          if (other.hasAddress && !host.isBlind) host.inbox.push({ kind: 'answer', hardware: 'other' });
        }
      }
  };
  run(settledMs);
  const servedOnlyBy = (host: Host): boolean =>
    clientsOn === host && hosts.every((one) => one.hasAddress === (one === host));
  return { holder: hosts[0], standby: hosts[1], run, servedOnlyBy, clientsOn: () => clientsOn };
}

test('a complete cluster sends nothing, and sets no timer', () => {
  const { holder, standby } = network();
  expect([...holder.sent, ...standby.sent]).toEqual([]);
  expect([holder.guard.wakeAt, standby.guard.wakeAt]).toEqual([Infinity, Infinity]);
});

test.for(['exclusive', 'shared'] as const)('a failover with %s quorum waits for no probe', (authority) => {
  const { standby, run } = network();
  standby.cutOff(authority);
  run(STEP_MS);
  expect([standby.starts, standby.sent]).toEqual([1, []]);
});

describe('a standby asks first, yields, and takes over when nobody answers', () => {
  test.for([
    ['without quorum', 'none', 20_000],
    ['as half of a pair that has just booted', 'shared', 0],
  ] as const)('%s', ([, authority, settledMs]) => {
    const { holder, standby, run } = network(settledMs);
    standby.cutOff(authority);
    run(60_000);
    expect([standby.starts, standby.guard.hold]).toEqual([0, { kind: 'served', hardware: 'other' }]);
    holder.isHung = true;
    holder.set({ copy: 'none' });
    run(1500);
    expect(standby.hasAddress).toBe(true);
  });

  test('as half of a pair whose link has returned', () => {
    const { standby, run } = network();
    standby.set({ hasLink: false });
    standby.cutOff('shared');
    run(30_000);
    standby.set({ hasLink: true });
    run(30_000);
    expect(standby.starts).toBe(0);
  });
});

test.for([
  ['shared', 'shared', 'holder'],
  ['peerDeaf', 'shared', 'holder'],
  ['exclusive', 'peerDeaf', 'holder'],
  ['shared', 'peerDeaf', 'standby'],
  ['none', 'shared', 'standby'],
  ['none', 'peerDeaf', 'standby'],
  ['none', 'exclusive', 'standby'],
] as const)('between a holder that is %s and a standby that is %s, the %s wins permanently', ([own, other, winner]) => {
  const hosts = network();
  hosts.holder.cutOff(own);
  hosts.standby.cutOff(other);
  hosts.run(5000);
  expect(hosts.servedOnlyBy(hosts[winner])).toBe(true);
  hosts.run(60_000);
  expect(hosts.servedOnlyBy(hosts[winner])).toBe(true);
  expect(hosts.holder.starts + hosts.standby.starts).toBe(winner === 'holder' ? 0 : 1);
});

test('half of a pair that has just taken the address yields it without a fight', () => {
  const { holder, standby, run, servedOnlyBy } = network();
  standby.cutOff('shared');
  standby.step(20_000);
  holder.cutOff('shared');
  run(200);
  expect([standby.starts, servedOnlyBy(holder)]).toEqual([1, true]);
});

test.for(['exclusive', 'shared'] as const)('a hung holder does not deter a node with %s quorum', (authority) => {
  const { holder, standby, run, clientsOn } = network();
  holder.isHung = true;
  standby.cutOff(authority);
  run(10_000);
  // The clients are corrected for as long as the hung kernel answers, even after quorum is lost.
  standby.cutOff('none');
  standby.sent.length = 0;
  run(10_000);
  expect([standby.hasAddress, clientsOn() === standby, standby.sent.includes('announce')]).toEqual([true, true, true]);
});

test('a holder does not yield to a host that announces but cannot answer', () => {
  const { holder, standby, run, clientsOn } = network();
  holder.cutOff('none');
  standby.isBlind = true;
  standby.cutOff('none');
  run(5000);
  expect([standby.starts, holder.hasAddress, clientsOn() === holder]).toEqual([1, true, true]);
});

test.for(['none', 'shared', 'peerDeaf'] as const)('two holders that are both %s end with one', (authority) => {
  const { holder, standby, run, servedOnlyBy } = network();
  standby.set({ copy: 'active' });
  for (const host of [holder, standby]) host.cutOff(authority);
  run(15_000);
  const starts = holder.starts + standby.starts;
  run(60_000);
  expect([servedOnlyBy(holder) || servedOnlyBy(standby), holder.starts + standby.starts]).toEqual([true, starts]);
});

test('two clusters with the same address stop defending it', () => {
  const { holder, standby, run } = network();
  standby.set({ isOnMember: false });
  run(20_000);
  const sent = holder.sent.length;
  run(60_000);
  expect([sent > 0, holder.sent.length, holder.hasAddress]).toEqual([true, sent, true]);
});

test('the source of a planned move does not defend, and the target announces again once it is alone', () => {
  const { holder, standby, run } = network();
  holder.isHung = true;
  const moving = { ...holder.situation, copy: 'changing' } as const;
  expect(holder.guard.step(moving, 20_000, { kind: 'announcement', hardware: 'target' })).toEqual([]);
  standby.set({ copy: 'active' });
  run(100);
  standby.set({ isOnMember: false });
  run(100);
  expect(standby.sent).toEqual(['announceAgain']);
});

test('a node that finds the address on itself while it is asking keeps it', () => {
  const host = new Host(0, {});
  host.cutOff('none');
  host.step(0);
  expect(host.guard.hold).toEqual({ kind: 'asking' });
  host.set({ copy: 'active' });
  host.step(STEP_MS);
  expect([host.hasAddress, host.guard.hold]).toEqual([true, undefined]);
});

test('an address that quorum protects is never held back', () => {
  const { standby, run } = network();
  standby.set({ mayYield: false });
  standby.cutOff('none');
  run(STEP_MS);
  expect([standby.starts, standby.guard.hold]).toEqual([1, undefined]);
});

test('a node waits 3 s for a host that only answers, and indefinitely if it is isolated', () => {
  const { holder, standby, run } = network();
  holder.isHung = true;
  standby.cutOff('none');
  standby.set({ isIsolated: true });
  run(60_000);
  expect(standby.starts).toBe(0);
  const healthy = network();
  healthy.holder.isHung = true;
  healthy.standby.cutOff('none');
  healthy.run(3000);
  expect(healthy.standby.starts).toBe(0);
  healthy.run(1500);
  expect(healthy.standby.starts).toBe(1);
});

test('a node leaves the address to a host without a daemon for as long as its service responds', () => {
  const { holder, standby, run } = network();
  holder.isHung = true;
  standby.cutOff('none');
  for (let now = 21_000; now <= 40_000; now += 1000) {
    run(1000);
    standby.guard.served(now);
  }
  expect([standby.starts, standby.sent.includes('checkService')]).toEqual([0, true]);
  run(5000);
  expect(standby.starts).toBe(1);
});

test('a removed node leaves the address to a cluster that does not miss it', () => {
  const { holder, standby, run } = network();
  standby.cutOff('none');
  run(60_000);
  expect([standby.starts, holder.sent.includes('announce')]).toEqual([0, false]);
});

test('a holder that sends no priority is challenged at growing intervals', () => {
  const { holder, standby, run, servedOnlyBy } = network();
  holder.isForeign = true;
  holder.cutOff('exclusive');
  standby.cutOff('none');
  run(120_000);
  expect([standby.starts, servedOnlyBy(holder)]).toEqual([3, true]);
});

test('a node that waits sends one probe a second', () => {
  const { holder, standby, run } = network();
  holder.cutOff('exclusive');
  standby.cutOff('none');
  run(60_000);
  for (const { sent } of [holder, standby]) expect(sent.length).toBeLessThanOrEqual(61);
});

test('in a split brain, the address follows the health check back and forth', () => {
  const { holder, standby, run, servedOnlyBy } = network();
  for (const host of [holder, standby]) host.cutOff('shared');
  run(5000);
  for (const [sick, healthy] of [
    [holder, standby],
    [standby, holder],
    [holder, standby],
  ] as const) {
    sick.set({ isFailing: true });
    healthy.set({ isFailing: false });
    run(5000);
    expect(servedOnlyBy(healthy)).toBe(true);
  }
});

test('an address that follows a hot standby is reported as unclaimed only once nobody answers', () => {
  const { standby } = network();
  const situation = { ...standby.situation, followsHotStandby: true, isOnMember: false, isMemberMissing: true };
  for (let now = 20_000; now < 20_300; now += STEP_MS) standby.guard.step(situation, now);
  expect([standby.guard.isUnclaimed, standby.guard.hold]).toEqual([false, undefined]);
  standby.guard.step(situation, 20_300);
  expect(standby.guard.isUnclaimed).toBe(true);
  standby.guard.step(situation, 20_310, { kind: 'answer', hardware: 'other' });
  expect(standby.guard.isUnclaimed).toBe(false);
});

describe('when a split heals, and the kernel of the other holder answers before its daemon', () => {
  function contested(more: Partial<AddressSituation> = {}) {
    const host = new Host(0, { copy: 'active', ...more });
    host.cutOff('none');
    const yieldsAfter = (ms: number, ...kinds: readonly ('announcement' | 'answer' | 'probe')[]): boolean => {
      host.inbox.push(...kinds.map((kind) => ({ kind, hardware: 'other', priority: 0 })));
      host.step(20_000 + ms);
      return !host.hasAddress;
    };
    return { yieldsAfter, hasYielded: yieldsAfter(0, 'announcement', 'answer') };
  }

  test('a holder without quorum waits for its priority, so that they do not both yield', () => {
    const { hasYielded, yieldsAfter } = contested();
    expect([hasYielded, yieldsAfter(50, 'probe'), yieldsAfter(1000, 'answer')]).toEqual([false, false, false]);
  });

  test('it yields if no priority follows', () => {
    expect(contested().yieldsAfter(1000, 'answer')).toBe(true);
  });

  test.for([{ isIsolated: true }, { isFailing: true }])('it does not wait if it serves nobody: %o', (more) => {
    expect(contested(more).hasYielded).toBe(true);
  });
});

test('a holder with exclusive quorum never yields to a flood of announcements, and corrects ten a second', () => {
  const host = new Host(0, { copy: 'active' });
  host.cutOff('exclusive');
  for (let now = 20_000; now < 25_000; now += STEP_MS) {
    host.inbox.push({ kind: 'announcement', hardware: 'other' }, { kind: 'answer', hardware: 'other' });
    host.step(now);
    expect(host.hasAddress).toBe(true);
  }
  expect(host.sent.filter((kind) => kind === 'announce')).toHaveLength(50);
});

test.for([
  ['defends the address if it reaches its gateway', true, 'announce'],
  ['stays silent if it does not reach its gateway', false, 'silence'],
] as const)('a new holder that hears an announcement from an unknown host %s', ([, reachesGateway, reaction]) => {
  const { holder, standby, run } = network();
  holder.isHung = holder.isBlind = true;
  standby.set({ reachesGateway });
  standby.cutOff('shared');
  run(100);
  expect(standby.hasAddress).toBe(true);
  standby.sent.length = 0;
  standby.inbox.push({ kind: 'announcement', hardware: 'other' });
  run(1000);
  expect(standby.sent.filter((kind) => kind !== 'probe')).toEqual([reaction]);
});
