/**
 * Short plans with one failover and one complication. They reach the safety code for fencing levels, witnesses, promotion,
 * lost disks and restores, which needs a certain kind of cluster. Consecutive seeds take turns; the details are random.
 */
import { between, pick } from '../determinism/random-choices.ts';
import { type Fault, operatorFault, type Timed } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

interface Failover {
  readonly settings: Partial<ClusterSettings>;
  readonly faults: readonly Timed[];
}

/** Time for the resources to start. */
const START_MS = 2000;
/** The length of the fault phase, and of most faults. */
const forMs = 16_000;

/** The node that the resources prefer. */
const hostOf = (seed: number): number => between(1, 2, seed, 'host');
const partnerOf = (seed: number): number => 3 - hostOf(seed);
const hostCutOff = (seed: number, ms = forMs): Fault => ({ kind: 'partition', side: [hostOf(seed)], forMs: ms });

/** A device of a level fails, the target returns between two devices, or the node that runs them is lost. */
const levels =
  (fenceLevels: NonNullable<ClusterSettings['fenceLevels']>) =>
  (seed: number): Failover => {
    const kind = pick(['fails', 'fails', 'hangs', 'slow'] as const, seed, 'deviceFault');
    const device = pick(['fence1', 'fence2'], seed, 'device');
    const complications: readonly Failover['faults'][] = [
      [
        [0, hostCutOff(seed)],
        [0, { kind: 'fence', fault: { kind, device }, forMs: 8000 }],
      ],
      [
        [0, hostCutOff(seed, between(800, 2500, seed, 'return'))],
        [between(3000, 5000, seed, 'again'), hostCutOff(seed)],
      ],
      [
        [0, hostCutOff(seed)],
        [between(500, 3500, seed, 'lost'), { kind: 'crash', node: partnerOf(seed), forMs: 300 }],
      ],
    ];
    return { settings: { fenceLevels, noQuorumPolicy: 'freeze' }, faults: pick(complications, seed, 'complication') };
  };

/** A device reports success without acting, while its target is still a member. */
const lyingDevice = (seed: number): Failover => ({
  settings: pick([{}, { fenceLevels: 'fallback' }] as const, seed, 'levels'),
  faults: [
    [0, { kind: 'fence', fault: { kind: 'lies', device: 'fence1' }, forMs }],
    [100, operatorFault({ type: 'fence', node: hostOf(seed), action: 'reboot' })],
  ],
});

/** Both nodes claim a witness's vote at the same moment, and one then loses its path to it. Fencing would end the race. */
const witnessRace =
  (witness: NonNullable<ClusterSettings['witness']>) =>
  (seed: number): Failover => ({
    settings: { nodes: 2, quorum: 'arbiter', witness, fencing: false, loadMs: 0 },
    faults: [
      [0, { kind: 'witness', fault: { kind: 'hangs' }, forMs: between(1500, 3000, seed, 'stall') }],
      [0, hostCutOff(seed)],
      [5000, { kind: 'witness', fault: { kind: 'fails', from: [hostOf(seed)] }, forMs }],
    ],
  });

/** In two-node mode, one node stops receiving. The other overhears its view numbers until one of them is fenced. */
const oneWayPair = (seed: number): Failover => ({
  settings: { nodes: 2, quorum: 'twoNode', fenceDelay: 'first' },
  faults: [[0, { kind: 'cut', from: [partnerOf(seed)], to: [hostOf(seed)], forMs: 8000 }]],
});

/** Two nodes of four are lost, and one returns without its records. */
const emptyDisk = (seed: number): Failover => ({
  settings: { nodes: 4, quorum: 'arbiter' },
  faults: [
    ...['fence1', 'fence2'].map(
      (device) => [0, { kind: 'fence', fault: { kind: 'staysOff', device }, forMs }] as const,
    ),
    [0, { kind: 'power', node: 4, forMs }],
    [2000, { kind: 'power', node: hostOf(seed), forMs: 4000 }],
    [
      2100,
      { kind: 'diskLoss', node: hostOf(seed), record: pick(['all', 'cib'] as const, seed, 'record'), loss: 'gone' },
    ],
  ],
});

