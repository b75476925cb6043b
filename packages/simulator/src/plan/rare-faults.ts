/**
 * Faults that need several things at once, which chance alone brings together too seldom: each seed has few of them or none,
 * at times of their own, beside what else is planned. Each was added where a broken variant of the code went uncaught.
 */
import { diskMessages } from '@systole/stonith';
import { between, pick, share } from '../determinism/random-choices.ts';
import { type PlanEntry } from './plan.ts';
import { type ClusterSettings, hasArbiter, primitivesOf } from './settings.ts';
import type { Fault } from './fault.ts';
import { degradedMachine, unsavedViews } from './degraded-machines.ts';
import { interruptedMigration } from './interrupted-migration.ts';
import { longOperation } from './long-operations.ts';
import { reconfiguration } from './reconfiguration.ts';
import { votePassedOn } from './vote-passed-on.ts';

/** What happens, and how long after the first of it. */
type Rare = (
  seed: number,
  settings: ClusterSettings,
  index: number,
) => readonly (readonly [ms: number, fault: Fault])[];

/** How many seeds have them at all, and how they are made. */
const kinds: Readonly<Record<string, { readonly share: number; readonly make: Rare }>> = {
  /** No disk has what all nodes have; then the power is gone. */
  blackout: {
    share: 0.12,
    make: (seed, _settings, index) => {
      const stallMs = pick([200, 1000, 3000], seed, 'blackoutStall', index);
      return [[0, { kind: 'powerAll', stallMs, forMs: pick([100, 1000, 5000], seed, 'blackout', index) }]];
    },
  },
  stun: {
    share: 0.35,
    make: (seed, { nodes }, index) => {
      if (nodes < 2) return [];
      const leadMs = between(0, 400, seed, 'stunLead', index);
      const forMs = between(500, 2500, seed, 'stun', index);
      return [[0, { kind: 'stun', leadMs, forMs, cutMs: pick([200, 600, 2000, 10_000], seed, 'stunCut', index) }]];
    },
  },
  degradedMachine: { share: 0.2, make: degradedMachine },
  unsavedViews: { share: 0.06, make: unsavedViews },
  /** A machine is cloned and the clone switched on, while something may befall the one that was there. */
  copied: {
    share: 0.15,
    make: (seed, { nodes, fenceDisks }, index) => {
      if (nodes < 2 || fenceDisks !== undefined) return [];
      const node = between(1, nodes, seed, 'copied', index);
      const forMs = between(1000, 20_000, seed, 'copiedFor', index);
      const at = between(0, 6000, seed, 'copiedWhen', index);
      const awayMs = pick([300, 2000, 8000], seed, 'copiedAway', index);
      const kind = pick(['crash', 'power', 'pause', 'leave', 'copy'] as const, seed, 'copiedAnd', index);
      return [
        [0, { kind: 'copy', node, forMs }],
        [at, { kind, node, forMs: awayMs }],
      ];
    },
  },
  /** The cable is out for a moment: all is well again before a slow or patient fence device has come to its end. */
  hiccup: {
    share: 0.3,
    make: (seed, { nodes, fencing, fenceDevices = 2 }, index) => {
      if (nodes < 2 || !fencing) return [];
      const side = [between(1, nodes, seed, 'hiccup', index)];
      const forMs = between(400, 3000, seed, 'hiccupFor', index);
      const slow = Array.from({ length: fenceDevices }, (_, device): readonly [number, Fault] => [
        0,
        { kind: 'fence', fault: { kind: 'slow', device: `fence${device + 1}` }, forMs: 10_000 },
      ]);
      return [...(share(seed, 'hiccupSlow', index) < 0.5 ? slow : []), [20, { kind: 'partition', side, forMs }]];
    },
  },
  /** A resource's stop exits with "not configured" on every node, and something makes it stop again and again. */
  misconfigured: {
    share: 0.12,
    make: (seed, { resources }, index) => {
      const outer = pick(resources, seed, 'misconfigured', index);
      const resource = pick(primitivesOf([outer]), seed, 'misconfiguredMember', index);
      const fault = { kind: 'misconfigured', resource, operation: 'stop' } as const;
      const type = pick(['stop', 'delete', 'dies'] as const, seed, 'misconfiguredHow', index);
      const cause: Fault =
        type === 'dies'
          ? { kind: 'serviceDies', resource }
          : { kind: 'operator', command: { type, resource: outer.id } };
      return [[0, { kind: 'agent', fault, forMs: 25_000 }], ...[100, 5000, 10_000].map((ms) => [ms, cause] as const)];
    },
  },
  /** The cluster's key is changed, and then, by hand, the arbiter's. */
  arbiterKey: {
    share: 0.4,
    make: (_seed, settings) =>
      hasArbiter(settings) ? [[0, { kind: 'operator', command: { type: 'rotateKey' } }]] : [],
  },
  /** The ways to a witness are bad: of all nodes, or of those on one side. */
  witness: {
    share: 0.8,
    make: (seed, settings, index) => {
      if (settings.witness === undefined) return [];
      const kind = pick(['fails', 'hangs', 'hangs', 'slow', 'unanswered'] as const, seed, 'witnessFault', index);
      const fault = { kind, ...fromSome(seed, settings, 'witnessFrom', index) };
      return [[0, { kind: 'witness', fault, forMs: pick([500, 3000, 8000, 20_000], seed, 'witnessFor', index) }]];
    },
  },
  /** So are those to a disk through which nodes are fenced. */
  fenceDisk: {
    share: 0.8,
    make: (seed, settings, index) => {
      const { fenceDisks } = settings;
      if (fenceDisks === undefined) return [];
      const kind = pick(['fails', 'hangs', 'slow'] as const, seed, 'fenceDiskFault', index);
      const fault = { kind, ...fromSome(seed, settings, 'fenceDiskFrom', index) };
      const disk = between(1, fenceDisks, seed, 'fenceDisk', index);
      return [
        [0, { kind: 'fenceDisk', disk, fault, forMs: pick([500, 3000, 8000, 20_000], seed, 'fenceDiskFor', index) }],
      ];
    },
  },
  /** A person has a hand in the slots there, whether their nodes run or not. */
  slots: {
    share: 0.3,
    make: (seed, { nodes, fenceDisks }, index) => {
      if (fenceDisks === undefined) return [];
      const disk = between(1, fenceDisks, seed, 'slotsDisk', index);
      if (share(seed, 'slotsAnew', index) < 0.3) return [[0, { kind: 'slotsAnew', disk }]];
      const message = pick(diskMessages, seed, 'slotMessage', index);
      return [[0, { kind: 'slotMessage', disk, node: between(1, nodes, seed, 'slotNode', index), message }]];
    },
  },
  /**
   * A member that does not see the disks is fenced, and lost to the others before the message counts. (Written for a node that
   * was fed on the strength of the very quorum that had it fenced.)
   */
  fencedUnseen: {
    share: 0.4,
    make: (seed, { nodes, fenceDisks }, index) => {
      if (fenceDisks === undefined || nodes < 2) return [];
      const node = between(1, nodes, seed, 'unseen', index);
      const kind = pick(['fails', 'hangs', 'slow'] as const, seed, 'unseenWhy', index);
      const fenceAt = between(100, 6000, seed, 'unseenFenced', index);
      const lostAt = fenceAt + between(0, 9000, seed, 'unseenLost', index);
      const lost: Fault =
        share(seed, 'unseenHow', index) < 0.5
          ? { kind: 'partition', side: [node], forMs: 8000 }
          : { kind: 'pause', node, forMs: 3000 };
      return [
        ...Array.from({ length: fenceDisks }, (_, each): readonly [number, Fault] => [
          0,
          { kind: 'fenceDisk', disk: each + 1, fault: { kind, from: [node] }, forMs: 20_000 },
        ]),
        [fenceAt, { kind: 'operator', command: { type: 'fence', node, action: 'reboot' } }],
        [lostAt, lost],
      ];
    },
  },
  /** While the daemon is away, what it had written rots. */
  rot: {
    share: 0.12,
    make: (seed, { nodes }, index) => {
      const node = between(1, nodes, seed, 'rotten', index);
      const forMs = between(500, 4000, seed, 'rottenFor', index);
      const record = pick(['cib', 'membership'] as const, seed, 'rottenRecord', index);
      return [
        [0, { kind: pick(['crash', 'power'] as const, seed, 'rottenAfter', index), node, forMs }],
        [100, { kind: 'rot', node, record }],
      ];
    },
  },
  /**
   * The power fails, perhaps while a node is away, and takes records with it, but never those of all nodes; they come back in
   * any order.
   */
  forgetting: {
    share: 0.15,
    make: (seed, { nodes }, index) => {
      const all = Array.from({ length: nodes }, (_, each) => each + 1);
      const away = between(1, nodes, seed, 'forgetfulAway', index);
      const whole = between(1, nodes, seed, 'forgetfulNot'); // the same each time: one node remembers
      const forgetful = all.filter((node) => node !== whole && share(seed, 'forgetful', index, node) < 0.6);
      const cutAt = pick([0, 3000, 6000], seed, 'forgetfulCut', index);
      return [
        ...(cutAt > 0 ? [[0, { kind: 'power', node: away, forMs: cutAt + 1000 }] as const] : []),
        ...all.map((node): readonly [number, Fault] => {
          const forMs = pick([500, 2000, 10_000, 25_000], seed, 'forgetfulFor', index, node);
          return [cutAt, { kind: 'power', node, forMs }];
        }),
        ...forgetful.map((node): readonly [number, Fault] => {
          const record = pick(['cib', 'cib', 'membership', 'all'] as const, seed, 'forgetfulOf', index, node);
          const loss = pick(['gone', 'cut', 'cut', 'old'] as const, seed, 'forgetfulHow', index, node);
          return [cutAt + 100, { kind: 'diskLoss', node, record, loss }];
        }),
      ];
    },
  },
  /** A node misses changes, then the power fails. The one node whose disk keeps them is the last to be back. */
  outdated: {
    share: 0.08,
    make: (seed, { nodes }, index) => {
      if (nodes < 2 || index > 0) return [];
      const whole = between(1, nodes, seed, 'forgetfulNot');
      const away = (whole % nodes) + 1;
      const cutAt = pick([2000, 4000, 8000], seed, 'outdatedFor');
      const others = Array.from({ length: nodes }, (_, each) => each + 1).filter((node) => node !== whole);
      return [
        [0, { kind: 'partition', side: [away], forMs: cutAt + 200 }],
        [cutAt, { kind: 'power', node: whole, forMs: 25_000 }],
        ...others.map((node): readonly [number, Fault] => [cutAt, { kind: 'power', node, forMs: 500 }]),
        ...others
          .filter((node) => node !== away)
          .map((node): readonly [number, Fault] => [
            cutAt + 100,
            { kind: 'diskLoss', node, record: 'cib', loss: 'cut' },
          ]),
      ];
    },
  },
  /** Another link is added, and the one before taken away. */
  relink: {
    share: 0.12,
    make: (seed, { links, corosync = false }, index) => {
      if (corosync) return []; // its links are not the cluster's
      const add: Fault = { kind: 'operator', command: { type: 'addLink', link: links } };
      const remove: Fault = {
        kind: 'operator',
        command: { type: 'removeLink', link: pick([0, links], seed, 'unlink', index) },
      };
      return [
        [0, add],
        [between(1000, 9000, seed, 'unlinkAt', index), remove],
      ];
    },
  },
  /**
   * A node in maintenance is updated: its services go on without it, and an operator ends the maintenance too early. The others
   * need not have seen it go.
   */
  leftInMaintenance: {
    share: 0.12,
    make: (seed, { nodes }, index) => {
      const node = between(1, nodes, seed, 'maintained', index);
      const which = share(seed, 'maintainedAlone', index) < 0.7 ? { node } : {};
      const leaveAt = between(200, 4500, seed, 'maintainedLeave', index);
      const offAt = leaveAt + between(200, 4000, seed, 'maintainedOff', index);
      const forMs = pick([300, 2000, 8000], seed, 'maintainedApart', index);
      const apart: Fault = { kind: 'partition', side: [node], forMs };
      const apartAt = leaveAt - pick([10, 200, 3000], seed, 'maintainedApartAt', index);
      return [
        [0, { kind: 'operator', command: { type: 'maintenance', isOn: true, ...which } }],
        ...(nodes > 1 && share(seed, 'maintainedSeen', index) < 0.4 ? [[Math.max(150, apartAt), apart] as const] : []),
        [leaveAt, { kind: 'leave', node, forMs: pick([3000, 8000], seed, 'maintainedAway', index) }],
        [offAt, { kind: 'operator', command: { type: 'maintenance', isOn: false, ...which } }],
      ];
    },
  },
  /** An operator has the cluster forget something while a node is on its way out. */
  forgottenOnLeaving: {
    share: 0.12,
    make: (seed, { nodes, resources }, index) => {
      const node = between(1, nodes, seed, 'forgotten', index);
      const resource = pick(primitivesOf(resources), seed, 'forgottenResource', index);
      const type = pick(['refresh', 'refresh', 'cleanUp', 'removeNode'] as const, seed, 'forgottenHow', index);
      const command = type === 'removeNode' ? { type, node } : { type, resource };
      const leaving: Fault = { kind: 'leave', node, forMs: pick([100, 3000, 8000], seed, 'forgottenAway', index) };
      return [
        [pick([0, 10, 50], seed, 'forgottenLeave', index), leaving],
        [pick([0, 20, 60, 400], seed, 'forgottenAt', index), { kind: 'operator', command }],
      ];
    },
  },
  /** A node leaves while the others' submissions are slow: some are rejected only after the next view is in use. */
  lateRejection: {
    share: 0.2,
    make: (seed, { nodes }, index) => {
      if (nodes < 2) return [];
      const leaving = between(1, nodes, seed, 'lateRejection', index);
      const lagMs = pick([20, 60, 200], seed, 'lateRejectionLag', index);
      const others = Array.from({ length: nodes }, (_, each) => each + 1).filter((node) => node !== leaving);
      return [
        ...others.map((node): readonly [number, Fault] => [0, { kind: 'slowSubmissions', node, lagMs, forMs: 5000 }]),
        [10, { kind: 'leave', node: leaving, forMs: 8000 }],
      ];
    },
  },
  /** Storage hangs: an agent cannot be killed for longer than its timeout, and the daemon may restart meanwhile. */
  unkillable: {
    share: 0.2,
    make: (seed, { nodes, resources }, index) => {
      const resource = pick(primitivesOf(resources), seed, 'unkillable', index);
      const operation = pick(['monitor', 'monitor', 'start', 'stop'], seed, 'unkillableOperation', index);
      const machine = between(1, nodes, seed, 'unkillableNode', index);
      const where = share(seed, 'unkillableEverywhere', index) < 0.3 ? {} : { machine };
      const forMs = pick([3000, 12_000, 25_000], seed, 'unkillableFor', index);
      const crash: Fault = { kind: 'crash', node: machine, forMs: 100 };
      return [
        [0, { kind: 'agent', fault: { kind: 'unkillable', resource, operation, ...where }, forMs }],
        ...(operation === 'monitor' ? [] : [[50, { kind: 'serviceDies', resource }] as const]),
        ...(share(seed, 'unkillableCrash', index) < 0.3 ? [[forMs / 2, crash] as const] : []),
      ];
    },
  },
  longOperation: { share: 1, make: longOperation },
  reconfiguration: { share: 0.35, make: reconfiguration },
  votePassedOn: { share: 0.3, make: votePassedOn },
  interruptedMigration: { share: 0, make: interruptedMigration },
};

/** For which machines a way is bad; nothing: for all. */
function fromSome(seed: number, { nodes }: ClusterSettings, name: string, index: number): { from?: readonly number[] } {
  const from = Array.from({ length: nodes }, (_, each) => each + 1).filter(
    (node) => share(seed, name, index, node) < 0.5,
  );
  return from.length === 0 ? {} : { from };
}

export function rareFaultsFor(
  seed: number,
  settings: ClusterSettings,
  { faultsMs, always }: { readonly faultsMs: number; readonly always: readonly string[] },
): readonly PlanEntry[] {
  return Object.entries(kinds).flatMap(([kind, { share: enabled, make }]) => {
    if (share(seed, 'rare', kind) >= enabled && !always.includes(kind)) return [];
    const count = between(1, 3, seed, 'rareCount', kind);
    return Array.from({ length: count }, (_, index): readonly PlanEntry[] => {
      const at = between(500, faultsMs, seed, 'rareAt', kind, index);
      return make(seed, settings, index).map(([ms, fault]) => ({ at: at + ms, fault }));
    })
      .flat()
      .filter(({ at }) => at < faultsMs);
  });
}
