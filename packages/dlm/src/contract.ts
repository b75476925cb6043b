/**
 * Inputs, effects and messages of the lock manager.
 *
 * Cluster file systems (GFS2, OCFS2) and `lvmlockd` use the kernel's distributed lock manager (DLM), each with its own
 * lockspace. The kernel does not track membership or detect failures itself. This package decides which membership to
 * give it, and when.
 */

/** A machine's membership in a lockspace, valid for the boot in which it joined. */
export interface Holder {
  readonly boot: string;
  /** The daemon's incarnation when the machine was last a cluster member. */
  readonly incarnation: number;
  /**
   * Absent while the machine may still write. `down`: it is confirmed to be off. `left`: its kernel has released the
   * lockspace.
   */
  readonly fate?: 'down' | 'left';
}

/** A node's knowledge of a lockspace. Sent to peers, and saved for the daemon's next run. */
export interface LockspaceRecord {
  /** Number of the last completed membership change. 0 if locking has never started. */
  readonly change: number;
  /** Number of the newest membership change that was started. */
  readonly begun: number;
  readonly holders: Readonly<Record<string, Holder>>;
}

/** A member of a lockspace after a change. */
export interface LockspaceMember {
  readonly node: string;
  readonly boot: string;
  /** The address on which its kernel communicates with the others. */
  readonly address: string;
}

/** What the kernel is waiting to do: join for a mount, or leave for an unmount. */
export type Want = 'join' | 'leave';

/** A program's request for a POSIX byte-range lock (`fcntl`, `lockf`). The 64-bit numbers are encoded as strings. */
export interface FileRequest {
  /** `cancel`: a signal has interrupted the owner's wait for exactly this lock. */
  readonly what: 'lock' | 'unlock' | 'query' | 'cancel';
  /** The file's inode number. */
  readonly file: string;
  readonly owner: string;
  readonly pid: number;
  /** First byte of the range. `end` is the last byte, inclusive. */
  readonly start: string;
  readonly end: string;
  readonly isExclusive: boolean;
  /** Whether the request blocks until the lock is available. */
  readonly isPatient: boolean;
  /** Whether the owner has closed the file, which releases all its locks on that file. */
  readonly isClose: boolean;
}

interface WrittenLock {
  readonly node: string;
  readonly owner: string;
  readonly pid: number;
  readonly start: string;
  readonly end: string;
  readonly isExclusive: boolean;
}

export type FileAnswer =
  | { readonly type: 'done' }
  | { readonly type: 'refused' }
  /**
   * Reply to a cancel request: the wait ended without the lock. After any other reply, the original lock request still
   * gets its own.
   */
  | { readonly type: 'cancelled' }
  /** Reply to a query: the conflicting lock. */
  | { readonly type: 'held'; readonly by: WrittenLock };

/** All byte-range locks in a lockspace. */
export interface FileTable {
  readonly space: string;
  readonly count: number;
  readonly files: readonly {
    readonly file: string;
    readonly held: readonly WrittenLock[];
    readonly waiting: readonly (WrittenLock & { readonly id: string })[];
  }[];
}

type FileLockMessage = Extract<LockMessage, { kind: 'fileLock' }>;

/** A log entry from which the daemon's next run rebuilds its lock tables. */
export type FileLockNote =
  | { readonly type: 'asked'; readonly message: FileLockMessage }
  | { readonly type: 'decided'; readonly from: string; readonly message: FileLockMessage }
  | { readonly type: 'all'; readonly tables: readonly FileTable[]; readonly asked: readonly FileLockMessage[] };

