/** Tests of the laws: each deliberately broken node must be caught by the law that is meant for its defect. */
import {
  explainFailure,
  type Fault,
  type FaultPlan,
  type PlanEntry,
  run,
  shipped,
  type Subject,
} from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { type MutantName, mutants } from './mutants.ts';
import { plan } from './plan.ts';

/** The node that runs the service is partitioned, and its no-quorum policy keeps the service running. */
const cutOff = plan([[3, { kind: 'partition', side: [2], forMs: 8000 }]]);
const cutOffForGood = (settings: Partial<FaultPlan['settings']>): FaultPlan =>
  plan([[3, { kind: 'partition', side: [2], forMs: 20_000 }]], settings);
/** All nodes lose power while their disks are slow. */
const powerCut = plan([
  [2, { kind: 'diskSlow', node: 1, flushMs: 2000, forMs: 8000 }],
  [2, { kind: 'diskSlow', node: 2, flushMs: 2000, forMs: 8000 }],
  [2, { kind: 'diskSlow', node: 3, flushMs: 2000, forMs: 8000 }],
  [5, { kind: 'powerAll', forMs: 1000 }],
]);
/** All nodes lose power. Only node 3 has the latest changes, and it boots last; another node has lost its records. */
const damagedDisk = plan([
  [2, { kind: 'power', node: 2, forMs: 4000 }],
  [6, { kind: 'power', node: 1, forMs: 1000 }],
  [6, { kind: 'power', node: 2, forMs: 1000 }],
  [6, { kind: 'power', node: 3, forMs: 30_000 }],
  [7, { kind: 'diskLoss', node: 1, record: 'cib', loss: 'cut' }],
  [50, { kind: 'replay' }],
]);
const standby = plan([
  [2, { kind: 'operator', command: { type: 'standby', node: 2 } }],
  [5, { kind: 'operator', command: { type: 'online', node: 2 } }],
  [8, { kind: 'operator', command: { type: 'move', resource: 'web0', node: 3 } }],
]);
const evenSplit = plan([[3, { kind: 'partition', side: [1, 2], forMs: 8000 }]], { nodes: 4 });
const deadDevices = plan([
  [1, { kind: 'fence', fault: { kind: 'fails', device: 'fence1' }, forMs: 11_000 }],
  [1, { kind: 'fence', fault: { kind: 'fails', device: 'fence2' }, forMs: 11_000 }],
  [3, { kind: 'partition', side: [2], forMs: 8000 }],
]);

/** Two nodes are partitioned, and the holder of the arbiter's vote is paused for longer than its lease. */
const arbiterMovesOn = plan(
  [
    [1, { kind: 'partition', side: [1], forMs: 30_000 }],
    // Longer than n1 waits for n2 to stop its services.
    [3, { kind: 'pause', node: 2, forMs: 25_000 }],
  ],
  // No background changes: if only the paused node had some, the arbiter would deny its vote to the other.
  { nodes: 2, quorum: 'arbiter', fencing: false, noQuorumPolicy: 'stop', loadMs: 0 },
);

/** Two nodes are partitioned after the initial leases have expired, and both can reach the witness. */
const contested = (witness: 'disk' | 'http'): FaultPlan =>
  plan(
    [
      [20, { kind: 'partition', side: [1], forMs: 30_000 }],
      [25, { kind: 'serviceDies', resource: 'web0' }],
      [40, { kind: 'replay' }],
    ],
    { nodes: 2, quorum: 'arbiter', witness, fencing: false, noQuorumPolicy: 'stop' },
  );

/** The service runs on a remote node that is connected to the first member. */
const remotely = (faults: Parameters<typeof plan>[0], settings: Partial<FaultPlan['settings']> = {}): FaultPlan =>
  plan(faults, {
    remotes: 1,
    resources: [{ id: 'web0', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers: 31 }],
    ...settings,
  });
/** Both nodes of a split brain have quorum, and neither can fence the other. */
const parted = remotely(
  [
    [2, { kind: 'fence', fault: { kind: 'fails', device: 'fence1' }, forMs: 20_000 }],
    [2, { kind: 'fence', fault: { kind: 'fails', device: 'fence2' }, forMs: 20_000 }],
    [3, { kind: 'partition', side: [1], forMs: 15_000 }],
  ],
  { nodes: 2, quorum: 'twoNode' },
);

const badDisks: readonly Fault[] = [
  { kind: 'diskSlow', node: 2, flushMs: 700, forMs: 10_000 },
  { kind: 'diskHung', node: 1, forMs: 10_000 },
  { kind: 'diskReadOnly', node: 2, forMs: 10_000 },
];
const stopBeside = (disk: Fault): FaultPlan =>
  plan([
    [2, disk],
    [3, { kind: 'leave', node: 3, forMs: 8000 }],
  ]);
const waitsForItsDisk: MutantName = 'heartbeats wait for the membership record';

