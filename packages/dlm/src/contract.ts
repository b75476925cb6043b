/**
 * Inputs, effects and messages of the lock manager's part of a node.
 *
 * Cluster file systems (GFS2, OCFS2) and `lvmlockd` take their locks in the kernel, in a lockspace each. The kernels find out
 * neither who takes part nor who has died: they are told. Here it is decided what they are told, and when.
 */

/** A machine in a lockspace, from the boot in which it joined. */
export interface Holder {
  readonly boot: string;
  /** Of its daemon, when it was a member of the cluster last. */
  readonly incarnation: number;
  /** Absent: it may write. `down`: it is proven to be off. `left`: its kernel has given the lockspace up. */
  readonly fate?: 'down' | 'left';
}

/** What a node knows of a lockspace; what it says to others, and what its next run begins with. */
export interface LockspaceRecord {
  /** The change after which locking began last. 0: it never has. */
  readonly change: number;
  /** The newest change that was begun. */
  readonly begun: number;
  readonly holders: Readonly<Record<string, Holder>>;
}

/** A machine that takes part from now on. */
export interface Sharer {
  readonly node: string;
  readonly boot: string;
  /** Where its kernel speaks with the others. */
  readonly address: string;
}

/** What the kernel waits for: a mount, or the end of one. */
export type Want = 'join' | 'leave';

/** A program's request for a lock on a part of a file (`fcntl`, `lockf`). Numbers are text: they have 64 bits. */
export interface FileRequest {
  /** `cancel`: a signal has interrupted the owner's wait for exactly this lock. */
  readonly what: 'lock' | 'unlock' | 'query' | 'cancel';
  /** The file's number in its file system. */
  readonly file: string;
  readonly owner: string;
  readonly pid: number;
  /** First and last byte. */
  readonly start: string;
  readonly end: string;
  readonly isExclusive: boolean;
  /** It waits until it can have the lock. */
  readonly isPatient: boolean;
  /** The owner has closed the file: all its locks there go. */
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
  /** To a cancel request: the wait has ended without the lock. After any other answer, the lock request is still answered. */
  | { readonly type: 'cancelled' }
  /** To a query: this lock is in the way. */
  | { readonly type: 'held'; readonly by: WrittenLock };

/** All locks on parts of files in a lockspace. */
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

/** For the next run of the daemon, in this order. */
export type FileLockNote =
  | { readonly type: 'asked'; readonly message: FileLockMessage }
  | { readonly type: 'decided'; readonly from: string; readonly message: FileLockMessage }
  | { readonly type: 'all'; readonly tables: readonly FileTable[]; readonly asked: readonly FileLockMessage[] };

export type LockMessage =
  /** From each member of a new view, once one of them has something to say. */
  | {
      readonly kind: 'report';
      readonly boot: string;
      readonly address: string;
      readonly wants: Readonly<Record<string, Want>>;
      /** Lockspaces that its kernel has. */
      readonly has: readonly string[];
      readonly spaces: Readonly<Record<string, LockspaceRecord>>;
      /** How many requests for parts of files its tables have seen, by lockspace. */
      readonly fileLocks: Readonly<Record<string, number>>;
      /** Absent: the sender is an earlier release that does not understand cancel requests. */
      readonly canCancel?: boolean;
    }
  | { readonly kind: 'fileLock'; readonly space: string; readonly id: string; readonly request: FileRequest }
  | ({ readonly kind: 'fileTable' } & FileTable)
  | { readonly kind: 'wants'; readonly space: string; readonly want: Want }
  /** Its kernel grants no locks of that lockspace any more until it is started again. */
  | {
      readonly kind: 'stopped';
      readonly space: string;
      readonly change: number;
      /** It has the tables of locks on parts of files. */
      readonly hasFileLocks: boolean;
    };

export type LocksInput =
  /** A view has become active. */
  | {
      readonly type: 'view';
      readonly members: readonly { readonly name: string; readonly incarnation: number }[];
    }
  /** In the agreed order. */
  | { readonly type: 'delivered'; readonly from: string; readonly message: unknown }
  /** In the agreed order: the node has been off since. `incarnation`: when that was ordered; 0: none was known. */
  | { readonly type: 'fenced'; readonly node: string; readonly incarnation: number }
  /** `unproven`: nodes that are away and may still run something. */
  | { readonly type: 'facts'; readonly hasQuorum: boolean; readonly unproven: readonly string[] }
  | { readonly type: 'wanted'; readonly space: string; readonly want: Want }
  /** A program here asks for a lock on a part of a file. `id`: like no other, for the answer. */
  | { readonly type: 'fileLock'; readonly space: string; readonly id: string; readonly request: FileRequest }
  /** What the effect `stopLocks` asked for is done. */
  | { readonly type: 'locksStopped'; readonly space: string; readonly change: number };

/** What the kernel is told. */
export type KernelLocksEffect =
  | { readonly type: 'stopLocks'; readonly space: string; readonly change: number }
  | {
      readonly type: 'startLocks';
      readonly space: string;
      readonly members: readonly Sharer[];
      /** Who has died in it, with their boots: their journals are to be replayed. */
      readonly died: Readonly<Record<string, string>>;
      /** Whoever mounts here waits for it. */
      readonly isNew: boolean;
    }
  /** This node does not take part any more: whoever unmounts here may go on. */
  | { readonly type: 'releaseLocks'; readonly space: string }
  | { readonly type: 'answerFileLock'; readonly id: string; readonly answer: FileAnswer }
  | { readonly type: 'saveFileLocks'; readonly note: FileLockNote }
  /** For the next run of this daemon, until the machine boots. */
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

/** A lockspace as operators see it. */
export interface LockspaceStatus {
  readonly name: string;
  readonly members: readonly string[];
  /** Absent: nothing is waited for. */
  readonly waitsFor?: LockWait;
}

export interface LockWait {
  /** `proof`: that these nodes are off, or their return. `quorum`: nobody else. `stop`: their kernels. `report`: what they have. */
  readonly what: 'proof' | 'quorum' | 'stop' | 'report';
  readonly nodes: readonly string[];
}

/** More lockspaces than this no node takes part in. */
export const lockspacesMax = 64;
