/** The messages between the daemon's main thread and the messaging thread. All are plain data. */
import type { EngineEffect, EngineInput, EngineStatus, SavedRecord } from '@systole/messaging';
import type { AddressTable, MessagingSetup } from '@systole/node';
import type { QuorumDeviceOptions } from '../quorum-device/open-device.ts';
import type { CorosyncSettings } from '../corosync/corosync-link.ts';
import type { Shared } from './shared-state.ts';
import type { LinkSockets } from './udp.ts';

export interface MessagingThreadData {
  readonly setup: MessagingSetup;
  readonly links: readonly LinkSockets[];
  /** Set if Corosync is used instead of `links`. */
  readonly corosync?: CorosyncSettings;
  /** The directory of the membership record. */
  readonly directory: string;
  /** The membership record at startup. Absent if this node has never run. */
  readonly saved?: SavedRecord;
  /** Whether the thread requests real-time scheduling. */
  readonly isRealtime: boolean;
  readonly shared: Shared;
  /** The arbiter or witness, if one is configured. */
  readonly device?: QuorumDeviceOptions;
}

/** `view` is the view for which a submission is intended; it is rejected in any other. */
export interface ThreadInput {
  readonly input: EngineInput;
  readonly view?: number;
}

export type ToThread =
  | { readonly type: 'inputs'; readonly inputs: readonly ThreadInput[] }
  | { readonly type: 'reconfigure'; readonly setup: MessagingSetup; readonly device: QuorumDeviceOptions | undefined }
  /** Opens exactly these sockets and closes all others. */
  | { readonly type: 'links'; readonly id: number; readonly links: readonly LinkSockets[] }
  /** The last good addresses of peers and of the quorum device. */
  | { readonly type: 'addresses'; readonly addresses: AddressTable }
  /** The daemon is stopping: finish the saves of the membership record, and release a witness's lease. */
  | { readonly type: 'flush' }
  /** Writes the flight recorder to a file. */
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
  /** The sockets are open. Nothing is sent or received before `begin`. */
  | { readonly type: 'started'; readonly status: EngineStatus; readonly scheduling: string }
  | { readonly type: 'failed'; readonly text: string }
  | { readonly type: 'effects'; readonly effects: readonly EngineEffect[] }
  /** A `StatusReport` as JSON. Few are ever read, and a string costs the receiver nothing until it is parsed. */
  | { readonly type: 'status'; readonly json: string }
  /** Whether any arbiter still uses an older cluster key. */
  | { readonly type: 'arbiters'; readonly areBehind: boolean }
  | { readonly type: 'flushed' }
  | { readonly type: 'linksOpen'; readonly id: number }
  /** This machine's address in Corosync's configuration. */
  | { readonly type: 'address'; readonly address: string }
  | { readonly type: 'recorded'; readonly id: number; readonly path?: string; readonly problem?: string }
  /** Why this node cannot use the quorum device, or undefined when it can again. */
  | { readonly type: 'deviceProblem'; readonly problem: string | undefined }
  /** The quorum device's vote has changed. */
  | { readonly type: 'device'; readonly vote: 'grant' | 'deny' | 'wait'; readonly reason: string }
  | { readonly type: 'problem'; readonly text: string };