const cases: readonly { readonly mutant: MutantName; readonly plan: FaultPlan; readonly law: RegExp }[] = [
  { mutant: 'fencing is assumed to succeed without running the agent', plan: cutOff, law: /S8|S1/ },
  { mutant: 'a disk message confirms fencing too early', plan: cutOffForGood({ fenceDisks: 1 }), law: /S8/ },
  ...badDisks.map((disk) => ({ mutant: waitsForItsDisk, plan: stopBeside(disk), law: /S25/ })),
  { mutant: 'a stop is not awaited', plan: standby, law: /S1/ },
  { mutant: 'a change is acknowledged before it is on disk', plan: powerCut, law: /S6/ },
  { mutant: 'a restart loses the CIB', plan: plan([[4, { kind: 'powerAll', forMs: 1000 }]]), law: /S6/ },
  {
    mutant: 'a restart loses the CIB',
    plan: plan([[4, { kind: 'powerAll', forMs: 1000 }]], { nodes: 2, quorum: 'twoNode' }),
    law: /S6/,
  },
  { mutant: 'a node does not report that it has lost its records', plan: damagedDisk, law: /S6/ },
  { mutant: 'half of the votes are enough', plan: evenSplit, law: /S3|S4/ },
  { mutant: 'every partition is quorate', plan: cutOff, law: /S1|S3|S4|S7/ },
  { mutant: 'a fence device failure is treated as success', plan: deadDevices, law: /S8|S1/ },
  {
    mutant: 'a running machine is reported as powered off',
    plan: plan([[3, { kind: 'pause', node: 2, forMs: 4000 }]], { graceMs: 8000 }),
    law: /S26/,
  },
  {
    mutant: 'a powered-off machine is reported as running',
    plan: plan([[3, { kind: 'power', node: 2, forMs: 8000 }]], { graceMs: 8000 }),
    law: /S26/,
  },
  {
    mutant: 'a node that should reset itself keeps running',
    plan: cutOffForGood({ noQuorumPolicy: 'suicide' }),
    law: /S9/,
  },
  {
    mutant: 'the watchdog is fed as long as the daemon runs',
    plan: cutOffForGood({ watchdog: true }),
    law: /S9|S8|S1/,
  },
  {
    mutant: "the arbiter's vote is trusted beyond its lease",
    plan: arbiterMovesOn,
    law: /S3/,
  },
  { mutant: 'a denial from the witness is treated as a grant', plan: contested('disk'), law: /S47/ },
  { mutant: 'a denial from the witness is treated as a grant', plan: contested('http'), law: /S47/ },
  { mutant: 'a remote node accepts any member', plan: parted, law: /S18/ },
  {
    mutant: 'a remote node stops its services when its connection closes',
    plan: remotely([[3, { kind: 'remoteCut', remote: 31, members: [1, 2, 3], forMs: 8000 }]]),
    law: /S19/,
  },
  {
    mutant: 'a remote node that one member cannot reach is lost',
    plan: remotely([
      [20, { kind: 'remoteCut', remote: 31, members: [1], forMs: 20_000 }],
      [40, { kind: 'replay' }],
    ]),
    law: /S20/,
  },
  { mutant: 'a member runs the operations of its remote nodes locally', plan: remotely([]), law: /S21/ },
  { mutant: 'a queue has no bound', plan: cutOff, law: /S11/ },
];

describe('a broken node is caught', () => {
  test.for(cases)('$mutant', ({ mutant, plan: given, law }) => {
    const { violation } = run(given, mutants[mutant]);

    expect(violation?.law).toMatch(law);
  });
});

test('a DC that overlooks a failure until its periodic recheck breaks S24', () => {
  const serviceDies = plan(
    [
      [3, { kind: 'serviceDies', resource: 'web0' }],
      [30, { kind: 'replay' }],
    ],
    { loadMs: 0 },
  );
  let hasOverlooked = false;
  const schedule: Subject['schedule'] = (cib, at) => {
    const outcome = shipped.schedule(cib, at);
    if (hasOverlooked || outcome.type === 'failed') return outcome;
    hasOverlooked = outcome.transition.actions.some(({ operation }) => operation === 'stop');
    return hasOverlooked ? { ...outcome, transition: { ...outcome.transition, actions: [] } } : outcome;
  };

  expect(run(serviceDies, { ...shipped, schedule }).violation?.law).toBe('S24');
});

describe('a violated law', () => {
  test('is reported with its seed, the smallest plan and the end of the transcript', () => {
    const noise: readonly PlanEntry[] = [3, 6, 7, 9].map((at) => ({ at: at * 1000 + 17, fault: { kind: 'replay' } }));
    const subject = mutants['a stop is not awaited'];
    const given = { ...standby, entries: [...standby.entries, ...noise].toSorted((a, b) => a.at - b.at) };
    const {
      law,
      plan: smallest,
      lines,
    } = explainFailure(run(given, subject), {
      subject,
      mayShrink: true,
      isLate: () => false,
    });

    expect(law).toBe('S1');
    expect(smallest.entries).toHaveLength(1);
    expect(lines.join('\n')).toContain(`seed 1: law S1 broken at`);
    expect(lines.join('\n')).toContain('operator command');
    expect(lines.at(-1)).toMatch(/LAW S1 BROKEN: web0 runs on n2 and n3 at once/);
    expect(run(smallest, subject).violation?.law).toBe('S1');
  });
});
