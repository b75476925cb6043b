/** Everything that can go wrong in a run, as data. `world/inject-fault.ts` does it. */
import type { DiskMessage } from '@systole/stonith';
import type { OperatorCommand } from './operator-command.ts';

export interface AgentFault {
  /**
   * `lies`: a monitor says that a healthy service is broken. `unkillable`: it hangs in state D until the fault ends.
   * `misconfigured`: a stop exits with "not configured".
   */
  readonly kind: 'fails' | 'hangs' | 'slow' | 'lies' | 'unkillable' | 'long' | 'misconfigured';
  /** How long a `long` operation takes. */
  readonly ms?: number;
  readonly resource: string;
  /** Absent: every operation. */
  readonly operation?: string;
  /** Absent: on every machine. */
  readonly machine?: number;
}

export interface FenceFault {
  readonly kind: 'fails' | 'hangs' | 'slow' | 'lies';
  readonly device: string;
  /** Only for requests of this machine; absent: of every one. */
  readonly from?: number;
}

/** How bad the weather is, on every path. Shares from 0 to 1. */
export interface NetworkConditions {
  readonly loss: number;
  readonly duplication: number;
  /** Share of datagrams that come late by up to `spikeMs`. */
  readonly spikes: number;
  readonly spikeMs: number;
  readonly corruption: number;
}

export interface StorageFault {
  /** Refused at once; held until the fault is over; every step takes up to 3 s; done, but the answer is lost. */
  readonly kind: 'fails' | 'hangs' | 'slow' | 'unanswered';
  /** Only for these machines; absent: for all. */
  readonly from?: readonly number[];
}

/** Records whose bytes matter where they rot or are lost. */
export type RecordName = 'cib' | 'membership';

/** `gone`: no file is there; `cut`: a part of each; `old`: an earlier record stands in one of them again. */
export type Loss = 'gone' | 'cut' | 'old';

/** A disk answers what it has done. */
type FenceDiskFault = StorageFault & { readonly kind: Exclude<StorageFault['kind'], 'unanswered'> };

export type Fault =
  /** The daemon dies; its services go on. It starts again after `forMs`. */
  | { readonly kind: 'crash'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'power'; readonly node: number; readonly forMs: number }
  /** Before the power goes, all disks stand still for `stallMs`. */
  | { readonly kind: 'powerAll'; readonly forMs: number; readonly stallMs?: number }
  | { readonly kind: 'pause'; readonly node: number; readonly forMs: number }
  /**
   * Where the DC is, something is under way; then the machine stands still, and is still cut off from the others
   * when it goes on: a virtual machine that is moved to another host.
   */
  | { readonly kind: 'stun'; readonly leadMs: number; readonly cutMs: number; readonly forMs: number }
  | { readonly kind: 'leave'; readonly node: number; readonly forMs: number }
  /** A clone of the machine, with its disk and key, is switched on beside it. */
  | { readonly kind: 'copy'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'partition'; readonly side: readonly number[]; readonly forMs: number }
  | { readonly kind: 'cut'; readonly from: readonly number[]; readonly to: readonly number[]; readonly forMs: number }
  | { readonly kind: 'linkDown'; readonly link: number; readonly forMs: number }
  | { readonly kind: 'clog'; readonly side: readonly number[]; readonly forMs: number }
  /** Swizzle-clogging: one node after another is clogged, and they are released in another order. */
  | { readonly kind: 'swizzle'; readonly nodes: readonly number[]; readonly gapMs: number; readonly forMs: number }
  | { readonly kind: 'weather'; readonly weather: NetworkConditions; readonly forMs: number }
  | { readonly kind: 'multicastLost'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'mtu'; readonly bytes: number; readonly forMs: number }
  | { readonly kind: 'replay' }
  | { readonly kind: 'clockStep'; readonly node: number; readonly byMs: number }
  /** How fast its monotonic clock runs, in parts per million, from its next boot on. */
  | { readonly kind: 'clockSkew'; readonly node: number; readonly ppm: number }
  /** The machine is starved: its daemon's turns come up to so late. */
  | { readonly kind: 'starved'; readonly node: number; readonly lagMs: number; readonly forMs: number }
  /** What the daemon's main thread submits takes this long to reach its messaging thread. */
  | { readonly kind: 'slowSubmissions'; readonly node: number; readonly lagMs: number; readonly forMs: number }
  /** The daemon leaves, and comes back speaking a newer protocol beside the old one. */
  | { readonly kind: 'upgrade'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'arbiterDown'; readonly forMs: number }
  | { readonly kind: 'arbiterCut'; readonly side: readonly number[]; readonly forMs: number }
  | { readonly kind: 'witness'; readonly fault: StorageFault; readonly forMs: number }
  /** On the way to one of the disks through which nodes are fenced, by number. */
  | { readonly kind: 'fenceDisk'; readonly disk: number; readonly fault: FenceDiskFault; readonly forMs: number }
  /** A person writes into a node's slot on such a disk. */
  | { readonly kind: 'slotMessage'; readonly disk: number; readonly node: number; readonly message: DiskMessage }
  /** An operator makes the slots of such a disk anew while it is in use. */
  | { readonly kind: 'slotsAnew'; readonly disk: number }
  | { readonly kind: 'diskFull'; readonly node: number; readonly forMs: number }
  /** What stands on the disk is not what was written: in one of a record's two copies, or in both (`isTotal`). */
  | { readonly kind: 'rot'; readonly node: number; readonly record: RecordName; readonly isTotal?: boolean }
  /** Of some or all records of a node nothing is left, a part, or an earlier one in one of its two files. */
  | { readonly kind: 'diskLoss'; readonly node: number; readonly record: RecordName | 'all'; readonly loss: Loss }
  /** Writes wait until the fault ends, as on a frozen file system. */
  | { readonly kind: 'diskHung'; readonly node: number; readonly forMs: number }
  | { readonly kind: 'diskReadOnly'; readonly node: number; readonly forMs: number }
  /** The arbiter's name does not resolve. */
  | { readonly kind: 'dnsDown'; readonly forMs: number }
  | { readonly kind: 'diskSlow'; readonly node: number; readonly flushMs: number; readonly forMs: number }
  | { readonly kind: 'agent'; readonly fault: AgentFault; readonly forMs: number }
  | { readonly kind: 'serviceDies'; readonly resource: string }
  | { readonly kind: 'fence'; readonly fault: FenceFault; readonly forMs: number }
  /** Nothing passes between a remote node, by its machine's number, and these members. */
  | { readonly kind: 'remoteCut'; readonly remote: number; readonly members: readonly number[]; readonly forMs: number }
  /** Its executor dies; its services go on. */
  | { readonly kind: 'remoteCrash'; readonly remote: number; readonly forMs: number }
  | { readonly kind: 'remotePause'; readonly remote: number; readonly forMs: number }
  | { readonly kind: 'remotePower'; readonly remote: number; readonly forMs: number }
  | { readonly kind: 'operator'; readonly command: OperatorCommand };

export type FaultKind = Fault['kind'];

/** A short line for a transcript or a scenario. */
export function describeFault(fault: Fault): string {
  const { kind, ...details } = fault;
  const words = Object.entries(details).map(
    ([name, value]) => `${name} ${typeof value === 'object' ? JSON.stringify(value) : String(value)}`,
  );
  return [kind, ...words].join(' ');
}
