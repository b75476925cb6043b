import { type Cib, nodeFacts, type Reachability } from '@systole/cib';
import { unreachableSince } from '@systole/diagnostics/outcome/unreachable-instances';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, fence } from './resilience-support.ts';

const web = cluster([
  fence,
  'primitive server ocf:heartbeat:Dummy op monitor interval=2s',
  'clone web server meta hot-standby=true allow-duplicates=true',
]);
const reachable: Reachability = { state: 'reachable' };
const closed: Reachability = { state: 'unreachable', reason: 'not-listening', cause: 'loopback only', isAvoided: true };

const withVerdict = (verdict: Reachability, callId: number): Cib =>
  withAttributeUpdate(web, {
    node: 'n1',
    values: { [`${nodeFacts.reachability.name}web`]: JSON.stringify({ ...verdict, callId }) },
  });

const problems = (before: Cib, verdict: Reachability): readonly string[] =>
  unreachableSince(before, {
    hotStandbys: ['web'],
    reachability: [{ ...verdict, callId: 2, service: 'web', node: 'n1' }],
  }).map(({ text }) => text);

test.for([
  ['was reachable before its restart', withVerdict(reachable, 1)],
  ['was still being tested', withVerdict({ state: 'unverified', reason: 'pending' }, 2)],
] as const)('an unreachable instance that %s is a regression', ([, before]) => {
  expect(problems(before, closed)).toEqual(['web is unreachable on n1: loopback only']);
});

test('an outage is a regression even if the instance had no verdict', () => {
  expect(problems(web, { ...closed, isOutage: true })).toEqual(['clients cannot connect to web on n1: loopback only']);
});

test.for([
  ['is reachable', withVerdict(reachable, 1), reachable],
  ['was unreachable before', withVerdict(closed, 1), closed],
  ['was not restarted', withVerdict(reachable, 2), closed],
  ['is a new standby', web, closed],
] as const)('an instance that %s is not a regression', ([, before, verdict]) => {
  expect(problems(before, verdict)).toEqual([]);
});
