/** The decisions of `ocf:systole:volume`. Each safety rule has a state that it decides, and a planted defect that this state exposes. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const source = readFileSync(join(import.meta.dirname, '../agents/volume/decisions.sh'), 'utf8');

/** DRBD's current generation, the base of its bitmap, and its history. */
const ids = (...numbers: readonly number[]): string => numbers.map((one) => String(one).repeat(16)).join(':');

const inSync = `role=Secondary disk=UpToDate connection=Connected replication=Established peer_disk=UpToDate suspended=no
holder=none forced= replaced= peer=n2 peer_endpoint=there size_kib=1000 unsynced_kib=0 verdict=connect
source_kib= both_kept= strict= exposed= stalled_ms=0 answered_ms=0
unproven= continued_alone= shared_position= unconfirmed= comparing= peer_stale= own_index=0 witness= position=10 generations=${ids(2, 0, 1, 0)}
peer_state=proven peer_position=10 peer_generations=${ids(2, 0, 1, 0)}`;
const alone = 'connection=Connecting replication=Off peer_disk=DUnknown';
const splitBrain = `${alone} connection=StandAlone`;
const chosenSource = 'role=Primary unsynced_kib=4 source_kib=4';
const hung = 'role=Primary stalled_ms=60000 answered_ms=20000';
const abortedResync = 'role=Primary disk=Diskless holder=self peer_stale=yes';

const questions = {
  promotable: 'may_be_primary && echo yes || echo no',
  abandons: 'must_abandon_disk && echo yes || echo no',
  claimsFirst: 'must_claim_for_promotion && echo yes || echo no',
  usable: 'has_usable_data && echo yes || echo no',
  readable: 'is_complete $generation && echo yes || echo no',
  bypasses: 'is_bypassing_disk && echo yes || echo no',
  caughtUp: 'has_caught_up && echo yes || echo no',
  unreplicated: 'has_never_replicated $generations && echo yes || echo no',
  verdict: 'judge_copy; echo $verdict',
  verifies: 'may_verify && echo yes || echo no',
  step: 'choose_step; echo "${step:-none}"',
  report: 'describe_copy; echo "$state${lag:+ $lag}${cause:+: $cause}"',
};

/** The facts that differ from a secondary that is in sync, a question, and its answer. */
type Row = readonly [facts: string, question: keyof typeof questions, answer: string];

function answers(decisions: string, rows: readonly Row[]): readonly string[] {
  const script = rows.map(([facts, question]) => `${inSync} ${facts}\n${questions[question]}`).join('\n');
  return execFileSync('sh', ['-c', `${decisions}\n${script}`], { encoding: 'utf8' })
    .split('\n')
    .slice(0, -1);
}

