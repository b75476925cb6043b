/**
 * The world of a run: machines, network, disks, services and fence devices, with the production node code on each
 * machine. It executes a fault plan and reports every event to the laws and the transcript.
 *
 * A run has four phases: all machines boot; the operator loads the configuration once a node has quorum; the faults are
 * injected; the quiet phase follows.
 */
import type { ServiceRow } from '@systole/api';
import { allPrimitives, type Cib, nodeFacts } from '@systole/cib';
import { nodeState, type ScheduleOutcome, transientAttributes } from '@systole/crm';
import { type Epoch, nodeIdOf, type QueueUsage } from '@systole/kernel';
import { cryptoSeal, type KeyRing } from '@systole/messaging';
import type { ClusterNode } from '@systole/node';
import { fenceDisksFor } from '../configuration/cluster-configuration.ts';
import { deviceFor, initialFile, nodeConfigurationFor } from '../configuration/node-configuration.ts';
import type { tend } from '@systole/services/jobs/tend';
import { EventQueue } from '../determinism/event-queue.ts';
import { Operator } from '../operators/operator.ts';
import { type ClientService, clientServices } from '../plan/client-services.ts';
import type { Fault } from '../plan/fault.ts';
import type { FaultPlan } from '../plan/fault-plan.ts';
import { firstMachines, remoteMachines } from '../plan/machine-numbers.ts';
import {
  foundersOf,
  hasFileSystemResource,
  hasWatchdogs,
  isFileSystem,
  outsideMachines,
  serverOf,
} from '../plan/settings.ts';
import { volumeIds } from '../plan/volumes.ts';
import type { WorldEvent } from '../reporting/world-event.ts';
import { AimedFaults } from './aimed-faults.ts';
import type { MakeNode, SimNode } from './daemons/daemon-run.ts';
import { Daemons } from './daemons/daemons.ts';
import { LeaseGuards } from './daemons/lease-guards.ts';
import { type MakeRemote, RemoteExecutors } from './daemons/remote-executors.ts';
import { serviceRowsOf } from './daemons/service-rows.ts';
import { FenceDevices } from './fencing/fence-devices.ts';
import { FenceDisks } from './fencing/fence-disks.ts';
import { HealthChecks } from './health-checks.ts';
import { type FaultyParts, inject } from './inject-fault.ts';
import { LockKernels } from './locks/lock-kernels.ts';
import { Guests } from './machines/guests.ts';
import type { Machine } from './machines/machine.ts';
import { MachineControl } from './machines/machine-control.ts';
import { firstCopy, isCopy, isRemoteMachine, machineName } from './machines/machine-names.ts';
import { CorosyncNetwork } from './network/corosync.ts';
import { fastSeal } from './network/fast-seal.ts';
import { arbiterAddress, Network } from './network/network.ts';
import { ClientConnections } from './network/client-connections.ts';
import { ServiceNetwork } from './network/service-network.ts';
import { ServicePorts } from './network/service-ports.ts';
import { Streams } from './network/streams.ts';
import { programsWith } from './programs.ts';
import { quorumDevice } from './quorum-device/quorum-device.ts';
import { Agents } from './services/agents.ts';
import { Hints } from './services/hints.ts';
import { Hypervisors } from './services/hypervisors.ts';
import { Replicas } from './services/replicas.ts';
import { firstNameOf, type Service, Services } from './services/services.ts';
import { Databases } from './databases/databases.ts';
import { Jobs } from './jobs/jobs.ts';
import type { VolumeRules } from './volumes/volume-rules.ts';
import { Volumes } from './volumes/volumes.ts';

export interface WorldParts {
  readonly plan: FaultPlan;
  readonly makeNode: MakeNode;
  readonly makeRemote: MakeRemote;
  readonly volumeRules: VolumeRules;
  readonly tendJob: typeof tend;
  /** The policy engine. */
  readonly schedule: (cib: Cib, at: Epoch) => ScheduleOutcome;
  readonly see: (event: WorldEvent) => void;
}

const primaryOf = (ring: KeyRing | undefined): number => ring?.keys.find(({ primary }) => primary)?.id ?? 0;

/** When the operator first checks whether the cluster has formed. */
const SETUP_FROM_MS = 1000;

export class World {
  readonly events = new EventQueue();
  readonly services: Services;
  readonly jobs: Jobs | undefined;
  readonly #plan: FaultPlan;
  readonly #see: (event: WorldEvent) => void;
  readonly #parts: FaultyParts;
  readonly #locks: LockKernels | undefined;
  readonly #aimed: AimedFaults;
  #isQuiet = false;
  /** When setup finished. Times in the fault plan are relative to this. */
  startedAt: number | undefined;

