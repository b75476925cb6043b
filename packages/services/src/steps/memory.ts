/** What the steps of a service procedure record for later steps, and for the command's final report. */
import type { Failure } from '@systole/procedures/driven-record';
import type { Deciding, Decision, Round, Step } from '@systole/procedures/driven-steps';

export type AddressFamily = 'IPv4' | 'IPv6';

export type PortsByFamily = Readonly<Record<AddressFamily, readonly number[]>>;

/** How clients could reach the service before the procedure changed anything. */
export interface Reachability {
  /** The node that had the address. */
  readonly holder: string;
  /** The ports on which that node accepted connections from other machines. */
  readonly publicPorts: PortsByFamily;
  /** By node, those of them that were already in use but closed to other machines, and are not known to be the service's. */
  readonly localPorts: Readonly<Record<string, PortsByFamily>>;
  /** Another node could connect to the checked port at that node's own address. */
  readonly isOpenAtNode: boolean;
  readonly isOpenAtAddress: boolean;
  /** The ports, such as `53/udp`, on which the service's own sockets answered on a floating address. */
  readonly servedPorts?: Readonly<Partial<Record<AddressFamily, readonly string[]>>>;
  /** Those of them that a standby opens only when the address arrives. */
  readonly bindsOnArrival?: readonly string[];
}

/** What a request for a rolling restart is made of. */
export interface RollRequest {
  /** When it was prepared, as Unix time in milliseconds. */
  readonly at: number;
  /** The starts and failures that preceded it, as the policy engine identifies them. */
  readonly calls: readonly string[];
  /** The same starts, as in `Copy.start`. */
  readonly starts: readonly string[];
  /** How often it has been made for the current instance. */
  readonly attempts: number;
}

/** The restart in place that is in progress. */
export interface Restart {
  /** Absent for a service that runs on one node at a time. */
  readonly node?: string;
  /** When it began, as Unix time in milliseconds. */
  readonly at: number;
  readonly phase: 'stopping' | 'cleaning' | 'starting';
  /** The starts of the earlier copy. */
  readonly starts: readonly string[];
  /** The failures that are not caused by this restart. */
  readonly known: readonly string[];
  readonly wasServing: boolean;
  /** The failures were cleared, and possibly the record of the new start with them. */
  readonly wasCleaned?: true;
}

export interface Roll {
  /** The verified nodes, each with the start that it must keep. */
  readonly restarted: Readonly<Record<string, string>>;
  readonly current?: Restart | Pick<Restart, 'node' | 'at'>;
  readonly request?: RollRequest;
  /** Ends a restart in place, once the ban of the unreachable instance has been committed. */
  readonly failure?: Failure;
}

export interface ServiceMemory {
  readonly before?: Reachability;
  /** By node, the listening sockets before a new service was started. */
  readonly listeners?: Readonly<Record<string, readonly string[]>>;
  /** The problems that the service had before it was changed. */
  readonly known?: readonly string[];
  readonly roll?: Roll;
  /** By node and source, the last lines of each log that has no timestamps. */
  readonly logEnds?: Readonly<Record<string, readonly string[]>>;
  /** What the service has logged on the node where it failed. */
  readonly logs?: readonly { readonly source: string; readonly lines: readonly string[] }[];
}

export type ServiceRound = Round<ServiceMemory>;
export type ServiceDecision = Decision<ServiceMemory>;
export type ServiceAction = Deciding<ServiceMemory>;
export type ServiceStep = Step<ServiceMemory>;