const rules: readonly { rule: string; row: Row; defect: readonly [string, string] }[] = [
  {
    rule: 'a copy is not promoted while the record names the peer',
    row: [`${alone} holder=peer`, 'promotable', 'no'],
    defect: ['peer:*) return 1 ;;', ''],
  },
  {
    rule: 'a copy that has not seen its peer since it was attached waits for it',
    row: [`${alone} disk=Consistent`, 'promotable', 'no'],
    defect: ['self:Consistent:yes', 'none:Consistent:*'],
  },
  {
    rule: 'it also waits if the record names it, because its disk may have failed unnoticed',
    row: [`${alone} disk=Consistent holder=self`, 'promotable', 'no'],
    defect: ['self:Consistent:yes', 'self:Consistent:*'],
  },
  {
    rule: 'only an operator can have an outdated copy promoted',
    row: [`${alone} disk=Outdated holder=self`, 'promotable', 'no'],
    defect: ['self:Outdated:yes)', 'self:Outdated:*)'],
  },
  {
    rule: 'not even an operator can have an incomplete copy promoted',
    row: [`${alone} disk=Inconsistent holder=self forced=yes`, 'promotable', 'no'],
    defect: ['self:Outdated:yes)', 'self:*:yes)'],
  },
  {
    rule: 'the data of a removed service is not read from an incomplete copy',
    row: ['generation=1:1:1:1:0:1:1', 'readable', 'no'],
    defect: ['in 1:*)', 'in *1:*)'],
  },
  {
    rule: 'a disk that fails under the primary is noted as having missed writes',
    row: ['role=Primary disk=Failed', 'bypasses', 'yes'],
    defect: ['[ "$role" = Primary ] && ! has_disk', '[ "$role $disk" = "Primary Diskless" ]'],
  },
  {
    rule: 'it has not caught up just because it can be attached again',
    row: [alone, 'caughtUp', 'no'],
    defect: ['{ [ "$role" = Primary ] || peer_is_current; }', 'true'],
  },
  {
    rule: 'the data is read from a complete copy',
    row: ['generation=A4:0:0:0:1:0:0', 'readable', 'yes'],
    defect: ['${1#*:*:*:*:}', '${1#*:*:*:}'],
  },
  {
    rule: 'a promotion is recorded first if DRBD would not call its handler',
    row: [`${alone} peer_disk=Outdated`, 'claimsFirst', 'yes'],
    defect: ['[ "$peer_disk" != DUnknown ]', 'is_connected'],
  },
  {
    rule: 'a primary is recorded when the disk of its peer fails',
    row: ['role=Primary peer_disk=Diskless', 'step', 'claim'],
    defect: ['"$shared_position" ]; } && ! peer_is_current', '"$shared_position" ]; } && ! is_connected'],
  },
  {
    rule: 'writes stay suspended if the record names the peer',
    row: [`role=Primary ${alone} suspended=fencing holder=peer`, 'step', 'none'],
    defect: ['has_current_data || return 0', ''],
  },
  {
    rule: 'the record stays until the resynchronization has finished',
    row: ['role=Primary holder=self replication=SyncSource peer_disk=Inconsistent', 'step', 'none'],
    defect: [`[ "$replication $peer_disk" = 'Established UpToDate' ]`, 'is_connected'],
  },
  {
    rule: 'only the node that the record names releases it',
    row: ['holder=peer', 'step', 'none'],
    defect: ['[ "$holder" = self ] || return 1', '[ "$holder" != none ] || return 1'],
  },
  {
    rule: 'a secondary without a disk cannot vouch for its peer',
    row: ['disk=Diskless holder=self', 'step', 'reattach'],
    defect: ['peer_is_current && { [ "$disk" = UpToDate ] || [ "$role" = Primary ]; }', 'peer_is_current'],
  },
  {
    rule: 'nor can a primary that lost its disk before the resynchronization began',
    row: [abortedResync, 'step', 'disconnect'],
    defect: ['if has_only_stale_peer; then return 1; fi', ''],
  },
  {
    rule: 'that primary must not continue on the copy of its peer',
    row: [abortedResync, 'promotable', 'no'],
    defect: ['! has_only_stale_peer || return 1', ''],
  },
  {
    rule: "an operator's choice of an outdated copy is not released",
    row: [`${alone} disk=Outdated holder=self forced=yes`, 'step', 'none'],
    defect: [`"$role $disk $forced" = 'Secondary Outdated '`, `"$role $disk" = 'Secondary Outdated'`],
  },
  {
    rule: 'a disconnected secondary marks itself as outdated when the record names the peer',
    row: [`${alone} holder=peer`, 'step', 'outdate'],
    defect: ['step=outdate', ':'],
  },
  {
    rule: 'nothing is discarded in a split brain without a record',
    row: [splitBrain, 'step', 'connect'],
    defect: ['[ "$holder" != peer ] || step=connect_discarding', '[ "$holder" = self ] || step=connect_discarding'],
  },
  {
    rule: 'the node that the record names discards nothing in a split brain',
    row: [`${splitBrain} holder=self`, 'step', 'connect'],
    defect: ['[ "$holder" != peer ] || step=connect_discarding', '[ "$holder" = none ] || step=connect_discarding'],
  },
  {
    rule: 'the only current copy is not exchanged for a new disk',
    row: ['replaced=yes peer_disk=Diskless', 'step', 'none'],
    defect: [' && { [ "$peer_disk" = UpToDate ] || ! has_current_data; }', ''],
  },
  {
    rule: 'a copy is not reported as in sync while the record forbids its promotion',
    row: ['holder=peer', 'report', 'catching-up: waiting for n2 to confirm the resynchronization'],
    defect: ['elif [ "$holder" = peer ] || [ -n "$unproven" ]; then', 'elif false; then'],
  },
  {
    rule: 'a copy that calls itself UpToDate is not promoted before it has been judged',
    row: [`${alone} unproven=yes`, 'promotable', 'no'],
    defect: ['*:UpToDate:*) [ -z "$unproven" ] ;;', '*:UpToDate:*) ;;'],
  },
  {
    rule: 'it does not connect either, because DRBD could make it the source',
    row: [`${splitBrain} unproven=yes verdict=wait`, 'step', 'none'],
    defect: [`"$connection $verdict" = 'StandAlone connect'`, '"$connection" = StandAlone'],
  },
  {
    rule: 'a copy that lacks a witnessed transaction is overwritten',
    row: ['holder=peer witness=12', 'verdict', 'reset'],
    defect: ['-ge 2 ]', '-gt 2 ]'],
  },
  {
    rule: 'a write that was in flight at a power cut costs no full resynchronization',
    row: ['holder=peer witness=11', 'verdict', 'connect'],
    defect: ['-ge 2 ]', '-ge 1 ]'],
  },
  {
    rule: 'the counter of the journal may wrap around',
    row: [`holder=peer witness=${2 ** 33 - 4}`, 'verdict', 'connect'],
    defect: [' && [ $((($2 - $1) & 0x100000000)) = 0 ]', ''],
  },
  {
    rule: 'an old copy is kept until its peer has proved itself',
    row: ['holder=peer witness=12 peer_state=unproven', 'verdict', 'wait'],
    defect: ['if is_peer_proven; then verdict=reset', 'if true; then verdict=reset'],
  },
  {
    rule: 'a copy is overwritten if DRBD would refuse it as unrelated',
    row: [`holder=peer peer_generations=${ids(7, 6, 5, 4)}`, 'verdict', 'reset'],
    defect: [' || is_unrelated || return 0', ' || return 0'],
  },
  {
    rule: "a resynchronization that began after the peer's report does not make it unrelated",
    row: [
      `holder=peer generations=2223222222222222:${ids(0, 0, 0)} peer_generations=${ids(3, 2, 0, 0)}`,
      'verdict',
      'connect',
    ],
    defect: ['current=${current#????}', ''],
  },
  {
    rule: 'the record does not vouch for a snapshot of the copy that it names',
    row: ['holder=self witness=12 peer_position=12', 'verdict', 'yield'],
    defect: ['[ "$holder" = none ] || is_behind "$position" "$witness" ||', '[ "$holder" = none ] ||'],
  },
  {
    rule: 'a copy that has continued from the generation of its peer is never discarded for its position',
    row: [`generations=${ids(3, 2, 1, 0)} peer_position=50`, 'verdict', 'connect'],
    defect: [' && ! has_moved_on "$generations" "$peer_generations"', ''],
  },
  {
    rule: 'the record stays until the last writes before the peer left have been compared',
    row: ['role=Primary holder=self unconfirmed=yes', 'step', 'confirm'],
    defect: ['! must_confirm_peer || return 1', ''],
  },
  {
    rule: 'a difference overwrites nothing unless its source is known',
    row: ['role=Primary unsynced_kib=4 both_kept=yes', 'step', 'grow'],
    defect: [' && [ "$source_kib" = "$unsynced_kib" ]', ''],
  },
  {
    rule: 'nor before both versions have been kept',
    row: [chosenSource, 'step', 'none'],
    defect: [' || [ -z "$both_kept" ]', ''],
  },
  {
    rule: 'a copy that has returned is not confirmed while it differs',
    row: ['role=Primary holder=self unsynced_kib=4', 'step', 'confirm'],
    defect: ['{ [ -n "$unconfirmed" ] || peer_differs; }', '[ -n "$unconfirmed" ]'],
  },
  {
    rule: 'a hung disk is kept while the record forbids the promotion of the peer, or the peer could not run alone',
    row: [`${hung} strict=yes`, 'abandons', 'no'],
    defect: [`"$role $holder $strict" = 'Primary none '`, '"$role" = Primary'],
  },
  {
    rule: 'only a primary compares the copies',
    row: ['', 'verifies', 'no'],
    defect: [`"$role $disk $holder $comparing" = 'Primary UpToDate none '`, `"$disk $holder" = 'UpToDate none'`],
  },
];

