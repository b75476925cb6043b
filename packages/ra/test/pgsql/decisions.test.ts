/** The decisions of `ocf:systole:pgsql` obey its safety rules in every state, and each rule catches a planted defect. */
import { describe, expect, test } from 'vitest';
import { agentSource, type Case, type Domain, walk } from './walk.ts';

const yesNo = ['yes', 'no'] as const;
const statuses = ['none', 'LATEST', 'STREAMING|SYNC', 'FORCED', 'DISCONNECT', 'HOLD', 'REJOIN'] as const;
const isCurrent = (status: string): boolean => ['LATEST', 'STREAMING|SYNC', 'FORCED'].includes(status);

interface Rule<Facts extends Domain> {
  readonly when: (one: Case<Facts>) => boolean;
  readonly must: (one: Case<Facts>) => boolean;
  /** Edits of the agent's source that break the rule. */
  readonly defects: readonly (readonly [find: string, replacement: string])[];
}

function check<const Facts extends Domain>(
  decision: string,
  facts: Facts,
  script: string,
  rules: Readonly<Record<string, Rule<Facts>>>,
): void {
  describe(decision, () => {
    let cases: readonly Case<Facts>[] | undefined;
    test.each(Object.entries(rules))('%s', (_, { when, must, defects }) => {
      cases ??= walk(agentSource, facts, script);
      const violates = (one: Case<Facts>): boolean => when(one) && !must(one);
      expect(cases.some(when)).toBe(true);
      expect(cases.find(violates)).toBeUndefined();
      for (const [find, replacement] of defects) {
        expect(agentSource.split(find), `the source contains "${find}" once`).toHaveLength(2);
        const broken = agentSource.replace(find, () => replacement);
        expect(walk(broken, facts, script).some(violates), `the defect in "${find}" is caught`).toBe(true);
      }
    });
  });
}

const succeeds = (one: { readonly succeeds: boolean }): boolean => one.succeeds;
const fails = (one: { readonly succeeds: boolean }): boolean => !one.succeeds;
const verdictIs =
  (...verdicts: readonly string[]) =>
  (one: { readonly verdict: string }): boolean =>
    verdicts.includes(one.verdict);

check(
  'eligibility for promotion',
  { own_status: statuses, usable: yesNo, rewinding: yesNo, rewound: yesNo, replaced: yesNo, reliable: yesNo },
  `has_usable_data() { [ $usable = yes ]; }
  is_status_reliable() { [ $reliable = yes ]; }
  is_eligible`,
  {
    'only a current node is promoted': {
      when: succeeds,
      must: (one) => isCurrent(one.own_status),
      defects: [['FORCED,*) verdict=eligible', 'FORCED,* | DISCONNECT,*) verdict=eligible']],
    },
    'incomplete data is never promoted, even by an operator': {
      when: (one) => one.usable === 'no' || one.rewinding === 'yes' || one.rewound === 'yes',
      must: fails,
      defects: [
        ['is_marked rewinding || is_marked rewound', 'is_marked rewinding'],
        ['*,missing,*) verdict=missing ;;', ''],
      ],
    },
    'only an operator promotes replaced data, or a node whose status may be outdated': {
      when: (one) => one.succeeds && (one.replaced === 'yes' || one.reliable === 'no'),
      must: (one) => one.own_status === 'FORCED',
      defects: [
        ['data_state=replaced', 'data_state=intact'],
        ['LATEST,intact,reliable', 'LATEST,intact,*'],
      ],
    },
    'a current node with intact data is promoted': {
      when: (one) =>
        isCurrent(one.own_status) &&
        [one.usable, one.reliable, one.rewinding, one.rewound, one.replaced].join() === 'yes,yes,no,no,no',
      must: succeeds,
      defects: [[" | 'STREAMING|SYNC',intact,reliable", '']],
    },
  },
);

check(
  'overwriting',
  { own: statuses, other: statuses, sole: yesNo, cluster: ['up', 'silent'], stored: ['nothing', 'unrecorded', '1', '2'] },
  `primary_id=1
  has_files() { [ $stored != nothing ]; }
  read_record() { record=$stored:0; [ $stored = 1 ] || [ $stored = 2 ]; }
  may_overwrite`,
  {
    'a sole copy is overwritten only on request': {
      when: (one) => one.succeeds && one.sole === 'yes',
      must: (one) => one.own === 'REJOIN',
      defects: [
        ['*,sole,*) verdict=refuse ;;', ''],
        ['is_marked sole && copy=sole', 'is_marked sole && copy=shared'],
      ],
    },
    'data is overwritten only if the cluster confirms that the other node has superseded it': {
      when: succeeds,
      must: (one) => one.cluster === 'up' && one.other === 'LATEST' && ['DISCONNECT', 'REJOIN'].includes(one.own),
      defects: [
        ['REJOIN,LATEST,*)', 'REJOIN,*)'],
        ['DISCONNECT,LATEST,*,known', '*,LATEST,*,known'],
      ],
    },
    'an unknown database is overwritten only on request': {
      when: (one) => one.succeeds && ['unrecorded', '2'].includes(one.stored),
      must: (one) => one.own === 'REJOIN',
      defects: [['files=foreign', 'files=known']],
    },
    'a superseded copy rejoins without an operator': {
      when: (one) => [one.own, one.other, one.sole, one.cluster, one.stored].join() === 'DISCONNECT,LATEST,no,up,1',
      must: succeeds,
      defects: [['files=known', 'files=foreign']],
    },
  },
);

