/**
 * Compound faults that need several things to coincide, which independent random faults achieve too rarely. Each seed
 * has few or none, at their own times, in addition to its other faults. Each was added because a deliberately broken
 * variant of the code went undetected.
 */
import { diskMessages } from '@systole/stonith';
import { between, pick, share } from '../determinism/random-choices.ts';
import type { PlanEntry } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import { type ClusterSettings, hasArbiter, primitivesOf } from './settings.ts';
import { type Fault, operatorFault, type Timed } from './fault.ts';
import { degradedMachine, unsavedViews } from './degraded-machines.ts';
import { interruptedMigration } from './interrupted-migration.ts';
import { longOperation } from './long-operations.ts';
import { reconfiguration } from './reconfiguration.ts';
import { votePassedOn } from './vote-handover.ts';

/** Generates the faults, each with its delay after the first. */
type Rare = (seed: number, settings: ClusterSettings, index: number) => readonly Timed[];

/** For each kind, the fraction of seeds that have it, and its generator. */
const kinds: Readonly<Record<string, { readonly share: number; readonly make: Rare }>> = {
  /** All disks stall, so that none has what the nodes hold in memory, and then all machines lose power. */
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
  /** A machine is cloned and the clone is powered on, while the original may suffer another fault. */
  copied: {
    share: 0.15,
    make: (seed, { nodes }, index) => {
      if (nodes < 2) return [];
      const node = between(1, nodes, seed, 'copied', index);
      const forMs = between(1000, 20_000, seed, 'copiedFor', index);
      const at = between(0, 6000, seed, 'copiedWhen', index);
      const downMs = pick([300, 2000, 8000], seed, 'copiedAway', index);
      const kind = pick(['crash', 'power', 'pause', 'leave', 'copy'] as const, seed, 'copiedAnd', index);
      return [
        [0, { kind: 'copy', node, forMs }],
        [at, { kind, node, forMs: downMs }],
      ];
    },
  },
  /** A brief partition that heals before a slow or delayed fence device has acted. */
  hiccup: {
    share: 0.3,
    make: (seed, { nodes, fencing, fenceDevices = 2 }, index) => {
      if (nodes < 2 || !fencing) return [];
      const side = [between(1, nodes, seed, 'hiccup', index)];
      const forMs = between(400, 3000, seed, 'hiccupFor', index);
      const slow = Array.from({ length: fenceDevices }, (_, device): Timed => [
        0,
        { kind: 'fence', fault: { kind: 'slow', device: `fence${device + 1}` }, forMs: 10_000 },
      ]);
      return [...(share(seed, 'hiccupSlow', index) < 0.5 ? slow : []), [20, { kind: 'partition', side, forMs }]];
    },
  },
  /** A resource's stop exits with "not configured" on every node, and the resource is made to stop repeatedly. */
  misconfigured: {
    share: 0.12,
    make: (seed, { resources }, index) => {
      const outer = pick(resources, seed, 'misconfigured', index);
      const resource = pick(primitivesOf([outer]), seed, 'misconfiguredMember', index);
      const fault = { kind: 'misconfigured', resource, operation: 'stop' } as const;
      const type = pick(['stop', 'delete', 'dies'] as const, seed, 'misconfiguredHow', index);
      const cause: Fault =
        type === 'dies' ? { kind: 'serviceDies', resource } : operatorFault({ type, resource: outer.id });
      return [[0, { kind: 'agent', fault, forMs: 25_000 }], ...[100, 5000, 10_000].map((ms) => [ms, cause] as const)];
    },
  },
  /** The cluster key is rotated, and then the operator updates the arbiter's key. */
  arbiterKey: {
    share: 0.4,
    make: (_seed, settings) => (hasArbiter(settings) ? [[0, operatorFault({ type: 'rotateKey' })]] : []),
  },
  /** The path to the witness is faulty for all nodes or for some. */
  witness: {
    share: 0.8,
    make: (seed, settings, index) => {
      if (settings.witness === undefined) return [];
      const kind = pick(['fails', 'hangs', 'hangs', 'slow', 'unanswered'] as const, seed, 'witnessFault', index);
      const fault = { kind, ...fromSome(seed, settings, 'witnessFrom', index) };
      return [[0, { kind: 'witness', fault, forMs: pick([500, 3000, 8000, 20_000], seed, 'witnessFor', index) }]];
    },
  },
  /** The path to a fencing disk is faulty for all nodes or for some. */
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
  /** An operator writes to the slots of a fencing disk, whether or not their nodes are running. */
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
   * A member that cannot read the disks is fenced, and loses contact with the others before the message takes effect.
   * It must not keep feeding its watchdog on the strength of the quorum that is fencing it.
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
        ...Array.from({ length: fenceDisks }, (_, each): Timed => [
          0,
          { kind: 'fenceDisk', disk: each + 1, fault: { kind, from: [node] }, forMs: 20_000 },
        ]),
        [fenceAt, operatorFault({ type: 'fence', node, action: 'reboot' })],
        [lostAt, lost],
      ];
    },
  },
  /** A stored record is corrupted while the daemon is down. */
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
   * A power failure, possibly while one node is down, destroys the records of some nodes or, in a quarter of these
   * seeds, the CIB of all. The nodes boot in any order.
   */
  forgetting: {
    share: 0.15,
    make: (seed, { nodes }, index) => {
      const all = firstMachines(nodes);
      const away = between(1, nodes, seed, 'forgetfulAway', index);
      const whole = between(1, nodes, seed, 'forgetfulNot'); // the same node for every index, so that it keeps its records
      const isTotal = share(seed, 'forgetfulAll') < 0.25;
      const forgetful = all.filter(
        (node) => isTotal || (node !== whole && share(seed, 'forgetful', index, node) < 0.6),
      );
      const records = ['cib', 'cib', isTotal ? 'all' : 'membership', 'all'] as const;
      const cutAt = pick([0, 3000, 6000], seed, 'forgetfulCut', index);
      return [
        ...(cutAt > 0 ? [[0, { kind: 'power', node: away, forMs: cutAt + 1000 }] as const] : []),
        ...all.map((node): Timed => {
          const forMs = pick([500, 2000, 10_000, 25_000], seed, 'forgetfulFor', index, node);
          return [cutAt, { kind: 'power', node, forMs }];
        }),
        ...forgetful.map((node): Timed => {
          const record = pick(records, seed, 'forgetfulOf', index, node);
          const loss = pick(['gone', 'cut', 'backup', 'old'] as const, seed, 'forgetfulHow', index, node);
          return [cutAt + 100, { kind: 'diskLoss', node, record, loss }];
        }),
      ];
    },
  },
  /** A node misses changes, and then the power fails. The only node whose disk still has them boots last. */
  outdated: {
    share: 0.08,
    make: (seed, { nodes }, index) => {
      if (nodes < 2 || index > 0) return [];
      const whole = between(1, nodes, seed, 'forgetfulNot');
      const away = (whole % nodes) + 1;
      const cutAt = pick([2000, 4000, 8000], seed, 'outdatedFor');
      const others = firstMachines(nodes).filter((node) => node !== whole);
      return [
        [0, { kind: 'partition', side: [away], forMs: cutAt + 200 }],
        [cutAt, { kind: 'power', node: whole, forMs: 25_000 }],
        ...others.map((node): Timed => [cutAt, { kind: 'power', node, forMs: 500 }]),
        ...others
          .filter((node) => node !== away)
          .map((node): Timed => [cutAt + 100, { kind: 'diskLoss', node, record: 'cib', loss: 'cut' }]),
      ];
    },
  },
  /** A link is added, and then it or the first link is removed. Over Corosync, both commands are refused. */
  relink: {
    share: 0.12,
    make: (seed, { links }, index) => {
      const removed = pick([0, links], seed, 'unlink', index);
      return [
        [0, operatorFault({ type: 'addLink', link: links })],
        [between(1000, 9000, seed, 'unlinkAt', index), operatorFault({ type: 'removeLink', link: removed })],
      ];
    },
  },
  /**
   * A node in maintenance shuts down for an update while its services keep running, and an operator ends the
   * maintenance too early. The other nodes may not have seen it leave.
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
        [0, operatorFault({ type: 'maintenance', isOn: true, ...which })],
        ...(nodes > 1 && share(seed, 'maintainedSeen', index) < 0.4 ? [[Math.max(150, apartAt), apart] as const] : []),
        [leaveAt, { kind: 'leave', node, forMs: pick([3000, 8000], seed, 'maintainedAway', index) }],
        [offAt, operatorFault({ type: 'maintenance', isOn: false, ...which })],
      ];
    },
  },
  /** An operator clears history or removes the node while that node is shutting down. */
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
        [pick([0, 20, 60, 400], seed, 'forgottenAt', index), operatorFault(command)],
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
      const others = firstMachines(nodes).filter((node) => node !== leaving);
      return [
        ...others.map((node): Timed => [0, { kind: 'slowSubmissions', node, lagMs, forMs: 5000 }]),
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

/** The machines for which a path is faulty. No list means all machines. */
function fromSome(seed: number, { nodes }: ClusterSettings, name: string, index: number): { from?: readonly number[] } {
  const from = firstMachines(nodes).filter((node) => share(seed, name, index, node) < 0.5);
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