test.each(rules)('$rule', ({ row, defect: [correct, wrong] }) => {
  expect(answers(source, [row])).toEqual([row[2]]);
  expect(source).toContain(correct);
  const planted = source.replace(correct, () => wrong);
  expect(answers(planted, [row])).not.toEqual([row[2]]);
});

test('every state that needs no operator has a way forward', () => {
  const rows: readonly Row[] = [
    ['', 'promotable', 'yes'],
    ['', 'claimsFirst', 'no'],
    ['', 'step', 'none'],
    ['role=Primary', 'step', 'grow'],
    [alone, 'promotable', 'yes'],
    [`${alone} disk=Consistent holder=self forced=yes`, 'promotable', 'yes'],
    [`${alone} disk=Outdated holder=self forced=yes`, 'promotable', 'yes'],
    [`${alone} disk=Outdated holder=self`, 'step', 'release'],
    [`role=Primary ${alone} suspended=fencing`, 'step', 'claim_and_resume'],
    [`role=Primary ${splitBrain} holder=self`, 'step', 'connect'],
    [`${splitBrain} disk=Outdated holder=peer`, 'step', 'connect_discarding'],
    ['role=Primary holder=self', 'step', 'release'],
    ['role=Primary holder=self peer_stale=yes', 'step', 'release'],
    // A primary whose disk has failed releases the record, and then hands over.
    ['role=Primary disk=Diskless holder=self', 'promotable', 'yes'],
    ['role=Primary disk=Diskless holder=self', 'step', 'release'],
    ['role=Primary disk=Diskless', 'promotable', 'no'],
    ['role=Primary disk=Diskless', 'usable', 'yes'],
    [`role=Primary disk=Diskless ${alone}`, 'usable', 'no'],
    ['role=Primary replaced=yes', 'promotable', 'no'],
    [`role=Primary replaced=yes ${alone} holder=self`, 'promotable', 'yes'],
    ['replaced=yes', 'step', 'reattach'],
    [`${alone} disk=Consistent holder=self continued_alone=yes`, 'promotable', 'yes'],
    ['role=Primary disk=Diskless holder=self unconfirmed=yes', 'step', 'release'],
    ['holder=self unconfirmed=yes', 'step', 'confirm'],
    ['role=Primary holder=self unsynced_kib=4', 'step', 'confirm'],
    [`${chosenSource} both_kept=yes`, 'step', 'repair'],
    ['unsynced_kib=4', 'promotable', 'yes'],
    [hung, 'abandons', 'yes'],
    [hung, 'promotable', 'yes'],
    ['role=Primary', 'verifies', 'yes'],
    ['holder=self forced=yes witness=50 peer_position=50', 'verdict', 'connect'],
    ['unproven=yes peer_state=incomplete', 'verdict', 'connect'],
    [`unproven=yes peer_generations=${ids(7, 0, 5, 4)}`, 'verdict', 'reset'],
    [`replaced=yes ${alone} holder=peer`, 'step', 'reattach'],
  ];
  expect(answers(source, rows).map((answer, index) => rows[index]?.with(2, answer))).toEqual(rows);
});

