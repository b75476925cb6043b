import type { LinkProblem } from '@systole/cib';
import { expect, test } from 'vitest';
import type { Route } from '../../../src/host/addresses/kernel-links.ts';
import { LinkConditions, linkUpDelayMs } from '../../../src/host/addresses/link-conditions.ts';
import type { TrackedAddress } from '../../../src/host/addresses/tracked-addresses.ts';

function machine(address: Partial<TrackedAddress>) {
  const kernel: { links: Record<string, LinkProblem['kind']>; route?: Route } = { links: {} };
  const conditions = new LinkConditions({
    problemOf: (name) => (kernel.links[name] === undefined ? undefined : { kind: kernel.links[name], interface: name }),
    routeTo: () => kernel.route,
  });
  const tracked = {
    resource: 'ip',
    interfaces: [],
    routed: undefined,
    hasPredecessor: false,
    isManaged: true,
    toleratedMs: 0,
  };
  const check = (now: number) => {
    const { problems, ...rest } = conditions.check([{ ...tracked, ...address }], now);
    return { problem: problems.get('ip'), ...rest };
  };
  return { kernel, check };
}

test('a problem is reported at once, and clears only after the link has stayed up', () => {
  const { kernel, check } = machine({ interfaces: ['eth0', 'eth1'] });
  const problem = { kind: 'no-carrier', interface: 'eth1' };
  expect(check(0)).toEqual({ recovered: [] });
  for (const at of [100, 900]) {
    kernel.links = { eth1: 'no-carrier' };
    expect(check(at)).toEqual({ problem, recovered: [] });
    kernel.links = {};
    expect(check(at + 100)).toEqual({ problem, recovered: [], recheckAt: at + 100 + linkUpDelayMs });
  }
  expect(check(1000 + linkUpDelayMs)).toEqual({ recovered: ['ip'] });
  expect(check(9000)).toEqual({ recovered: [] });
});

test('a missing interface that an earlier resource may create is not published, but its return is noticed', () => {
  const { kernel, check } = machine({ interfaces: ['vlan7'], hasPredecessor: true });
  kernel.links = { vlan7: 'missing' };
  expect(check(0).problem).toBeUndefined();
  kernel.links = {};
  check(10);
  expect(check(10 + linkUpDelayMs).recovered).toEqual(['ip']);
});

test('without nic, the interface is remembered when only the default route is left', () => {
  const { kernel, check } = machine({ routed: '10.8.0.100' });
  kernel.route = { interface: 'eth1', isDirect: true };
  expect(check(0).problem).toBeUndefined();
  Object.assign(kernel, { links: { eth1: 'down' }, route: { interface: 'eth0', isDirect: false } });
  expect(check(10).problem).toEqual({ kind: 'down', interface: 'eth1' });
  kernel.route = { interface: 'bond0', isDirect: true };
  check(20);
  expect(check(20 + linkUpDelayMs)).toEqual({ recovered: ['ip'] });
});

test('a short loss of carrier is tolerated, but only on a link that has worked', () => {
  const { kernel, check } = machine({ interfaces: ['eth0'], toleratedMs: 3000 });
  kernel.links = { eth0: 'no-carrier' };
  expect(check(0).problem).toBeDefined();
  kernel.links = {};
  check(10);
  check(10 + linkUpDelayMs);
  for (const at of [10_000, 15_000]) {
    kernel.links = { eth0: 'no-carrier' };
    expect(check(at)).toEqual({ recovered: [], recheckAt: at + 3000 });
    expect(check(at + 2900).problem).toBeUndefined();
    kernel.links = {};
    expect([2950, 3500, 3950].map((ms) => check(at + ms).problem)).toEqual([undefined, undefined, undefined]);
  }
  kernel.links = { eth0: 'no-carrier' };
  check(20_000);
  expect(check(23_000).problem).toEqual({ kind: 'no-carrier', interface: 'eth0' });
});

test('the losses of a flapping link add up', () => {
  const { kernel, check } = machine({ interfaces: ['eth0'], toleratedMs: 3000 });
  check(0);
  const problems = [1000, 3000, 5000].map((at) => {
    kernel.links = { eth0: 'no-carrier' };
    const { problem } = check(at);
    kernel.links = {};
    check(at + 1900);
    return problem?.kind;
  });
  expect(problems).toEqual([undefined, undefined, 'no-carrier']);
});
