import type { SharedSettings } from '@systole/api';
import { settingsFindings } from '@systole/diagnostics/findings/settings';
import { timingProfiles } from '@systole/messaging';
import type { Announcement } from '@systole/node';
import { expect, test } from 'vitest';
import { settingsProblems } from '../src/settings-problems.ts';

const announcing = (settings: Partial<SharedSettings>, rest: Partial<Announcement> = {}): Announcement => ({
  type: 'settings',
  revision: { view: 3, count: 1 },
  settings: { source: 'n1', cluster: 'web', nodes: [], links: [], ...settings },
  timing: timingProfiles.lan,
  ...rest,
});

const findingsOf = (...members: readonly Announcement[]): readonly string[] =>
  settingsFindings(settingsProblems(new Map(members.map((one, index) => [`n${index + 1}`, one])))).map(
    ({ text, advice }) => `${text}; ${advice}`,
  );

test('equal settings are not reported, however they are written', () => {
  const explicit = { two_node: true, last_man_standing: false, votes: { n1: 1 }, device: { disk: '/dev/sdb' } };
  const short = { two_node: 'auto', device: { disk: '/dev/sdc' } };
  expect(findingsOf(announcing({ quorum: explicit, link_mode: 'passive' }), announcing({ quorum: short }))).toEqual([]);
});

test('each differing setting is reported with its nodes and the command that fixes it', () => {
  const edited = announcing({ quorum: { votes: { n3: 2 } } }, { timing: { ...timingProfiles.lan, suspectMs: 2000 } });
  expect(findingsOf(announcing({}), announcing({}), edited)).toEqual([
    'timing.suspect differs between the nodes: 350ms on n1, n2, but 2s on n3; set it on all nodes: systole net set timing.suspect VALUE',
    'quorum.votes.n3 differs between the nodes: not set on n1, n2, but 2 on n3; set it on all nodes: systole quorum votes n3=VOTES',
  ]);
});

test('an outdated member is reported only if it cannot catch up', () => {
  const [current, revision] = [announcing({ link_mode: 'active' }), { view: 2, count: 5 }];
  expect(findingsOf(current, announcing({}, { revision }))).toEqual([]);
  expect(findingsOf(current, announcing({}, { revision, problem: 'read-only file system' }))).toEqual([
    'n2 has outdated cluster settings, and cannot update its configuration file: read-only file system; fix the cause on n2; it tries again every second',
  ]);
});
