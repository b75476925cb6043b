/** The simulator's model of the volume agent decides exactly as the agent does. */
import { execFileSync } from 'node:child_process';
import { type VolumeFacts, VolumeRules } from '@systole/simulator';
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
} satisfies { readonly [Name in keyof VolumeFacts]: readonly VolumeFacts[Name][] };

const combinations = Object.entries(values).reduce<readonly object[]>(
  (partial, [name, options]) => partial.flatMap((facts) => options.map((value) => ({ ...facts, [name]: value }))),
  [{}],
) as readonly VolumeFacts[];

const assignments = (facts: VolumeFacts): string =>
  `role=${facts.role} disk=${facts.disk} connection=${facts.connection} replication=${facts.replication} ` +
  `peer_disk=${facts.peerDisk} suspended=${facts.isSuspended ? 'fencing' : 'no'} holder=${facts.holder} ` +
  `forced=${facts.isForced ? 'yes' : ''} replaced=${facts.isReplaced ? 'yes' : ''}`;

const script = `. "$1"
decide() {
  verdicts=''
  for rule in has_current_data may_be_primary must_claim_for_promotion may_release; do
    if $rule; then verdicts="$verdicts true"; else verdicts="$verdicts false"; fi
  done
  choose_step
  echo "$verdicts $step"
}
`;

test('for every combination of facts', () => {
  const rules = new VolumeRules();
  const decisions = `${import.meta.dirname}/../../packages/ra/agents/volume/decisions.sh`;
  const labels = combinations.map(assignments);
  const input = script + labels.map((label) => `${label}; decide\n`).join('');
  const agent = execFileSync('sh', ['-s', decisions], { input, encoding: 'utf8' });
  const model = combinations.map((facts) => {
    const verdicts = [
      rules.hasCurrentData(facts),
      rules.mayBePrimary(facts),
      rules.mustClaimForPromotion(facts),
      rules.mayRelease(facts),
    ];
    return `${assignments(facts)}: ${verdicts.join(' ')} ${rules.chooseStep(facts) ?? ''}`;
  });
  const lines = agent.split('\n').map((line, index) => `${labels[index]}:${line}`);
  expect(model.filter((line, index) => line !== lines[index]).slice(0, 5)).toEqual([]);
});
