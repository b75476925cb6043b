/** Every fault that can occur in a run, as data. `world/inject-fault.ts` applies them. */
import type { DiskMessage } from '@systole/stonith';
import type { AimedFault } from './aimed-fault.ts';
import type { OperatorCommand } from './operator-command.ts';

export interface AgentFault {
  /**
   * `lies`: a monitor reports a healthy service as failed. `unkillable`: the agent hangs in uninterruptible sleep until
   * the fault ends. `misconfigured`: a stop exits with "not configured". `dies`: the service exits before each monitor.
   * `refuses`: a stop leaves the service running, because it cannot save its data.
   */
  readonly kind: 'fails' | 'hangs' | 'slow' | 'lies' | 'unkillable' | 'long' | 'misconfigured' | 'dies' | 'refuses';
  /** How long a `long` operation takes. */
  readonly ms?: number;
  readonly resource: string;
  /** If absent, every operation is affected. */
  readonly operation?: string;
  /** If absent, every machine is affected. */
  readonly machine?: number;
}

export interface FenceFault {
  readonly kind: 'fails' | 'hangs' | 'slow' | 'lies' | 'staysOff' | 'miswired';
  readonly device: string;
  /** For `miswired`: the node whose outlet is wrong, and the machine on it. Without `other`, that is not a node. */
  readonly node?: number;
  readonly other?: number;
  /** Affects only requests from this machine. If absent, all requests are affected. */
  readonly from?: number;
}

/** Network degradation on all paths. Rates are fractions from 0 to 1. */
export interface NetworkConditions {
  readonly loss: number;
  readonly duplication: number;
  /** The fraction of datagrams that are delayed by up to `spikeMs`. */
  readonly spikes: number;
  readonly spikeMs: number;
  readonly corruption: number;
}

export interface StorageFault {
  /**
   * `fails`: refused immediately. `hangs`: blocked until the fault ends. `slow`: every step takes up to 3 s.
   * `unanswered`: executed, but the response is lost. `unconditional`: an HTTP server ignores the conditions of writes.
   */
  readonly kind: 'fails' | 'hangs' | 'slow' | 'unanswered' | 'unconditional';
  /** Affects only these machines. If absent, all machines are affected. */
  readonly from?: readonly number[];
}

/** The stored records that can be corrupted or lost. */
export type RecordName = 'cib' | 'membership';

/**
 * `gone`: all files are missing. `cut`: both copies are truncated. `old`: one of them contains an earlier record.
 * `backup`: all are restored from a backup that was taken before the node joined.
 */
export type Loss = 'gone' | 'cut' | 'old' | 'backup';

/** A disk never executes a request without responding. */
type FenceDiskFault = StorageFault & { readonly kind: 'fails' | 'hangs' | 'slow' };

/** The node's cable is pulled, its firewall drops all IP packets in one direction, or a firewall outside it drops them in both. */
export const obstacles = ['unplugged', 'dropsIncoming', 'dropsOutgoing', 'filtered'] as const;
export type Obstacle = (typeof obstacles)[number];

/**
 * The port of all services on a node. `closed`: its firewall drops connections from other machines, or with `closedAtAddress`, only
 * those to a floating address. `unbound`: the services listen only on the node's own address. `blocksOutgoing`: the node cannot connect
 * to that port anywhere. `boundToAddress`: the services listen only on their floating addresses, even as standbys. `rateLimited`: its firewall
 * rejects a source's sixth connection in 30 s, as `ufw limit` does, or with `tightlyLimited` its fourth in a minute.
 */
export const portFaults = [
  'closed',
  'closedAtAddress',
  'unbound',
  'blocksOutgoing',
  'boundToAddress',
  'rateLimited',
  'tightlyLimited',
] as const;
export type PortFault = (typeof portFaults)[number];

/** Takes a snapshot of the disk of the node's copy, and restores it after `afterMs`, during an outage that lasts `forMs`. */
export interface VolumeRollback {
  readonly kind: 'volumeRollback';
  readonly node: number;
  readonly afterMs: number;
  readonly during: 'power cut' | 'disk failure';
  readonly forMs: number;
}