/** Of the two nodes that have the latest changes, one stays off, and the other boots with a damaged or outdated disk. */
function lastCopy(seed: number): Failover {
  const [record, loss] = pick(
    [
      ['cib', 'gone'],
      ['cib', 'cut'],
      ['cib', 'old'],
      ['cib', 'backup'],
      ['all', 'backup'],
    ] as const,
    seed,
    'loss',
  );
  return {
    settings: {},
    faults: [
      [0, { kind: 'leave', node: 3, forMs: 4000 }],
      [3000, { kind: 'power', node: partnerOf(seed), forMs }],
      [3000, { kind: 'power', node: hostOf(seed), forMs: 500 }],
      [3100, { kind: 'diskLoss', node: hostOf(seed), record, loss }],
    ],
  };
}

/** The promoted role must move while the demotion is slow or fails. */
function switchover(seed: number): Failover {
  const kind = pick(['long', 'long', 'fails'] as const, seed, 'demotion');
  const standby: Fault = operatorFault({ type: 'standby', node: hostOf(seed) });
  return {
    settings: { noQuorumPolicy: pick(['demote', 'freeze'] as const, seed, 'policy') },
    faults: [
      [0, { kind: 'agent', fault: { kind, ms: 3000, resource: 'db-p', operation: 'demote' }, forMs: 5000 }],
      [100, pick([standby, hostCutOff(seed)], seed, 'cause')],
    ],
  };
}

/** Old machines boot after a restore. */
function restore(seed: number): Failover {
  const old = pick([[hostOf(seed)], [1, 2]], seed, 'old');
  return {
    settings: { nodes: 2 * old.length + 1, spares: 0, careless: true },
    faults: [[0, operatorFault({ type: 'restore', old, oldAfterMs: between(2000, 8000, seed, 'oldAfter') })]],
  };
}

/** A member is asked to reset itself, and may be cut off before or after the request arrives. */
const selfReset = (seed: number): Failover => ({
  settings: pick([{ watchdog: true }, { watchdog: true }, { fenceDisks: 1 }] as const, seed, 'method'),
  faults: [
    [100, operatorFault({ type: 'fence', node: hostOf(seed), action: 'reboot' })],
    [pick([100, 103, 3000], seed, 'cutAt'), hostCutOff(seed, pick([1000, 8000], seed, 'cutFor'))],
  ],
});

/** A dead node cannot be fenced, so the operator confirms that it is down, and replaces it. */
const confirmedManually = (seed: number): Failover => ({
  settings: { spares: 0, fenceDevices: 1 },
  faults: [
    [
      0,
      {
        kind: 'fence',
        fault: { kind: pick(['fails', 'hangs'] as const, seed, 'deviceFault'), device: 'fence1' },
        forMs,
      },
    ],
    [0, operatorFault({ type: 'replaceMember', node: hostOf(seed), exit: 'dead' })],
  ],
});

const failovers = [
  levels('twoSupplies'),
  lastCopy,
  witnessRace('disk'),
  switchover,
  oneWayPair,
  lyingDevice,
  emptyDisk,
  restore,
  levels('fallback'),
  witnessRace('http'),
  selfReset,
  confirmedManually,
];

export function failoverPlan(seed: number): FaultPlan {
  const { settings: special, faults } = (failovers[seed % failovers.length] ?? switchover)(seed);
  const common = { members: [], stickiness: 0, migrationThreshold: 0, prefers: hostOf(seed) };
  const settings: ClusterSettings = {
    ...plainSettings,
    multicast: pick([true, false], seed, 'multicast'),
    resources: [
      { ...common, id: 'web0', kind: 'primitive' },
      { ...common, id: 'db', kind: 'promotable' },
    ],
    loadMs: 900,
    ...special,
  };
  const entries = faults.map(([ms, fault]) => ({ at: START_MS + ms, fault }));
  return withEntries({ seed, settings, faultsMs: START_MS + forMs, entries: [] }, entries);
}
