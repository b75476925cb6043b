/** The events of a run, as seen by the laws and the transcript. Times are true milliseconds since the run started. */
import type { Cib, Change } from '@systole/cib';
import type { NodeObservation } from '@systole/node';
import type { Fault } from '../plan/fault.ts';
import type { Definition, ServiceEvent } from '../world/services/services.ts';

export type WorldEvent =
  | ({ readonly type: 'service' } & ServiceEvent)
  /** A daemon started. Its number is unique within the run, so a restarted daemon gets a new one. */
  | { readonly type: 'daemonStarted'; readonly machine: number; readonly daemon: number }
  | { readonly type: 'daemonEnded'; readonly machine: number; readonly daemon: number; readonly why: string }
  | {
      readonly type: 'power';
      readonly machine: number;
      readonly isOn: boolean;
      readonly why: string;
      readonly fencedBy?: number;
    }
  /** A component of a daemon emitted an effect. */
  | { readonly type: 'seen'; readonly machine: number; readonly daemon: number; readonly seen: NodeObservation }
  /** An agent was started. `onNode` is the node name that was passed to the agent. */
  | ({
      readonly type: 'operation';
      readonly machine: number;
      readonly daemon: number;
      readonly operation: string;
      readonly onNode?: string;
    } & Definition)
  /** A remote node's executor accepted a member's connection with this term. */
  | { readonly type: 'termAccepted'; readonly machine: number; readonly daemon: number; readonly term: string }
  /** A command arrived at a remote node over a connection with this term. */
  | {
      readonly type: 'remoteCommand';
      readonly machine: number;
      readonly daemon: number;
      readonly term: string;
      readonly operation: string;
      readonly resource: string;
      /** The executor started acting on the command immediately. */
      readonly hasEffect: boolean;
    }
  | {
      readonly type: 'cib';
      readonly machine: number;
      readonly daemon: number;
      readonly cib: Cib;
      readonly isConfiguration: boolean;
    }
  /** The unit of a database outside the cluster was enabled and started, or stopped and disabled. */
  | { readonly type: 'standAlone'; readonly machine: number; readonly isEnabled: boolean }
  /** A machine's disk has this version of a service, or `mixed`, its instance has reloaded the files or passed the test, or it begins `--once`. */
  | {
      readonly type: 'version';
      readonly machine: number;
      readonly service: string;
      readonly kind: 'files' | 'release';
      readonly what: 'installed' | 'reloaded' | 'tested' | 'migrated';
      readonly version: string;
    }
  /** The state of a service's unit outside the cluster, after an order. */
  | {
      readonly type: 'unit';
      readonly machine: number;
      readonly service: string;
      readonly isEnabled: boolean;
      readonly isRunning: boolean;
    }
  /** An idle client has connected to the floating address on this machine, or was tickled by it. */
  | {
      readonly type: 'connection';
      readonly machine: number;
      readonly connection: string;
      readonly what: 'opened' | 'tickled';
    }
  | { readonly type: 'drbd'; readonly machine: number; readonly text: string }
  /** The service with data has acknowledged a write. `found` is the last one that it read, and `rivals` could write too. */
  | {
      readonly type: 'written';
      readonly machine: number;
      readonly number: number;
      readonly found: number;
      readonly rivals: readonly number[];
      /** The volume was not connected to its peer. */
      readonly isAlone: boolean;
    }
  | {
      readonly type: 'jobBegun';
      readonly machine: number;
      readonly run: string;
      readonly trigger: string;
      readonly due?: number;
    }
  | {
      readonly type: 'jobEnded';
      readonly machine: number;
      readonly run: string;
      readonly result: string;
      readonly why: string;
    }
  /** A database has acknowledged a write, although it lacks earlier ones that took its client this long. */
  | { readonly type: 'writesLost'; readonly machine: number; readonly lostMs: number }
  /** A replacement of the record of current copies was sent. It `isBinding` once it is acknowledged, and no node is unbound. */
  | {
      readonly type: 'copiesReplaced';
      readonly machine: number;
      readonly resource: string;
      readonly expected: string;
      readonly record: string;
      readonly isBinding: boolean;
      /** `expected` is the record with which a command has created a volume. */
      readonly isFirst: boolean;
    }
  /** A database has acknowledged a write, after none for this long. */
  | { readonly type: 'writesResumed'; readonly machine: number; readonly pausedMs: number }
  /** A volume's copy is reported as in sync. It `has` all writes up to that number, and `had` these before its last rollback. */
  | { readonly type: 'copyInSync'; readonly machine: number; readonly has: number; readonly had: number }
  /** A recipient accepted an alert about these events. */
  | {
      readonly type: 'alertSent';
      readonly machine: number;
      readonly daemon: number;
      readonly events: readonly string[];
    }
  /** A kernel shares the cluster file system's locks with these nodes. Without `members`, it grants no locks. */
  | { readonly type: 'locks'; readonly machine: number; readonly members?: readonly string[] }
  /** A change was acknowledged to a client. `marker` is the value that it set. */
  | {
      readonly type: 'acknowledged';
      readonly machine: number;
      readonly marker: string | undefined;
      readonly change: Change;
    }
  /** The change with this marker was refused. */
  | { readonly type: 'changeRefused'; readonly marker: string; readonly reason: string }
  /** An operator submits a mistaken change that names these resources. `configuration` is the one before the change. */
  | {
      readonly type: 'mistake';
      readonly machine: number;
      readonly text: string;
      readonly resources: readonly string[];
      readonly configuration: Cib['configuration'];
    }
  | {
      readonly type: 'mistakeAnswered';
      readonly machine: number;
      readonly isAccepted: boolean;
      readonly isSilentlyIgnored: boolean;
    }
  /** A request that is part of a member command was answered. `problem` is the reason if it failed. */
  | { readonly type: 'answered'; readonly machine: number; readonly text: string; readonly problem?: string }
  /**
   * A member command has reached a step for this machine. `retiring`: the operator is taking it out of service.
   * `abandoned`: the operator gives up the changes that only it has. `removed`: `cluster remove` has finished.
   * `adding`: the operator is about to add it.
   * `joined`: it is a voter, and is about to be taken out of standby.
   */
  | {
      readonly type: 'roster';
      readonly machine: number;
      readonly step: 'retiring' | 'abandoned' | 'removed' | 'adding' | 'joined';
      /** With `abandoned`: the operator is about to run `quorum force`. */
      readonly isForced?: boolean;
    }
  /** A client writes a transient attribute of its own node. */
  | {
      readonly type: 'attributeWritten';
      readonly machine: number;
      readonly name: string;
      readonly value: string;
      readonly dampenMs: number;
    }
  /** A command has printed a warning. `runId` is set if the command may still be refused. */
  | {
      readonly type: 'remarked';
      readonly machine: number;
      readonly text: string;
      readonly runId?: string;
      /** The node whose departure is announced to cost quorum or stop services. */
      readonly outageWithout?: string | undefined;
      /** The node whose fencing is announced. */
      readonly fences?: string | undefined;
    }
  /** `cluster stop` or `node fence` is about to take this machine down, or `cluster stop --all` every machine. */
  | { readonly type: 'takingDown'; readonly target: number | 'all'; readonly runId: string }
  /** A command has ended without taking a node down. */
  | { readonly type: 'withdrawn'; readonly runId: string }
  /** All machines are off, and the cluster is about to be restored from a backup. The `old` ones keep their disks. */
  | { readonly type: 'disaster'; readonly old: readonly number[] }
  /** `node reboot` starts this step on its machine. */
  | {
      readonly type: 'reboot';
      readonly machine: number;
      readonly step: 'update' | 'bad update' | 'shutdown';
      readonly failsChecks?: boolean;
      readonly isDaemonOnly?: boolean;
    }
  /** A record on a machine's disk differed from what had been written. */
  | { readonly type: 'damage'; readonly machine: number; readonly text: string; readonly isBelieved: boolean }
  | { readonly type: 'threw'; readonly machine: number; readonly daemon: number; readonly error: unknown }
  | { readonly type: 'fault'; readonly fault: Fault }
  /** The fault phase has ended and everything works again. */
  | { readonly type: 'quiet' };