export type LockMessage =
  /** Every member of a new view sends one, provided that some member uses a lockspace. */
  | {
      readonly kind: 'report';
      readonly boot: string;
      readonly address: string;
      readonly wants: Readonly<Record<string, Want>>;
      /** The lockspaces that are active in the sender's kernel. */
      readonly has: readonly string[];
      readonly spaces: Readonly<Record<string, LockspaceRecord>>;
      /** Number of byte-range requests applied to the sender's table, by lockspace. */
      readonly fileLocks: Readonly<Record<string, number>>;
    }
  | { readonly kind: 'fileLock'; readonly space: string; readonly id: string; readonly request: FileRequest }
  | ({ readonly kind: 'fileTable' } & FileTable)
  | { readonly kind: 'wants'; readonly space: string; readonly want: Want }
  /** The sender's kernel has stopped granting locks in this lockspace until it is restarted. */
  | {
      readonly kind: 'stopped';
      readonly space: string;
      readonly change: number;
      /** Whether the sender has the lockspace's table of byte-range locks. */
      readonly hasFileLocks: boolean;
    };

export type LocksInput =
  /** A view has become active. */
  | {
      readonly type: 'view';
      readonly members: readonly { readonly name: string; readonly incarnation: number }[];
    }
  /** A message delivered in total order. */
  | { readonly type: 'delivered'; readonly from: string; readonly message: unknown }
  /**
   * Delivered in total order: the node has been fenced. `incarnation` is the node's when fencing was requested, or 0 if
   * unknown.
   */
  | { readonly type: 'fenced'; readonly node: string; readonly incarnation: number }
  /** `unproven` lists absent nodes that are not confirmed to be down and may still run resources. */
  | { readonly type: 'facts'; readonly hasQuorum: boolean; readonly unproven: readonly string[] }
  | { readonly type: 'wanted'; readonly space: string; readonly want: Want }
  /** A local program requests a byte-range lock. `id` is unique and identifies the reply. */
  | { readonly type: 'fileLock'; readonly space: string; readonly id: string; readonly request: FileRequest }
  /** The `stopLocks` effect has completed. */
  | { readonly type: 'locksStopped'; readonly space: string; readonly change: number };

/** Instructions for the kernel. */
export type KernelLocksEffect =
  | { readonly type: 'stopLocks'; readonly space: string; readonly change: number }
  | {
      readonly type: 'startLocks';
      readonly space: string;
      readonly members: readonly LockspaceMember[];
      /** Members that died, with their boot ids. Their journals must be replayed. */
      readonly died: Readonly<Record<string, string>>;
      /** Whether this node is joining, in which case a local mount is waiting for this effect. */
      readonly isNew: boolean;
    }
  /** This node has left the lockspace, so a pending unmount can complete. */
  | { readonly type: 'releaseLocks'; readonly space: string }
  | { readonly type: 'answerFileLock'; readonly id: string; readonly answer: FileAnswer }
  | { readonly type: 'saveFileLocks'; readonly note: FileLockNote }
  /** Saves the lockspaces for the daemon's next run. The record does not survive a reboot. */
  | { readonly type: 'saveLocks'; readonly spaces: Readonly<Record<string, LockspaceRecord>> };

export type LocksEffect =
  | KernelLocksEffect
  | { readonly type: 'send'; readonly message: LockMessage }
  | { readonly type: 'resetSelf'; readonly reason: string }
  | {
      readonly type: 'report';
      readonly level: 'warn' | 'info' | 'error';
      readonly event: string;
      readonly text: string;
      readonly fields: Readonly<Record<string, unknown>>;
    };

/** A lockspace as shown in the status. */
export interface LockspaceStatus {
  readonly name: string;
  readonly members: readonly string[];
  /** Absent if the lockspace is not waiting for anything. */
  readonly waitsFor?: LockWait;
}

export interface LockWait {
  /**
   * `proof`: the nodes must be fenced or return. `quorum`: this partition needs quorum. `stop`: the nodes' kernels must
   * stop locking. `report`: the nodes must report their state.
   */
  readonly what: 'proof' | 'quorum' | 'stop' | 'report';
  readonly nodes: readonly string[];
}

/** Maximum number of lockspaces per node. */
export const lockspacesMax = 64;
