/** A replicated volume under faults, and deliberately broken variants that its laws must catch. `VOLUME_SEEDS=N` runs more seeds. */
import process from 'node:process';
import {
  type ClusterSettings,
  exclusiveService,
  type Fault,
  localDataSettings,
  type ProofFacts,
  run,
  shipped,
  type Subject,
  type VolumeFacts,
  volumePlan,
  VolumeRules,
  volumeSettings,
} from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { lostRecords, unsubmittedClaims } from './mutants.ts';

const seeds = Array.from({ length: Number(process.env['VOLUME_SEEDS'] ?? 6) }, (_, index) => index + 4);

test.for(seeds)('the volume of seed %i loses no write, and heals itself', (seed) => {
  expect(run(volumePlan(seed), shipped).violation).toBeUndefined();
});

test.for([575_200_688, 221_345_240])('a primary without its disk and its peer is fenced in time: seed %i', (seed) => {
  expect(run(volumePlan(seed), shipped).violation).toBeUndefined();
});

type Faults = readonly (readonly [seconds: number, fault: Fault])[];

const trio = volumeSettings(3);

function runWith(faults: Faults, subject = shipped, settings: ClusterSettings = trio) {
  const entries = faults.map(([seconds, fault]) => ({ at: seconds * 1000, fault }));
  const ends = entries.map(
    ({ at, fault }) => at + ('afterMs' in fault ? fault.afterMs : 0) + ('forMs' in fault ? fault.forMs : 25_000),
  );
  return run({ seed: 1, settings, faultsMs: Math.max(...ends), entries }, subject);
}

const power = (node: number, forMs: number): Fault => ({ kind: 'power', node, forMs });

class PromotesWithoutPeer extends VolumeRules {
  override hasCurrentData(facts: VolumeFacts): boolean {
    return super.hasCurrentData(facts) || (facts.holder === 'none' && facts.disk === 'Consistent');
  }
}

class TrustsItsRecord extends VolumeRules {
  override hasCurrentData(facts: VolumeFacts): boolean {
    return super.hasCurrentData(facts) || (facts.holder === 'self' && facts.disk === 'Consistent');
  }

  /** This widens the few seconds in which the record outlasts a resynchronization. */
  override mayRelease(): boolean {
    return false;
  }
}

/** The next monitor would claim the record again, and the secondary would outdate itself. Either hides the defect. */
class ReleasesWhileAlone extends VolumeRules {
  override chooseStep(facts: VolumeFacts): ReturnType<VolumeRules['chooseStep']> {
    const step = super.chooseStep(facts);
    return step === 'claim' || step === 'outdate' ? undefined : step;
  }

  override mayRelease({ holder }: VolumeFacts): boolean {
    return holder === 'self';
  }
}

class NeverReleases extends VolumeRules {
  override mayRelease(): boolean {
    return false;
  }
}

class TrustsEveryCopy extends VolumeRules {
  override judgeCopy(): ReturnType<VolumeRules['judgeCopy']> {
    return 'connect';
  }
}

class IgnoresTheWitness extends VolumeRules {
  override judgeCopy(facts: ProofFacts): ReturnType<VolumeRules['judgeCopy']> {
    return super.judgeCopy({ ...facts, witness: undefined });
  }
}

class SkipsTheComparison extends VolumeRules {
  override mayRelease(facts: VolumeFacts): boolean {
    return super.mayRelease({ ...facts, isUnconfirmed: false });
  }
}

const withRules = (volumeRules: VolumeRules): Subject => ({ ...shipped, volumeRules });

const aloneThenLost: Faults = [
  [15, { kind: 'volumeLink', forMs: 50_000 }],
  [30, power(1, 35_000)],
];

const staleDiskReturnsFirst: Faults = [
  [15, { kind: 'volumeDisk', node: 1, forMs: 500 }],
  [15.5, power(1, 1000)],
  [15.5, power(2, 50_000)],
];

const secondaryReboots: Faults = [[15, power(2, 1000)]];

const rollback = (node: number, afterMs: number, forMs = 1000): Fault => ({
  kind: 'volumeRollback',
  node,
  afterMs,
  during: 'power cut',
  forMs,
});

const secondaryRolledBack: Faults = [[20, rollback(2, 10_000)]];

