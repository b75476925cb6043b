/** Applies each kind of fault to the world, and schedules its end. */
import type { EventQueue } from '../determinism/event-queue.ts';
import type { Replicas } from './services/replicas.ts';
import type { Agents } from './services/agents.ts';
import { diskName } from '../configuration/cluster-configuration.ts';
import { nextProtocol } from '../configuration/node-configuration.ts';
import { isGuestMachine, machineName } from './machines/machine-names.ts';
import type { Daemons } from './daemons/daemons.ts';
import type { RemoteExecutors } from './daemons/remote-executors.ts';
import type { FenceDevices } from './fencing/fence-devices.ts';
import type { FenceDisks } from './fencing/fence-disks.ts';
import type { Guests } from './machines/guests.ts';
import type { MachineControl } from './machines/machine-control.ts';
import { arbiterAddress, calm, type Network } from './network/network.ts';
import type { ServicePorts } from './network/service-ports.ts';
import type { ServiceNetwork } from './network/service-network.ts';
import type { Operator } from '../operators/operator.ts';
import type { Fault } from '../plan/fault.ts';
import type { QuorumDevice } from './quorum-device/quorum-device.ts';
import type { Services } from './services/services.ts';
import type { Databases } from './databases/databases.ts';
import type { Volumes } from './volumes/volumes.ts';

/** Longer than any run. */
const HUNG_FLUSH_MS = 10_000_000;

export interface FaultyParts {
  readonly events: EventQueue;
  readonly machines: MachineControl;
  readonly daemons: Daemons;
  readonly remotes: RemoteExecutors;
  readonly guests: Guests;
  readonly network: Network;
  readonly hasMulticast: boolean;
  readonly serviceNetwork: ServiceNetwork | undefined;
  readonly ports: ServicePorts;
  readonly services: Services;
  readonly agents: Agents;
  readonly replicas: Replicas;
  readonly databases: Databases | undefined;
  readonly volumes: Volumes | undefined;
  readonly fence: FenceDevices;
  readonly operator: Operator;
  readonly device: QuorumDevice | undefined;
  readonly fenceDisks: FenceDisks | undefined;
  /** True once the fault phase is over. All faults have been undone by then, so scheduled steps are skipped. */
  readonly isQuiet: () => boolean;
}