export type Fault =
  /** The daemon dies while its services keep running. It restarts after `forMs`. */
  | { readonly kind: 'crash'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'power'; readonly node: number; readonly forMs: number }
  /** All machines lose power. Before that, all disks stall for `stallMs`. */
  | { readonly kind: 'powerAll'; readonly forMs: number; readonly stallMs?: number }
  | { readonly kind: 'pause'; readonly node: number; readonly forMs: number }
  /**
   * A pause in which the watchdog stands still too, as `softdog` does in a suspended virtual machine. With `stopsClock`,
   * so does the monotonic clock, and the machine cannot tell that time has passed.
   */
  | { readonly kind: 'suspend'; readonly node: number; readonly forMs: number; readonly stopsClock: boolean }
  /**
   * The DC's machine freezes during a transition and is still partitioned when it resumes, like a virtual machine that
   * is moved to another host.
   */
  | { readonly kind: 'stun'; readonly leadMs: number; readonly cutMs: number; readonly forMs: number }
  | { readonly kind: 'leave'; readonly node: number; readonly forMs: number }
  /** A clone of the machine, with its disk and key, is powered on beside it. */
  | { readonly kind: 'copy'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'partition'; readonly side: readonly number[]; readonly forMs: number }
  | { readonly kind: 'cut'; readonly from: readonly number[]; readonly to: readonly number[]; readonly forMs: number }
  /** Unlike a partition, it cuts the node off from the clients too. */
  | { readonly kind: 'obstacle'; readonly node: number; readonly obstacle: Obstacle; readonly forMs: number }
  | { readonly kind: 'port'; readonly node: number; readonly fault: PortFault; readonly forMs: number }
  /**
   * The node's interfaces are down for `forMs`. If the cluster uses multicast, its heartbeats then resume, but unicast to and from it
   * is lost for another `resolveMs`, as while an ARP request is waiting to be repeated.
   */
  | { readonly kind: 'interfaceDown'; readonly node: number; readonly forMs: number; readonly resolveMs: number }
  | { readonly kind: 'linkDown'; readonly link: number; readonly forMs: number }
  | { readonly kind: 'clog'; readonly side: readonly number[]; readonly forMs: number }
  /** Swizzle-clogging: nodes are clogged one after another and released in a different order. */
  | { readonly kind: 'swizzle'; readonly nodes: readonly number[]; readonly gapMs: number; readonly forMs: number }
  | { readonly kind: 'weather'; readonly weather: NetworkConditions; readonly forMs: number }
  | { readonly kind: 'multicastLost'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'mtu'; readonly bytes: number; readonly forMs: number }
  | { readonly kind: 'replay' }
  | { readonly kind: 'clockStep'; readonly node: number; readonly byMs: number }
  /** Sets the drift of the machine's monotonic clock, in parts per million, from its next boot. */
  | { readonly kind: 'clockSkew'; readonly node: number; readonly ppm: number }
  /** CPU starvation: each turn of the daemon's event loop is delayed by up to `lagMs`. */
  | { readonly kind: 'starved'; readonly node: number; readonly lagMs: number; readonly forMs: number }
  /** Submissions from the daemon's main thread take `lagMs` to reach its messaging thread. */
  | { readonly kind: 'slowSubmissions'; readonly node: number; readonly lagMs: number; readonly forMs: number }
  /** The daemon shuts down and restarts with support for an additional, newer protocol version. */
  | { readonly kind: 'upgrade'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'arbiterDown'; readonly forMs: number }
  | { readonly kind: 'arbiterCut'; readonly side: readonly number[]; readonly forMs: number }
  | { readonly kind: 'witness'; readonly fault: StorageFault; readonly forMs: number }
  /** A fault on the path to one of the fencing disks. */
  | { readonly kind: 'fenceDisk'; readonly disk: number; readonly fault: FenceDiskFault; readonly forMs: number }
  /** An operator writes a message into a node's slot on a fencing disk. */
  | { readonly kind: 'slotMessage'; readonly disk: number; readonly node: number; readonly message: DiskMessage }
  /** An operator reinitializes the slots of a fencing disk while it is in use. */
  | { readonly kind: 'slotsAnew'; readonly disk: number }
  | { readonly kind: 'diskFull'; readonly node: number; readonly forMs: number }
  /** Silent corruption (bit rot) of one of a record's two copies or, with `isTotal`, of both. */
  | { readonly kind: 'rot'; readonly node: number; readonly record: RecordName; readonly isTotal?: boolean }
  /**
   * One or all of a node's records are deleted, truncated, or replaced by an earlier version in one of the two files.
   */
  | { readonly kind: 'diskLoss'; readonly node: number; readonly record: RecordName | 'all'; readonly loss: Loss }
  /** Writes wait until the fault ends, as on a frozen file system. */
  | { readonly kind: 'diskHung'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'diskReadOnly'; readonly node: number; readonly forMs: number }
  /** The arbiter's name does not resolve. */
  | { readonly kind: 'dnsDown'; readonly forMs: number }
  | { readonly kind: 'diskSlow'; readonly node: number; readonly flushMs: number; readonly forMs: number }
  | { readonly kind: 'agent'; readonly fault: AgentFault; readonly forMs: number }
  /** A client on the node writes one of its transient attributes every `everyMs`, cycling through `values`. */
  | {
      readonly kind: 'attribute';
      readonly node: number;
      readonly name: string;
      readonly values: readonly string[];
      readonly everyMs: number;
      readonly dampenMs?: number;
      readonly forMs: number;
    }
  /** The replicas of a primitive on these nodes receive no changes. With `keepsScore`, their agent reports that but still allows a promotion. */
  | {
      readonly kind: 'replication';
      readonly resource: string;
      readonly nodes: readonly number[];
      readonly keepsScore: boolean;
      readonly forMs: number;
    }
  /** Only the replication traffic of the volume is blocked. */
  | { readonly kind: 'volumeLink'; readonly forMs: number }
  /** The disk of the node's copy fails, and later works again. */
  | { readonly kind: 'volumeDisk'; readonly node: number; readonly forMs: number }
  /** The node reboots without that disk, which appears after `forMs`. */
  | { readonly kind: 'volumeDiskMissing'; readonly node: number; readonly forMs: number }
  /** The disk of its volume stops responding, until this time is over or the machine is reset. */
  | { readonly kind: 'volumeDiskHang'; readonly node: number; readonly forMs: number }
  | VolumeRollback
  | DatabaseFault
  | { readonly kind: 'serviceDies'; readonly resource: string }
  /** An operator stops a running primitive, and starts it on this node. It must be unmanaged or in maintenance. */
  | { readonly kind: 'movedByHand'; readonly resource: string; readonly node: number }
  | { readonly kind: 'fence'; readonly fault: FenceFault; readonly forMs: number }
  /** All traffic is blocked between a remote node, given by its machine number, and these members. */
  | { readonly kind: 'remoteCut'; readonly remote: number; readonly members: readonly number[]; readonly forMs: number }
  /** The remote node's executor dies while its services keep running. */
  | { readonly kind: 'remoteCrash'; readonly remote: number; readonly forMs: number }
  | { readonly kind: 'remotePause'; readonly remote: number; readonly forMs: number }
  | { readonly kind: 'remotePower'; readonly remote: number; readonly forMs: number }
  | AimedFault
  | { readonly kind: 'operator'; readonly command: OperatorCommand };

export type FaultKind = Fault['kind'];

/** A fault with its delay after the first one of a sequence. */
export type Timed = readonly [ms: number, fault: Fault];

export const operatorFault = (command: OperatorCommand): Fault => ({ kind: 'operator', command });

/** A fault of a single node. A partition separates it from all others. */
export const nodeFault = (kind: Exclude<AimedFault['action'], 'move'>, node: number, forMs: number): Fault =>
  kind === 'partition' ? { kind, side: [node], forMs } : { kind, node, forMs };

/** The database server of a node exits, stops responding, cannot reach the other servers, or receives no writes although it responds. Or an operator requests a new copy for it. */
export interface DatabaseFault {
  readonly kind: 'database';
  readonly what: 'killed' | 'frozen' | 'disconnected' | 'lagging' | 'rejoined';
  readonly node: number;
  readonly forMs: number;
}

/** A one-line description for a transcript or scenario. */
export function describeFault(fault: Fault): string {
  const { kind, ...details } = fault;
  const words = Object.entries(details).map(
    ([name, value]) => `${name} ${typeof value === 'object' ? JSON.stringify(value) : String(value)}`,
  );
  return [kind, ...words].join(' ');
}
