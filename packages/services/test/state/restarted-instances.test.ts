import { type Cib, type Reachability, reachabilityPrefix } from '@systole/cib';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, fence, present } from '../../../status/test/resilience-support.ts';
import { testRestarted } from '../../src/state/restarted-instances.ts';

const web = cluster([
  fence,
  'primitive server ocf:heartbeat:Dummy op monitor interval=2s',
  'clone web server meta hot-standby=true allow-duplicates=true',
]);
const reachable: Reachability = { state: 'reachable' };
const closed: Reachability = { state: 'unreachable', reason: 'not-listening', cause: 'loopback only', isAvoided: true };
const later = { ...present, now: present.now + 3_600_000 };

const withVerdict = (verdict: Reachability, callId: number): Cib =>
  withAttributeUpdate(web, {
    node: 'n1',
    values: { [`${reachabilityPrefix}web`]: JSON.stringify({ ...verdict, callId }) },
  });

test('a restart that has made an instance unreachable is a problem', () => {
  expect(testRestarted(withVerdict(reachable, 1000), withVerdict(closed, 1001), later, () => true).problems).toEqual([
    'web is unreachable on n1: loopback only',
  ]);
});

test.for([
  ['is reachable', reachable, reachable, 1001],
  ['was unreachable before', closed, closed, 1001],
  ['was not restarted', reachable, closed, 1000],
] as const)('an instance that %s is not', ([, before, after, callId]) => {
  expect(testRestarted(withVerdict(before, 1000), withVerdict(after, callId), later, () => true)).toEqual({
    isPending: false,
    problems: [],
  });
});

test("another command's restart is not", () => {
  expect(testRestarted(withVerdict(reachable, 1000), withVerdict(closed, 1001), later, () => false).problems).toEqual(
    [],
  );
});
