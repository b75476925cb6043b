/** What happens in a run, as laws and the transcript see it. Times are true milliseconds since the run began. */
import type { Cib, Change } from '@systole/cib';
import type { NodeObservation } from '@systole/node';
import type { Definition, ServiceEvent } from '../world/services/services.ts';
import type { Fault } from '../plan/fault.ts';

export type WorldEvent =
  | ({ readonly type: 'service' } & ServiceEvent)
  /** A daemon started. Its number is unique in the run: a daemon that is started again has another. */
  | { readonly type: 'daemonStarted'; readonly machine: number; readonly daemon: number }
  | { readonly type: 'daemonEnded'; readonly machine: number; readonly daemon: number; readonly why: string }
  | {
      readonly type: 'power';
      readonly machine: number;
      readonly isOn: boolean;
      readonly why: string;
      readonly fencedBy?: number;
    }
  /** One of its parts wants something done. */
  | { readonly type: 'seen'; readonly machine: number; readonly daemon: number; readonly seen: NodeObservation }
  /** An agent was started for a node; `onNode`: its name, as the agent is told. */
  | ({
      readonly type: 'operation';
      readonly machine: number;
      readonly daemon: number;
      readonly operation: string;
      readonly onNode?: string;
    } & Definition)
  /** A remote node's executor has taken a member for its holder, by the term that came with the link. */
  | { readonly type: 'obeyed'; readonly machine: number; readonly daemon: number; readonly term: string }
  /** An order arrives at a remote node, over a link that came with this term. */
  | {
      readonly type: 'ordered';
      readonly machine: number;
      readonly daemon: number;
      readonly term: string;
      readonly operation: string;
      readonly resource: string;
      /** The executor has begun something at once. */
      readonly hasEffect: boolean;
    }
  | {
      readonly type: 'cib';
      readonly machine: number;
      readonly daemon: number;
      readonly cib: Cib;
      readonly isConfiguration: boolean;
    }
  /** A receiver has taken a message about these events. */
  | { readonly type: 'told'; readonly machine: number; readonly daemon: number; readonly events: readonly string[] }
  /** A kernel shares the locks of the common file system with these nodes; absent: it grants none. */
  | { readonly type: 'locks'; readonly machine: number; readonly members?: readonly string[] }
  /** A client was told that its change is safe. `marker` is the value it set. */
  | {
      readonly type: 'acknowledged';
      readonly machine: number;
      readonly marker: string | undefined;
      readonly change: Change;
    }
  /** A client was told that the change with this marker was not made. */
  | { readonly type: 'changeRefused'; readonly marker: string; readonly reason: string }
  /** An operator submits a change with a mistake that names these resources. `configuration`: before it. */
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
  /** A record on its disk was not what had been written. */
  | { readonly type: 'damage'; readonly machine: number; readonly text: string; readonly isBelieved: boolean }
  | { readonly type: 'threw'; readonly machine: number; readonly daemon: number; readonly error: unknown }
  | { readonly type: 'fault'; readonly fault: Fault }
  /** Faults are over and everything works again. */
  | { readonly type: 'quiet' };
