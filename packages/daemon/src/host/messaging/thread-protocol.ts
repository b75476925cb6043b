/** What the daemon's main thread and messaging's thread say to each other. Plain data. */
import type { EngineEffect, EngineInput, EngineStatus, SavedRecord } from '@systole/messaging';
import type { AddressTable, MessagingSetup } from '@systole/node';
import type { QuorumDeviceOptions } from '../quorum-device/open-device.ts';
import type { CorosyncSettings } from '../corosync/corosync-link.ts';
import type { Shared } from './shared-state.ts';
import type { LinkSockets } from './udp.ts';

export interface MessagingThreadData {
  readonly setup: MessagingSetup;
  readonly links: readonly LinkSockets[];
  /** In their place. */
  readonly corosync?: CorosyncSettings;
  /** Where the membership record is kept. */
  readonly folder: string;
  /** What it held at the start; absent: this node has never run. */
  readonly saved?: SavedRecord;
  /** The thread asks for real-time scheduling. */
  readonly isRealtime: boolean;
  readonly shared: Shared;
  /** The vote of an arbiter or a witness, where one is configured. */
  readonly device?: QuorumDeviceOptions;
}

/** `view`: the number of the view that a submission is meant for; in any other it is rejected. */
export interface ThreadInput {
  readonly input: EngineInput;
  readonly view?: number;
}

export type ToThread =
  | { readonly type: 'inputs'; readonly inputs: readonly ThreadInput[] }
  | { readonly type: 'reconfigure'; readonly setup: MessagingSetup }
  /** These sockets are to be open, and no others. */
  | { readonly type: 'links'; readonly id: number; readonly links: readonly LinkSockets[] }
  /** The last good addresses of peers and of the quorum device. */
  | { readonly type: 'addresses'; readonly addresses: AddressTable }
  /** The daemon is stopping: finish the saves of the membership record. */
  | { readonly type: 'flush' }
  /** Write down what happened lately. */
  | { readonly type: 'record'; readonly id: number };

export interface MessagingCounters {
  datagramsIn: number;
  datagramsOut: number;
  datagramsDropped: number;
  bytesIn: number;
  bytesOut: number;
  turns: number;
  longestTurnMs: number;
  savesFailed: number;
  longestSaveMs: number;
}

export interface StatusReport {
  readonly status: EngineStatus;
  /** Absent before the thread has begun. */
  readonly counters?: MessagingCounters;
}

export type FromThread =
  /** Sockets are open; nothing is sent or received before `begin`. */
  | { readonly type: 'started'; readonly status: EngineStatus; readonly scheduling: string }
  | { readonly type: 'failed'; readonly text: string }
  | { readonly type: 'effects'; readonly effects: readonly EngineEffect[] }
  /** A `StatusReport`. Few are ever read, and a text costs the thread that gets it nothing until then. */
  | { readonly type: 'status'; readonly json: string }
  /** Whether an arbiter knows only an older cluster key. */
  | { readonly type: 'arbiters'; readonly areBehind: boolean }
  | { readonly type: 'flushed' }
  | { readonly type: 'linksOpen'; readonly id: number }
  /** This machine's address in Corosync's configuration. */
  | { readonly type: 'address'; readonly address: string }
  | { readonly type: 'recorded'; readonly id: number; readonly path?: string; readonly problem?: string }
  /** What the quorum device says has changed. */
  | { readonly type: 'device'; readonly vote: 'grant' | 'deny' | 'wait'; readonly reason: string }
  | { readonly type: 'problem'; readonly text: string };