/** The new primary has no activity log from before the failover. */
const primaryRolledBack: Faults = [[20, rollback(1, 10_000)]];

/** The snapshot is newer than the witness. */
const lastWritesRolledBack: Faults = [[20, rollback(2, 300)]];

const primaryRolledBackWhileBothAreOff: Faults = [
  [20, rollback(1, 10_000)],
  [30, power(2, 1000)],
];

/** DRBD no longer has the snapshot's generation in its history. */
const rolledBackOverReconnects: Faults = [
  [20, rollback(2, 55_000)],
  [21, { kind: 'volumeLink', forMs: 7000 }],
  [48, { kind: 'volumeLink', forMs: 7000 }],
];

const failedDiskReturnsOlder: Faults = [
  [20, { kind: 'volumeRollback', node: 1, afterMs: 10_000, during: 'disk failure', forMs: 1000 }],
];

const secondaryBootsWithoutDisk: Faults = [[20, { kind: 'volumeDiskMissing', node: 2, forMs: 30_000 }]];

test.for<readonly [string, string, Subject, Faults]>([
  ['a claim that is acknowledged but never committed', 'S141', unsubmittedClaims, aloneThenLost],
  ['a claim that is acknowledged but never committed', 'S88', lostRecords, aloneThenLost],
  ['a release while the link is down', 'S88', withRules(new ReleasesWhileAlone()), aloneThenLost],
  ['a promotion without a record or the peer', 'S88', withRules(new PromotesWithoutPeer()), staleDiskReturnsFirst],
  ['a promotion on the record alone', 'S88', withRules(new TrustsItsRecord()), staleDiskReturnsFirst],
  ['a record that is never released', 'L1', withRules(new NeverReleases()), secondaryReboots],
  ['a verdict without the witness', 'S99', withRules(new IgnoresTheWitness()), primaryRolledBack],
  ['a release before the last writes are compared', 'S99', withRules(new SkipsTheComparison()), lastWritesRolledBack],
  ['a cold start without a comparison', 'S99', withRules(new TrustsEveryCopy()), primaryRolledBackWhileBothAreOff],
  ['a connection with unrelated data', 'L1', withRules(new TrustsEveryCopy()), rolledBackOverReconnects],
])('%s violates %s', ([, law, subject, faults]) => {
  expect(runWith(faults, subject).violation?.law).toBe(law);
});

test.for(
  Object.entries({
    aloneThenLost,
    staleDiskReturnsFirst,
    secondaryReboots,
    secondaryRolledBack,
    primaryRolledBack,
    lastWritesRolledBack,
    primaryRolledBackWhileBothAreOff,
    rolledBackOverReconnects,
    failedDiskReturnsOlder,
    secondaryBootsWithoutDisk,
  }),
)('the real rules survive %s', ([, faults]) => {
  expect(runWith(faults).violation).toBeUndefined();
});

test('without fencing, only the record keeps a partitioned primary from being a second writer', () => {
  const faults: Faults = [[15, { kind: 'partition', side: [1], forMs: 30_000 }]];
  const unfenced = { ...trio, fencing: false, watchdog: false, noQuorumPolicy: 'freeze' } as const;
  expect(runWith(faults, lostRecords, unfenced).violation?.law).toBe('S89');
  expect(['S88', 'S89', 'S141']).not.toContain(runWith(faults, shipped, unfenced).violation?.law);
});

test('with two_node, a primary that loses the fencing race has acknowledged nothing alone', () => {
  const pair = { ...volumeSettings(2), quorum: 'twoNode', watchdog: false, fenceDelay: 'first' } as const;
  const faults: Faults = [
    [15, { kind: 'operator', command: { type: 'move', resource: 'wiki', node: 2 } }],
    [25, { kind: 'fence', fault: { kind: 'slow', device: 'fence1' }, forMs: 30_000 }],
    [25, { kind: 'partition', side: [1], forMs: 30_000 }],
  ];
  expect(runWith(faults, shipped, pair).violation).toBeUndefined();
});