export function inject(fault: Exclude<Fault, { kind: 'aimed' }>, parts: FaultyParts): void {
  const { events, machines, daemons, remotes, guests, network, services, agents, fence, operator, device, fenceDisks } =
    parts;
  const all = machines.all.map(({ id }) => id);
  const allBut = (side: readonly number[]): readonly number[] => all.filter((node) => !side.includes(node));
  /** Schedules a step of the fault, such as its end. */
  const later = (forMs: number, run: () => void): void =>
    events.after(forMs, () => (parts.isQuiet() ? undefined : run()));
  const separate = (one: readonly number[], other: readonly number[], forMs: number): void => {
    network.cut(one, other, forMs);
    network.cut(other, one, forMs);
  };
  /** Pauses a machine together with its guests. */
  const pause = (machine: number, forMs: number): void => {
    for (const id of [machine, ...guests.on(machine)]) if (machines.isOn(id)) machines.get(id).pause(forMs);
  };
  switch (fault.kind) {
    case 'crash': {
      const machine = machines.get(fault.node);
      daemons.end(machine, 'killed');
      later(fault.forMs, () => daemons.begin(machine));
      break;
    }
    case 'power':
      machines.losePower(fault.node, fault.forMs);
      break;
    case 'powerAll': {
      const { stallMs = 0 } = fault;
      if (stallMs === 0) {
        for (const node of all) machines.losePower(node, fault.forMs);
        break;
      }
      for (const { disk } of machines.all) disk.flushMs = 10 * stallMs;
      later(stallMs, () => {
        for (const node of all) machines.losePower(node, fault.forMs);
        for (const { disk } of machines.all) disk.flushMs = 1;
      });
      break;
    }
    case 'pause':
      pause(fault.node, fault.forMs);
      break;
    case 'suspend':
      if (machines.isOn(fault.node)) machines.get(fault.node).suspend(fault.forMs, fault.stopsClock);
      for (const guest of guests.on(fault.node)) pause(guest, fault.forMs);
      break;
    case 'stun': {
      const node = daemons.dc;
      if (node === undefined) break;
      operator.touch(services.running(node).map(({ instance }) => instance));
      later(fault.leadMs, () => {
        if (!machines.isOn(node)) return;
        separate([node], allBut([node]), fault.forMs + fault.cutMs);
        pause(node, fault.forMs);
      });
      break;
    }
    case 'leave':
      daemons.leave(machines.get(fault.node), fault.forMs);
      break;
    case 'copy':
      machines.switchOnCopy(fault.node, fault.forMs);
      break;
    case 'partition':
      separate(fault.side, allBut(fault.side), fault.forMs);
      break;
    case 'interfaceDown': {
      const { node, forMs, resolveMs } = fault;
      separate([node], [...allBut([node]), arbiterAddress], forMs);
      if (parts.hasMulticast) network.loseUnicast(node, forMs + resolveMs);
      break;
    }
    case 'cut':
      network.cut(fault.from, fault.to, fault.forMs);
      break;
    case 'obstacle': {
      const { node, obstacle, forMs } = fault;
      const others = [...allBut([node]), arbiterAddress];
      if (obstacle !== 'dropsOutgoing') network.cut(others, [node], forMs);
      if (obstacle !== 'dropsIncoming') network.cut([node], others, forMs);
      parts.serviceNetwork?.obstruct(node, obstacle, forMs);
      break;
    }
    case 'port':
      parts.ports.break(fault.node, fault.fault, fault.forMs);
      break;
    case 'linkDown':
      network.cut(all, all, fault.forMs, fault.link);
      break;
    case 'clog':
      network.clog(fault.side, allBut(fault.side), fault.forMs);
      break;
    case 'swizzle':
      for (const [index, node] of fault.nodes.entries())
        later(index * fault.gapMs, () => network.clog([node], allBut([node]), fault.forMs));
      break;
    case 'weather':
      network.weather(fault.weather);
      later(fault.forMs, () => network.weather(calm));
      break;
    case 'multicastLost':
      network.loseMulticast(fault.node, fault.forMs);
      break;
    case 'mtu':
      network.limit(fault.bytes);
      later(fault.forMs, () => network.limit(Infinity));
      break;
    case 'attribute':
      operator.writeAttribute(fault);
      break;
    case 'replay':
      network.replay();
      break;
    case 'clockStep':
      machines.get(fault.node).stepWallClock(fault.byMs);
      break;
    case 'clockSkew':
      machines.get(fault.node).nextPpm = fault.ppm;
      break;
    case 'starved': {
      const machine = machines.get(fault.node);
      machine.lagMs = fault.lagMs;
      later(fault.forMs, () => (machine.lagMs = 0));
      break;
    }
    case 'slowSubmissions': {
      const machine = machines.get(fault.node);
      machine.submitDelayMs = fault.lagMs;
      later(fault.forMs, () => (machine.submitDelayMs = 0));
      break;
    }
    case 'upgrade': {
      const machine = machines.get(fault.node);
      machine.protocol = nextProtocol;
      daemons.leave(machine, fault.forMs);
      break;
    }
    case 'arbiterDown':
      device?.arbiter?.stop();
      later(fault.forMs, () => device?.arbiter?.start());
      break;
    case 'arbiterCut':
      separate(fault.side, [arbiterAddress], fault.forMs);
      break;
    case 'witness':
      device?.paths?.add(fault.fault);
      later(fault.forMs, () => device?.paths?.remove(fault.fault));
      break;
    case 'fenceDisk': {
      const paths = fenceDisks?.disk(diskName(fault.disk)).paths;
      paths?.add(fault.fault);
      later(fault.forMs, () => paths?.remove(fault.fault));
      break;
    }
    case 'slotMessage':
      fenceDisks?.disk(diskName(fault.disk)).post(machineName(fault.node), fault.message);
      break;
    case 'slotsAnew':
      fenceDisks?.disk(diskName(fault.disk)).make();
      break;
    case 'rot':
      machines.get(fault.node).disk.rot(fault.record, fault.isTotal === true);
      break;
    case 'diskLoss': {
      const { disk } = machines.get(fault.node);
      if (fault.record !== 'membership') disk.lose('cib', fault.loss);
      if (fault.record !== 'cib') disk.lose('membership', fault.loss);
      break;
    }
    case 'diskFull': {
      const { disk } = machines.get(fault.node);
      disk.isFull = true;
      later(fault.forMs, () => (disk.isFull = false));
      break;
    }
    case 'diskReadOnly': {
      const { disk } = machines.get(fault.node);
      disk.isReadOnly = true;
      later(fault.forMs, () => (disk.isReadOnly = false));
      break;
    }
    case 'dnsDown': {
      const server = device?.nameServer;
      if (server === undefined) break;
      server.isDown = true;
      later(fault.forMs, () => (server.isDown = false));
      break;
    }
    case 'diskHung':
    case 'diskSlow': {
      const { disk } = machines.get(fault.node);
      disk.flushMs = fault.kind === 'diskSlow' ? fault.flushMs : HUNG_FLUSH_MS;
      later(fault.forMs, () => (disk.flushMs = 1));
      break;
    }
    case 'agent':
      agents.add(fault.fault);
      later(fault.forMs, () => agents.remove(fault.fault));
      break;
    case 'replication':
      parts.replicas.add(fault);
      later(fault.forMs, () => parts.replicas.remove(fault));
      break;
    case 'database':
      parts.databases?.inject(fault);
      break;
    case 'volumeLink':
      parts.volumes?.cutLink(fault.forMs);
      break;
    case 'volumeDisk':
      parts.volumes?.failDisk(fault.node, fault.forMs);
      break;
    case 'volumeDiskHang':
      parts.volumes?.hangDisk(fault.node, fault.forMs);
      break;
    case 'volumeDiskMissing':
      parts.volumes?.bootWithoutDisk(fault.node, fault.forMs);
      break;
    case 'volumeRollback':
      parts.volumes?.rollBack(fault);
      break;
    case 'serviceDies': {
      for (const { machine, service } of services.where(fault.resource))
        services.set(machine, service, 'stopped', 'died');
      break;
    }
    case 'movedByHand':
      for (const { machine, service } of services.where(fault.resource)) {
        services.set(machine, service, 'stopped', 'stopped by hand');
        services.set(fault.node, service, 'started', 'started by hand');
      }
      break;
    case 'fence':
      fence.add(fault.fault);
      later(fault.forMs, () => fence.remove(fault.fault));
      break;
    case 'remoteCut':
      separate([fault.remote], fault.members, fault.forMs);
      break;
    case 'remoteCrash': {
      const machine = machines.get(fault.remote);
      remotes.end(machine, 'killed');
      later(fault.forMs, () => remotes.begin(machine));
      break;
    }
    case 'remotePause':
      if (machines.isOn(fault.remote)) machines.get(fault.remote).pause(fault.forMs);
      break;
    case 'remotePower':
      if (isGuestMachine(fault.remote)) guests.die(fault.remote, services);
      else machines.losePower(fault.remote, fault.forMs);
      break;
    case 'operator':
      operator.command(fault.command);
      break;
  }
}
