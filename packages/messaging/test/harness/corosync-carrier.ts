/** Replaces the harness's network with a simulated Corosync process group. */
import type { Instant } from '@systole/kernel';
import { ProcessGroups, type RingTiming } from '../../../simulator/src/world/network/process-groups.ts';
import type { Timing } from '../../src/context/configuration.ts';
import { type CarrierInput, GroupCarrier } from '../../src/corosync/group-carrier.ts';
import type { GroupMember } from '../../src/corosync/process-group.ts';
import { aLink, type Carrier, type Cluster, type ClusterOptions, type Machine } from './cluster.ts';

/** The fastest ring timing that Corosync allows, and the matching engine timing. */
const ring: RingTiming = { tokenMs: 1000, consensusMs: 1200 };
const timing: Timing = { heartbeatMs: 200, suspectMs: 2800, suspectMaxMs: 5600 };

interface Running {
  readonly member: GroupMember;
  readonly carrier: GroupCarrier;
}

function carryBy(timingOfRing: RingTiming, cluster: Cluster): Carrier {
  const running = new Map<Machine, Running>();
  /** Machines that are powered off. */
  const off = new Set<number>();
  const groups = new ProcessGroups(
    Array.from({ length: cluster.options.nodes }, (_, index) => index + 1),
    {
      now: () => cluster.now,
      after: (ms, run) => cluster.at(cluster.now + ms, run),
      isOpen: (from, to) => !cluster.cuts.has(`${from}>${to}`) && !cluster.cuts.has(`${from}>${to}/0`),
      isAwake: (machine) => !off.has(machine) && cluster.machine(machine).pausedUntil <= cluster.now,
      chance: (below) => cluster.random.integer(below),
    },
    timingOfRing,
  );
  const step = (machine: Machine, { member, carrier }: Running, input: CarrierInput): void => {
    for (const effect of carrier.step(input, cluster.now as Instant)) {
      if (effect.type === 'multicast') groups.multicast(member, effect.bytes);
      else if (effect.type === 'give') cluster.input(machine, effect.input);
    }
  };
  return {
    started: (machine) => {
      off.delete(machine.id);
      const self = { member: { machine: machine.id, process: machine.generation }, carrier: new GroupCarrier() };
      running.set(machine, self);
      const { generation } = machine;
      cluster.at(cluster.now, () =>
        groups.join(self.member, (event) => {
          if (machine.generation === generation) cluster.whenAwake(machine, () => step(machine, self, event));
        }),
      );
    },
    ended: (machine) => {
      const self = running.get(machine);
      running.delete(machine);
      if (self === undefined) return;
      // Either only the daemon or the whole machine goes down.
      if (cluster.random.integer(2) === 0) groups.ended(self.member);
      else {
        off.add(machine.id);
        groups.lostMemory(machine.id);
      }
    },
    transmit: (machine, datagram) => {
      const self = running.get(machine);
      if (self !== undefined) step(machine, self, { type: 'send', datagrams: [datagram] });
    },
  };
}

export const overCorosync = (options: ClusterOptions, more: Partial<RingTiming> = {}): ClusterOptions => ({
  ...options,
  links: [aLink(0)],
  configuration: { timing, ...options.configuration },
  carrier: (cluster) => carryBy({ ...ring, ...more }, cluster),
});