  constructor({ plan, makeNode, makeRemote, volumeRules, tendJob, schedule, see: report }: WorldParts) {
    this.#plan = plan;
    const { events } = this;
    const { seed, settings } = plan;
    this.#aimed = new AimedFaults({
      seed,
      events,
      partition: () => {
        const quorate = daemons.all.filter(([id, { quorum }]) => quorum === 'held' && !isCopy(id));
        return { dc: daemons.dc, members: quorate.map(([id]) => id) };
      },
      runs: (machine, resource) => services.running(machine).some(({ instance }) => instance === resource),
      inject: (fault) => this.#injectPlanned(fault),
    });
    const see = (event: WorldEvent): void => {
      report(event);
      this.#aimed.see(event);
      if (event.type === 'operation' && event.operation === 'migrate_to' && event.instance === address)
        serviceNetwork?.handingOver(event.machine);
    };
    this.#see = see;
    const ids = firstMachines(settings.nodes);
    const remoteIds = remoteMachines(settings.remotes);
    const network = new Network(seed, events, ids, (to, datagram) => {
      if (to === arbiterAddress) device?.arbiter?.arrived(datagram.from, datagram.bytes);
      else daemons.arrived(machines.get(to), datagram);
    });
    const guests = new Guests(settings, () => machines);
    const address = settings.resources.find(({ follows }) => follows !== undefined)?.id;
    const serviceNetwork: ServiceNetwork | undefined =
      address === undefined
        ? undefined
        : new ServiceNetwork({
            seed,
            events,
            resource: address,
            hasGateway: settings.gateway === true,
            machines: ids,
            hasAddress: (id) =>
              services.running(id).some(({ instance, state }) => instance === address && state !== 'starting') &&
              !machines.get(id).isPaused,
            isServed: () => clientServices(settings).some((one) => one.isHotStandby && ports.servesClients(one)),
            give: (id, input) => daemons.of(id)?.daemon.give(input),
            reportLink: (id, hasLink) => {
              const [cib, node, name] = [this.cibOf(id), machineName(id), nodeFacts.linkProblem.name + address];
              if (cib === undefined || transientAttributes(nodeState(cib, node)).has(name) !== hasLink) return false;
              const values = {
                [name]: hasLink
                  ? null
                  : (nodeFacts.linkProblem.schema.encode({ kind: 'no-carrier', interface: 'eth0' }) ?? null),
              };
              daemons.ask(id, { type: 'setAttributes', node, values }, () => undefined);
              return true;
            },
          });
    const services: Services = new Services((event) => {
      if (event.instance === address && event.after === 'started') serviceNetwork?.started(event.machine);
      if (event.after === 'starting') ports.starting(event.machine, event.instance);
      see({ type: 'service', ...event });
      guests.follow(event);
      jobs?.follow(event);
      if (event.after === 'stopped') daemons.serviceEnded(machines.get(event.machine), event.instance);
    });
    const ports: ServicePorts = new ServicePorts({
      seed,
      events,
      settings,
      machines: () => [...machines.all, ...this.remotes].map(({ id }) => id),
      network: serviceNetwork,
      running: (id) => services.running(id),
      isAwake: (id) => this.isPowered(id) && !machines.get(id).isPaused,
      machineOf: (name) => this.machineOf(name),
    });
    const hypervisors = new Hypervisors({
      seed,
      events,
      services,
      machineOf: (name) => this.machineOf(name),
      isAwake: (machine) => this.isPowered(machine) && !machines.get(machine).isPaused,
      bootsOf: (machine) => machines.get(machine).boots,
    });
    const agents = new Agents(seed, services, hypervisors);
    const replicas = new Replicas(this.settings.hasFixedScores === true);
    const checks = new HealthChecks(services, agents, () => this.now);
    const fence = new FenceDevices(seed, {
      names: [...ids, ...remoteIds].map(machineName),
      supplies: settings.fenceLevels === 'twoSupplies' ? 2 : 1,
      isOn: (name) => this.isPowered(this.machineOf(name) ?? 0),
      off: (name, by) => machines.powerOff(this.machineOf(name) ?? 0, 'fenced', by),
      on: (name) => machines.powerOn(this.machineOf(name) ?? 0),
    });
    const diskNames = fenceDisksFor(settings);
    const fenceDisks = diskNames.length === 0 ? undefined : new FenceDisks(seed, events, diskNames);
    const options = deviceFor(settings);
    const seal = settings.isSealed ? cryptoSeal : fastSeal;
    const device = options && quorumDevice(options, { seed, events, network, seal, machines: ids.map(machineName) });
    const locks =
      settings.locks === true
        ? new LockKernels({
            seed,
            isResource: hasFileSystemResource(settings),
            events,
            see,
            give: ({ id }, input) => daemons.of(id)?.daemon.give(input),
          })
        : undefined;
    const corosync =
      settings.corosync === true
        ? new CorosyncNetwork(seed, ids, {
            now: () => events.now,
            after: (ms, run) => events.after(ms, run),
            isOpen: (from, to) =>
              network.isOpen(from, to, 1) &&
              [from, to].every((id) => operator.roster.corosyncNodes.has(id % firstCopy)),
            isAwake: (id) => this.isPowered(id) && !machines.get(id).isPaused,
          })
        : undefined;
    const daemons = new Daemons({
      replicas,
      seed,
      seal,
      device,
      events,
      network,
      serviceNetwork,
      connections:
        address !== undefined && settings.idleClients === true
          ? new ClientConnections({
              events,
              resource: address,
              note: (machine, connection, what) => see({ type: 'connection', machine, connection, what }),
            })
          : undefined,
      ports,
      corosync,
      makeNode,
      schedule,
      hints: new Hints(seed, settings.hints),
      leases: new LeaseGuards({ events, services, hasQuorum: (id): boolean => daemons.of(id)?.quorum === 'held' }),
      remotes: () => remotes,
      see,
      configurationOf: (machine, file) => nodeConfigurationFor(settings, machine, file),
      fenceDisks,
      locks,
      powerDown: (id, how, why) => (how === 'off' ? machines.powerOff(id, why) : machines.reset(id, why)),
    });
    const remotes = new RemoteExecutors({
      replicas,
      events,
      streams: new Streams(seed, events, (from, to) => network.isOpen(from, to, settings.links)),
      makeRemote,
      see,
      member: (machine) => {
        const running = daemons.of(machine);
        return running && { number: running.number, give: (input) => running.daemon.give(input) };
      },
      guestsOn: (host) => guests.on(host),
      reset: (id, why) => machines.reset(id, why),
    });
    const volumes: Volumes | undefined =
      settings.volume &&
      new Volumes({
        seed,
        start: settings.volume,
        server: serverOf(settings.resources, volumeIds.name),
        rules: volumeRules,
        isTwoNodeMode: settings.quorum === 'twoNode',
        events,
        services,
        daemons,
        machines: () => machines,
        isOpen: (from, to) => settings.replicationNetwork === true || network.isOpen(from, to, settings.links),
        see,
      });
    const databases: Databases | undefined =
      settings.database &&
      new Databases({
        seed,
        settings,
        events,
        services,
        daemons,
        machines: () => machines,
        isOpen: (from, to) => network.isOpen(from, to, settings.links),
        see,
      });
    const jobs: Jobs | undefined =
      settings.job && new Jobs({ seed, events, services, daemons, machines: () => machines.all, tend: tendJob, see });
    this.jobs = jobs;
    const machines = new MachineControl({
      seed,
      ids: [...ids, ...outsideMachines(settings)],
      spares: ids.slice(foundersOf(settings)),
      events,
      programs: programsWith({ seed, agents, checks, fence, fenceDisks, locks, volumes, databases }),
      services,
      see,
      network,
      hasWatchdogs: hasWatchdogs(settings),
      copiesMax: settings.fencing ? Infinity : Math.max(1, Math.floor(foundersOf(settings) / 2)),
      booted: (machine) => (isRemoteMachine(machine.id) ? remotes : daemons).begin(machine),
      goesDown: (machine, why) => {
        remotes.end(machine, 'power');
        daemons.end(machine, why);
        volumes?.poweredOff(machine.id);
        databases?.poweredOff(machine.id);
        jobs?.poweredOff(machine.id);
        // Remote and guest nodes run neither Corosync nor the lock manager.
        if (!isRemoteMachine(machine.id)) daemons.poweredOff(machine);
      },
      isWatchdogQuiet: (id) => daemons.keepsWatchdogQuiet(id),
    });
    for (const id of ids.slice(0, foundersOf(settings)))
      machines.get(id).disk.reinstall({ settings: initialFile(settings, id) });
    const operator = new Operator({
      plan,
      events,
      daemons,
      machines,
      arbiter: device?.arbiter,
      volumes,
      ports,
      services,
      see,
    });
    this.services = services;
    this.#locks = locks;
    this.#parts = {
      events,
      machines,
      daemons,
      remotes,
      guests,
      network,
      hasMulticast: settings.multicast,
      serviceNetwork,
      ports,
      services,
      agents,
      replicas,
      volumes,
      databases,
      fence,
      operator,
      device,
      fenceDisks,
      isQuiet: () => this.#isQuiet,
    };
    events.after(SETUP_FROM_MS, () => operator.setUp(() => this.#begin()));
  }

  // --- queries for laws ---

  get now(): number {
    return this.events.now;
  }

  get settings(): FaultPlan['settings'] {
    return this.#plan.settings;
  }

  /** The machines that belong to the cluster, without spare and retired ones. */
  get machines(): readonly Machine[] {
    const { machines, operator } = this.#parts;
    return machines.all.filter(({ id }) => operator.roster.members.has(id));
  }

  get databases(): Databases | undefined {
    return this.#parts.databases;
  }

  get volumes(): Volumes | undefined {
    return this.#parts.volumes;
  }

  get isOperatorBusy(): boolean {
    return this.#parts.operator.careless?.isBusy === true;
  }

  /** What the operator has yet to finish, if anything. */
  get unfinishedWork(): string | undefined {
    const { members, careless, reboots, driven } = this.#parts.operator;
    return (
      careless?.unfinished ??
      reboots.unfinished ??
      driven.unfinished ??
      (members.unfinished && JSON.stringify(members.unfinished))
    );
  }

  isMember(machine: number): boolean {
    return this.#parts.operator.roster.members.has(machine);
  }

  /** The operator's member commands, and the settings that they have resulted in. */
  get memberChanges(): Operator['members'] {
    return this.#parts.operator.members;
  }

  /** The names of the voters that a machine's daemon counts against; undefined while the daemon is down. */
  votersOf(machine: number): ReadonlyMap<string, number> | undefined {
    return this.#parts.operator.roster.terminal(machine)?.voters;
  }

  get remoteMachines(): readonly number[] {
    return outsideMachines(this.settings);
  }

  canReach(member: number, remote: number): boolean {
    const { machines, network } = this.#parts;
    const isUp = [member, remote].every((id) => this.isRunning(id) && !machines.get(id).isPaused);
    const { links } = this.settings;
    return isUp && network.isOpen(member, remote, links) && network.isOpen(remote, member, links);
  }

  get remotes(): readonly Machine[] {
    return this.#parts.machines.remotes;
  }

  isPowered(machine: number): boolean {
    return this.#parts.machines.isOn(machine);
  }

  clientDestinations(): ReturnType<ServiceNetwork['destinations']> {
    return this.#parts.serviceNetwork?.destinations() ?? [];
  }

  /** A group no longer needs a member that the operator has deleted. */
  servesClients(service: ClientService): boolean {
    const { ports, machines } = this.#parts;
    if (ports.servesClients(service)) return true;
    return machines.all.some(({ id: machine }) => {
      const group = this.cibOf(machine)?.configuration.resources.find(({ id }) => id === service.name);
      const members = group?.kind === 'group' ? allPrimitives([group]).map(({ id }) => firstNameOf(id)) : [];
      const servers = service.servers.filter((id) => members.includes(id));
      return servers.length > 0 && ports.servesClients({ ...service, servers });
    });
  }

  serviceRows(machine: number): readonly ServiceRow[] {
    const [node, host] = [this.nodeOn(machine), this.#parts.machines.get(machine)];
    return node === undefined || host.isPaused ? [] : serviceRowsOf(node, host);
  }

  hasOnlyCopy(machine: number): boolean {
    return this.volumes?.hasOnlyCopy(machine) === true;
  }

  isUnplugged(machine: number): boolean {
    return this.#parts.serviceNetwork?.has(machine, 'unplugged') === true;
  }

  isStale(machine: number, resource: string): boolean {
    return this.#parts.replicas.faultOf(machine, resource) !== undefined;
  }

  isPaused(machine: number): boolean {
    return this.#parts.machines.get(machine).isPaused;
  }

  nameOf(machine: number): string {
    return !isCopy(machine) ? machineName(machine) : `copy of ${machineName(machine - firstCopy)}`;
  }

  machineOf(name: string): number | undefined {
    return [...this.#parts.machines.all, ...this.remotes].find((machine) => machine.name === name)?.id;
  }

  isOnDisk(text: string, whose?: 'voters'): boolean {
    const isVoter = ({ name, disk }: Machine): boolean => disk.state.recentVoters.flat().includes(nodeIdOf(name));
    return this.machines.some(
      (machine) => machine.disk.state.hasInCib(text) && (whose === undefined || isVoter(machine)),
    );
  }

  notedView(): number {
    return this.#parts.device?.notedView() ?? 0;
  }

  running(machine: number): readonly Service[] {
    return this.services.running(machine);
  }

  /** The CIB that a machine's daemon last reported; undefined while the daemon is down. */
  cibOf(machine: number): Cib | undefined {
    return this.#parts.daemons.of(machine)?.cib;
  }

  /** The production node that a machine's daemon runs; undefined while it is down. */
  nodeOn(machine: number): ClusterNode | undefined {
    return this.#parts.daemons.of(machine)?.daemon.node;
  }

  /** The link and timing settings that a machine's daemon uses; undefined while it is down. */
  networkOf(machine: number): SimNode['network'] {
    return this.#parts.daemons.of(machine)?.daemon.network;
  }

  hasSleptThroughItsVote(id: number): boolean {
    const { machines, daemons } = this.#parts;
    return machines.get(id).isPaused && daemons.of(id)?.daemon.deviceLeaseMs === 0;
  }

  processes(machine: number): readonly string[] {
    return this.#parts.machines.get(machine).processes;
  }

  queueUsage(machine: number): readonly QueueUsage[] {
    return this.#parts.daemons.of(machine)?.daemon.queueUsage ?? [];
  }

  /**
   * Describes why the machines do not all share the file system's locks; undefined if they do, or if locks are not
   * simulated.
   */
  get unsharedLocks(): string | undefined {
    // The operator unmounts before a shutdown, which a failed stop can then block if there is no fencing. A mount that was
    // already scheduled may follow.
    const isMounted = (machine: Machine): boolean =>
      hasFileSystemResource(this.settings)
        ? this.running(machine.id).some(({ instance }) => isFileSystem(instance))
        : this.#parts.daemons.of(machine.id)?.isLeaving !== true || this.#locks?.isMounted(machine) === true;
    return this.#locks?.missing(this.machines.filter(isMounted));
  }

  isRunning(machine: number): boolean {
    return this.#parts.daemons.of(machine) !== undefined || this.#parts.remotes.isRunning(machine);
  }

  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  // --- phases ---

  /** Setup has finished: starts the fault plan. */
  #begin(): void {
    this.startedAt = this.now;
    const { entries, faultsMs } = this.#plan;
    for (const { at, fault } of entries) this.events.after(at, () => this.#injectPlanned(fault));
    this.events.after(faultsMs, () => this.endFaults());
  }

  /** Shuts down all nodes gracefully and permanently. */
  shutDown(): void {
    for (const machine of this.machines) this.#parts.daemons.leave(machine, Infinity);
  }

  #injectPlanned(fault: Fault): void {
    if (!this.#isQuiet) this.inject(fault);
  }

  /** After the fault phase, a fault lasts until `endFaults` is called again. */
  inject(fault: Fault): void {
    if (fault.kind === 'aimed') return this.#aimed.add(fault);
    this.#see({ type: 'fault', fault });
    inject(fault, this.#parts);
  }

  /** Ends all faults: heals the network, restores power, disks and agents, and starts the daemons. */
  endFaults(): void {
    this.#isQuiet = true;
    const { network, agents, fence, fenceDisks, machines, daemons, remotes, operator, device } = this.#parts;
    operator.quiesce();
    this.#locks?.quiesce();
    device?.arbiter?.start();
    device?.paths?.heal();
    if (device?.nameServer !== undefined) device.nameServer.isDown = false;
    network.heal();
    this.#parts.serviceNetwork?.heal();
    this.#parts.ports.heal();
    agents.heal();
    this.#parts.replicas.heal();
    this.volumes?.heal();
    this.databases?.heal();
    this.jobs?.heal();
    fence.heal();
    fenceDisks?.heal();
    machines.heal();
    daemons.cancelDowntimes();
    for (const machine of machines.all) daemons.begin(machine);
    for (const machine of machines.remotes) remotes.begin(machine); // starts only those that have power
    this.#bringKeys();
    this.#see({ type: 'quiet' });
  }

  /**
   * The cluster key may have been rotated while a copy of a machine was a member in its place. The original then
   * reports that it missed the rotation, and an operator follows its advice: copy the key file and restart the daemon.
   */
  #bringKeys(): void {
    const { machines, daemons } = this.#parts;
    const newest = machines.all
      .map(({ disk }) => disk.read('keys') as KeyRing | undefined)
      .reduce((best, ring) => (primaryOf(ring) > primaryOf(best) ? ring : best), undefined);
    for (const machine of machines.copied) {
      if (primaryOf(machine.disk.read('keys') as KeyRing | undefined) >= primaryOf(newest)) continue;
      daemons.end(machine, 'restarted with the current cluster key');
      machine.disk.replace('keys', structuredClone(newest), () => daemons.begin(machine));
    }
  }
}