test('each copy describes its own state', () => {
  const rows: readonly Row[] = [
    ['', 'report', 'in-sync'],
    [`role=Primary ${alone}`, 'report', ''],
    ['role=Primary disk=Diskless', 'report', 'broken: the disk has failed'],
    [alone, 'report', 'broken: not connected to n2 (there)'],
    [`${alone} holder=peer`, 'report', 'broken: outdated, and not connected to n2 (there)'],
    [`${alone} disk=Inconsistent holder=peer`, 'report', 'broken: incomplete, and not connected to n2 (there)'],
    [`${alone} disk=Consistent`, 'report', 'broken: waiting for n2 (there), which may have newer data'],
    [
      'disk=Inconsistent replication=SyncTarget unsynced_kib=250',
      'report',
      'catching-up 256000B: resynchronizing, 75% done',
    ],
  ];
  expect(answers(source, rows)).toEqual(rows.map(([, , answer]) => answer));
});

test('only a copy with data and without history has never been replicated', () => {
  const rows: readonly Row[] = [
    [`generations=${ids(2, 0, 0, 0)}:1`, 'unreplicated', 'yes'],
    [`generations=${ids(2, 0, 1, 0)}:1`, 'unreplicated', 'no'],
    [`generations=0000000000000004:${ids(0, 0, 0)}:0`, 'unreplicated', 'no'],
  ];
  expect(answers(source, rows)).toEqual(rows.map((row) => row[2]));
});
