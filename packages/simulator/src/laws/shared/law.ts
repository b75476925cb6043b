/**
 * A *law* is an invariant that must hold in every run. Safety laws observe every event as it happens and keep their own
 * state. Liveness laws inspect the world some time after the faults have stopped.
 */
import type { ServiceRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import type { QueueUsage } from '@systole/kernel';
import type { ClientService } from '../../plan/client-services.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Service } from '../../world/services/services.ts';

export interface Violation {
  readonly law: string;
  readonly at: number;
  readonly text: string;
}

/** The ground truth that a law may inspect in addition to the event. */
export interface TrueWorld {
  readonly now: number;
  readonly settings: ClusterSettings;
  /** Whether a command of the careless operator is running. */
  readonly isOperatorBusy: boolean;
  isPowered(machine: number): boolean;
  isPaused(machine: number): boolean;
  nameOf(machine: number): string;
  machineOf(name: string): number | undefined;
  /** The machine numbers of the remote nodes. */
  readonly remoteMachines: readonly number[];
  /** Whether both machines are running and not paused, and the network path between them is open. */
  canReach(member: number, remote: number): boolean;
  /** Whether the stored CIB of any machine contains this text. */
  isOnDisk(text: string, whose?: 'voters'): boolean;
  /** The last view that the quorum device has recorded; 0 if there is none. */
  notedView(): number;
  /** The services that are actually running on a machine. */
  running(machine: number): readonly Service[];
  /** The machine that each client's requests for the floating address reach, if any. */
  clientDestinations(): readonly (readonly [client: string, machine: number | undefined])[];
  servesClients(service: ClientService): boolean;
  /** The services in the status of a machine's daemon; empty while that cannot respond. */
  serviceRows(machine: number): readonly ServiceRow[];
  /** Whether no other machine has all the data of the service with the volume, or may be promoted with it. */
  hasOnlyCopy(machine: number): boolean;
  isUnplugged(machine: number): boolean;
  /** Whether the resource's replica on that machine receives no changes. */
  isStale(machine: number, resource: string): boolean;
  /** Ids of the processes on a machine, including those that were killed and have not exited. */
  processes(machine: number): readonly string[];
  /**
   * Whether the machine is paused and its daemon's quorum device vote has expired meanwhile. The daemon reports that in
   * its next step.
   */
  hasSleptThroughItsVote(machine: number): boolean;
  /** The votes by node name that a machine's daemon counts against; undefined while the daemon is down. */
  votersOf(machine: number): ReadonlyMap<string, number> | undefined;
  /** The fill levels of the daemon's queues; empty while the daemon is down. */
  queueUsage(machine: number): readonly QueueUsage[];
}

export interface Law {
  /** The id used in `DESIGN.md`, such as `S1`. */
  readonly id: string;
  readonly statement: string;
  /** Observes an event. Returns a description if it violates the law. */
  see(event: WorldEvent, world: TrueWorld): string | undefined;
}

/** The default of `dc-deadtime`: how long a node that has not been seen since the cluster started may take to boot. */
export const DEADTIME_MS = 20_000;

export const wasSeen = ({ status }: Cib, node: string): boolean =>
  status.nodes.some(({ name, inCluster }) => name === node && inCluster !== undefined);

export const servicesOnMembers = (world: TrueWorld): readonly Service[] =>
  firstMachines(world.settings.nodes).flatMap((machine) => world.running(machine));
