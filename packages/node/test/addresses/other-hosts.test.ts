/** How a node without quorum treats a host whose kernel answers for the address, but whose daemon sends nothing. */
import { expect, test } from 'vitest';
import { AddressGuard, type AddressSituation } from '../../src/addresses/address-guard.ts';
import { type AddressClaim, OtherHosts } from '../../src/addresses/other-hosts.ts';

const cutOff: AddressSituation = {
  authority: 'none',
  copy: 'none',
  position: 1,
  mayYield: true,
  isOnMember: false,
  isMemberMissing: true,
  hasLink: true,
  isIsolated: false,
  isFailing: false,
  reachesGateway: false,
  followsHotStandby: false,
};
const answer: AddressClaim = { kind: 'answer', hardware: 'holder' };

test.for<[string, readonly AddressClaim[], boolean]>([
  ['nobody answers', [], false],
  ['the holder has a daemon', [answer, { kind: 'probe', hardware: 'holder', priority: 0xffff }], false],
  [
    'the holder has none, and a third node is asking too',
    [answer, { kind: 'probe', hardware: 'third', priority: 1 }],
    true,
  ],
])('the service is checked only at a host without a daemon: %s', ([, claims, isChecked]) => {
  const guard = new AddressGuard(cutOff, 0);
  for (const claim of claims) guard.step(cutOff, 0, claim);
  expect(guard.step(cutOff, 1000).map(({ kind }) => kind)).toEqual(isChecked ? ['probe', 'checkService'] : ['probe']);
});

function withHungHolder(): OtherHosts {
  const hosts = new OtherHosts();
  for (let now = 0; now <= 4000; now += 1000) hosts.record(answer, now);
  return hosts;
}

test('a hung host gets no new grace period after a link outage', () => {
  const hosts = withHungHolder();
  hosts.expire(60_000);
  expect(hosts.record(answer, 60_000).isHung(60_000)).toBe(true);
});

test.for<[string, (hosts: OtherHosts) => unknown]>([
  ['a member has had the address', (hosts) => hosts.clear()],
  ['its daemon has sent a probe', (hosts) => hosts.record({ ...answer, kind: 'probe', priority: 1 }, 5000)],
])('a host no longer counts as hung once %s', ([, recover]) => {
  const hosts = withHungHolder();
  recover(hosts);
  hosts.expire(60_000);
  expect(hosts.record(answer, 60_000).isHung(60_000)).toBe(false);
});