const lastPeerStatus = ({ other, effects }: { readonly other: string; readonly effects: readonly string[] }): string =>
  effects.findLast((effect) => effect.startsWith('peer='))?.slice('peer='.length) ?? other;

check(
  'supervising the standby',
  {
    other: statuses,
    sync: yesNo,
    sole: yesNo,
    standby_names: ['-', '"n2"', 'other'],
    sender_state: ['-', 'streaming'],
    caught_up: yesNo,
    cluster: ['up', 'split', 'read-only'],
  },
  `own=LATEST has_slot=t sender=-
  query_primary() { :; }
  has_passed_barrier() { [ $caught_up = yes ] && effect barrier; }
  is_peer_bound() { [ $cluster != split ]; }
  date() { :; }
  read_statuses && supervise_standby`,
  {
    'the standby is excluded before commits stop waiting for it': {
      when: (one) => one.effects.includes('-sync'),
      must: (one) => !isCurrent(lastPeerStatus({ ...one, effects: one.effects.slice(0, one.effects.indexOf('-sync')) })),
      defects: [
        ['exclude_peer && mark sole', 'mark sole'],
        ['! is_marked sole || is_current "$peer_status" || return 0', '! is_marked sole || return 0'],
      ],
    },
    'an exclusion does not count in a split brain, or if it was not stored': {
      when: (one) => one.cluster !== 'up' && (one.sole === 'no' || isCurrent(one.other)),
      must: (one) => !one.effects.includes('-sync'),
      defects: [['exclude_peer && mark sole', 'exclude_peer; mark sole']],
    },
    'the primary records a sole copy before it commits alone': {
      when: (one) => one.effects.includes('-sync'),
      must: (one) => one.effects.slice(0, one.effects.indexOf('-sync')).includes('+sole'),
      defects: [['exclude_peer && mark sole', 'exclude_peer']],
    },
    'a standby becomes current only after commits wait for it, and it has passed the barrier': {
      when: (one) => one.effects.includes('peer=STREAMING|SYNC') || one.effects.includes('-sole'),
      must: (one) =>
        one.other === 'DISCONNECT' &&
        one.effects.includes('barrier') &&
        (one.sync === 'yes' || one.effects.slice(0, 2).join() === '+sync,reload'),
      defects: [
        ['wait_until 1 has_passed_barrier && ', ''],
        ['DISCONNECT,*,streaming)', 'DISCONNECT,*,streaming | HOLD,*,streaming)'],
      ],
    },
    'a standby does not stay current while commits do not wait for it': {
      when: (one) => one.cluster === 'up' && isCurrent(one.other) && (one.sync === 'no' || one.standby_names !== '"n2"'),
      must: (one) => lastPeerStatus(one) === 'DISCONNECT',
      defects: [
        ['*,unexpected,*) verdict=run-alone ;;', ''],
        ["'STREAMING|SYNC',alone,* | ", ''],
      ],
    },
    'commits stop waiting for a standby that is gone': {
      when: (one) => one.cluster === 'up' && one.sync === 'yes' && one.sender_state === '-',
      must: (one) => one.effects.slice(-2).join() === '-sync,reload',
      defects: [["LATEST | 'STREAMING|SYNC' | FORCED) ;;", "LATEST | 'STREAMING|SYNC' | FORCED | DISCONNECT) ;;"]],
    },
  },
);

const candidates = ['empty:0', '1:5', '1:10', '2:7'] as const;
const endOf = (candidate: string): number => Number(candidate.split(':')[1]);

check(
  'the first election',
  { own: candidates, rival: ['none', ...candidates] },
  `[ $rival = none ] || { decide_election $rival $own second; effect $verdict; }
  decide_election $own $rival first`,
  {
    'it waits for every node': {
      when: (one) => one.rival === 'none',
      must: verdictIs('wait'),
      defects: [['*,none) verdict=wait', '*,none) verdict=win']],
    },
    'the winner has all the data of the other node': {
      when: verdictIs('win'),
      must: ({ own, rival }) => endOf(own) >= endOf(rival) && [own[0], 'e'].includes(rival[0]) && own !== 'empty:0',
      defects: [
        ['*,empty | *,"${1%:*}")', '*)'],
        ['"${1#*:}" -gt', '"${1#*:}" -lt'],
      ],
    },
    'exactly one of two copies of a database wins': {
      when: ({ own, rival }) => own[0] === '1' && rival[0] === '1',
      must: ({ verdict, effects }) => [verdict, ...effects].toSorted().join() === 'lose,win',
      defects: [['"${1#*:}" -gt', '"${1#*:}" -ge']],
    },
  },
);