describe('a strict volume', () => {
  const strict = { ...trio, strictVolume: true };
  const standbyLeaves: Faults = [[20, { kind: 'leave', node: 2, forMs: 20_000 }]];

  class WritesAlone extends VolumeRules {
    override mayWrite(): boolean {
      return true;
    }
  }

  test.for(Object.entries({ aloneThenLost, secondaryReboots, standbyLeaves, primaryRolledBack }))(
    'acknowledges nothing alone, and recovers from %s',
    ([, faults]) => {
      expect(runWith(faults, shipped, strict).violation).toBeUndefined();
    },
  );

  test('that resumes its writes violates S88', () => {
    expect(runWith(secondaryReboots, withRules(new WritesAlone()), strict).violation?.law).toBe('S88');
  });
});

describe('a disk that hangs', () => {
  const hang = (node: number, forMs: number): Faults[number] => [30, { kind: 'volumeDiskHang', node, forMs }];

  /** Whether the standby is promoted while the primary's disk still hangs. */
  function failsOver(...faults: Faults): boolean {
    const { violation, transcript } = runWith(faults);
    expect(violation).toBeUndefined();
    return transcript.lines(30_000, 200_000).some((line) => line.includes('wiki-volume: promoting → promoted'));
  }

  test('under the primary causes a failover', () => expect(failsOver(hang(1, 180_000))).toBe(true));
  test('under the primary gets its node fenced without waiting for a stop', () => {
    const text = runWith([hang(1, 180_000)])
      .transcript.lines(30_000, 200_000)
      .join('\n');
    expect(text).toMatch(/fencing n1 \(reboot\): .*(?:monitor|check)/);
    expect(text).not.toContain('stop begins');
  });
  test('briefly causes none', () => expect(failsOver(hang(1, 50_000))).toBe(false));
  test('under both nodes causes none', () => expect(failsOver(hang(1, 130_000), hang(2, 120_000))).toBe(false));
});

describe('service set --data', () => {
  function textOf(more: object, ...others: Faults): string {
    const command: Fault = { kind: 'operator', command: { type: 'volume', node: 1, ...more } };
    const { violation, transcript, virtualMs } = runWith([[10, command], ...others], shipped, localDataSettings(trio));
    expect(violation).toBeUndefined();
    return transcript.lines(0, virtualMs).join('\n');
  }

  test('is finished by the daemons if the command is killed', () => {
    expect(textOf({ killedAfter: 1 })).toMatch(/killed[^]*service set wiki --data: finished/);
  });

  test('keeps the writes that the volume has accepted if it is rolled back', () => {
    expect(textOf({ cancelledAfterMs: 10_500 })).toMatch(/wiki-volume: promoting → promoted[^]*rolled back/);
  });

  test.for([
    ['working', /changing wiki[^]*service set wiki --data: finished/],
    ['broken', /changing wiki[^]*wiki was not changed; its data is in its directories on n1/],
  ] as const)('is one procedure with a release that is %s', ([release, outcome]) => {
    const command: Fault = { kind: 'operator', command: { type: 'volume', node: 1, release } };
    const settings = localDataSettings({ ...trio, resources: [exclusiveService('wiki', { program: 'command' })] });
    const { violation, transcript, virtualMs } = runWith([[10, command]], shipped, settings);
    const text = transcript.lines(0, virtualMs).join('\n');
    expect(violation).toBeUndefined();
    expect(text).toMatch(outcome);
  });

  // While the service stops, while the data is copied, and during the first synchronization.
  test.for([14, 16, 21])('ends if the source node loses power at %i s', (seconds) => {
    expect(textOf({}, [seconds, power(1, 20_000)])).toMatch(/service set wiki --data: (?:finished|rolled back)/);
  });
});

class NeverWaitsForTheMark extends VolumeRules {
  override mustBlockPort(): boolean {
    return false;
  }
}

test('an outdated copy never connects to the primary before it has been marked, however short the outage is', () => {
  const outages: Faults = [3, 4, 5, 6, 7, 8].map((seconds, index) => [
    15 + 30 * index,
    { kind: 'volumeLink', forMs: seconds * 1000 },
  ]);
  const exposuresWith = (subject: Subject): readonly string[] => {
    const { violation, transcript } = runWith(outages, subject);
    expect(violation).toBeUndefined();
    return transcript.lines(0, Number.MAX_SAFE_INTEGER).filter((line) => line.includes('could use this outdated copy'));
  };
  expect(exposuresWith(shipped)).toEqual([]);
  expect(exposuresWith(withRules(new NeverWaitsForTheMark()))).not.toEqual([]);
});
