/** The simulator's model of the volume agent decides exactly as the agent does. */
import { execFileSync } from 'node:child_process';
import { type ProofFacts, type VolumeFacts, VolumeRules } from '@systole/simulator';
import { expect, test } from 'vitest';

const values = {
  role: ['Primary', 'Secondary'],
  disk: ['Diskless', 'Inconsistent', 'Outdated', 'Consistent', 'UpToDate'],
  connection: ['StandAlone', 'Connecting', 'Connected'],
  replication: ['Off', 'SyncSource', 'Established'],
  peerRole: ['Secondary'],
  peerDisk: ['DUnknown', 'Diskless', 'Outdated', 'UpToDate'],
  isSuspended: [false, true],
  holder: ['self', 'peer', 'none'],
  isForced: [false, true],
  isReplaced: [false, true],
  verdict: ['connect'],
} satisfies Values<VolumeFacts>;

/** The facts of the proof and of comparisons, in the states in which they can occur. */
const proofValues = {
  ...values,
  connection: ['StandAlone', 'Connected'],
  replication: ['Established'],
  peerDisk: ['DUnknown', 'UpToDate'],
  isSuspended: [false],
  isReplaced: [false],
} satisfies Values<VolumeFacts>;

const proofFacts: readonly Partial<VolumeFacts>[] = [
  ...([undefined, 'connect', 'wait', 'reset', 'yield'] as const).flatMap((verdict) => [
    { verdict },
    { verdict, isUnproven: true },
  ]),
  { isPeerStale: true },
  ...combinationsOf<Partial<VolumeFacts>>({ isPeerSilent: [true], isUnacknowledged: [true], isStrict: [false, true] }),
  ...combinationsOf<Partial<VolumeFacts>>({
    isStrict: [false, true],
    isHungAlone: [false, true],
    isSuspended: [false, true],
  }),
  { isStrict: true, replication: 'SyncSource' },
  { isStrict: true, replication: 'WFBitMapS' },
  ...combinationsOf<Partial<VolumeFacts>>({
    isWithheld: [false, true],
    isPeerServing: [false, true],
    isStrict: [false, true],
  }),
  ...combinationsOf<Partial<VolumeFacts>>({
    hasDifferences: [true],
    isSource: [false, true],
    isKeptByBoth: [false, true],
    isComparing: [false, true],
  }),
  { hasContinuedAlone: true },
  { hasContinuedAlone: true, isUnproven: true },
  ...combinationsOf<Partial<VolumeFacts>>({
    hasSharedPosition: [false, true],
    isUnconfirmed: [false, true],
    isComparing: [false, true],
    hasDifferences: [false, true],
  }),
];

type Values<Facts> = { readonly [Name in keyof Facts]: readonly Facts[Name][] };

function combinationsOf<Facts>(choices: Values<Facts>): readonly Facts[] {
  return Object.entries<readonly unknown[]>(choices).reduce<readonly object[]>(
    (partial, [name, options]) => partial.flatMap((facts) => options.map((value) => ({ ...facts, [name]: value }))),
    [{}],
  ) as readonly Facts[];
}

const flag = (isSet = false): string => (isSet ? 'yes' : '');

const assignments = (facts: VolumeFacts): string =>
  `role=${facts.role} disk=${facts.disk} connection=${facts.connection} replication=${facts.replication} ` +
  `peer_disk=${facts.peerDisk} suspended=${facts.isSuspended ? 'fencing' : 'no'} holder=${facts.holder} ` +
  `forced=${flag(facts.isForced)} replaced=${flag(facts.isReplaced)} verdict=${facts.verdict ?? ''} ` +
  `unproven=${flag(facts.isUnproven)} continued_alone=${flag(facts.hasContinuedAlone)} ` +
  `shared_position=${flag(facts.hasSharedPosition)} unconfirmed=${flag(facts.isUnconfirmed)} ` +
  `source_kib=${facts.isSource === true ? 4 : ''} both_kept=${flag(facts.isKeptByBoth)} strict=${flag(facts.isStrict)} ` +
  `withheld=${flag(facts.isWithheld)} peer_state=${facts.isPeerServing === true ? 'primary' : facts.isPeerSilent === true ? '' : 'proven'} ` +
  `unacknowledged=${flag(facts.isUnacknowledged)} ` +
  `stalled_ms=${facts.isHungAlone === true ? 60_000 : 0} answered_ms=20000 ` +
  `peer_stale=${flag(facts.isPeerStale)} comparing=${flag(facts.isComparing)} unsynced_kib=${facts.hasDifferences === true ? 4 : 0}`;

const script = `. "$1"
decide() {
  verdicts=''
  for rule in has_current_data may_be_primary must_claim_for_promotion may_release may_acknowledge_claim must_block_port has_lost_target; do
    if $rule; then verdicts="$verdicts true"; else verdicts="$verdicts false"; fi
  done
  choose_step
  echo "$verdicts $step"
}
judge() {
  judge_copy
  echo " $verdict"
}
`;

/** The first few states in which the model's answer is not that of the shell function. */
function differences(labels: readonly string[], question: string, answers: readonly string[]): readonly string[] {
  const decisions = `${import.meta.dirname}/../../packages/ra/agents/volume/decisions.sh`;
  const input = script + labels.map((label) => `${label}; ${question}\n`).join('');
  const lines = execFileSync('sh', ['-s', decisions], { input, encoding: 'utf8' }).split('\n');
  return answers
    .flatMap((answer, index) => (` ${answer}` === lines[index] ? [] : `${labels[index]}: ${answer}`))
    .slice(0, 5);
}

const rules = new VolumeRules();

test('for every combination of facts', () => {
  const combinations = [
    ...combinationsOf<VolumeFacts>(values),
    ...combinationsOf<VolumeFacts>(proofValues).flatMap((facts) => proofFacts.map((more) => ({ ...facts, ...more }))),
  ];
  const model = combinations.map((facts) =>
    [
      rules.hasCurrentData(facts),
      rules.mayBePrimary(facts),
      rules.mustClaimForPromotion(facts),
      rules.mayRelease(facts),
      rules.mayAcknowledgeClaim(facts),
      rules.mustBlockPort(facts),
      rules.hasLostTarget(facts),
      rules.chooseStep(facts) ?? '',
    ].join(' '),
  );
  expect(differences(combinations.map(assignments), 'decide', model)).toEqual([]);
});

const identifiers = (generations: readonly number[] = []): string =>
  generations.map((one) => String(one).repeat(16)).join(':');

const evidence = ({ peer, ...own }: ProofFacts): string =>
  `disk=${own.disk} holder=${own.holder} forced=${flag(own.isForced)} unproven=${flag(own.isUnproven)} ` +
  `continued_alone=${flag(own.hasContinuedAlone)} own_index=${Number(own.isSecond)} witness=${own.witness ?? ''} ` +
  `position=${own.position ?? ''} generations=${identifiers(own.generations)} peer_state=${peer?.state ?? ''} ` +
  `peer_position=${peer?.position ?? ''} peer_generations=${identifiers(peer?.generations)}`;

test('for the evidence of a copy that returns', () => {
  const reports = combinationsOf<NonNullable<ProofFacts['peer']>>({
    state: ['primary', 'proven', 'unproven'],
    position: [undefined, 8, 11, 12],
    generations: [
      [2, 0, 1, 0],
      [4, 2, 1, 0],
      [7, 0, 8, 9],
    ],
  });
  const silent = (['incomplete', 'diskless'] as const).map((state) => ({
    state,
    position: undefined,
    generations: [],
  }));
  const combinations = combinationsOf<ProofFacts>({
    disk: ['Inconsistent', 'Consistent', 'UpToDate'],
    holder: ['self', 'peer', 'none'],
    isForced: [false],
    isUnproven: [true],
    hasContinuedAlone: [false],
    isSecond: [false],
    witness: [undefined, 11, 12],
    position: [undefined, 10],
    generations: [
      [2, 0, 1, 0],
      [3, 2, 1, 0],
    ],
    peer: [undefined, ...silent, ...reports],
  }).flatMap((facts) =>
    [
      facts,
      facts.holder === 'self'
        ? [
            { ...facts, isForced: true },
            { ...facts, hasContinuedAlone: true },
          ]
        : [
            { ...facts, isSecond: true },
            { ...facts, isUnproven: false },
          ],
    ].flat(),
  );
  const model = combinations.map((facts) => rules.judgeCopy(facts));
  expect(differences(combinations.map(evidence), 'judge', model)).toEqual([]);
});
