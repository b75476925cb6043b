/** Inputs and effects of the key rotation state machine. */
import type { Report } from '@systole/kernel';
import type { ClusterKey } from '../wire/seal.ts';
import type { KeyMessage } from './key-messages.ts';
import type { KeyRing, RingReport, Stage } from './key-ring.ts';

export type KeyInput =
  /** A view has become active. `members` is in view order. */
  | { readonly type: 'view'; readonly number: number; readonly members: readonly string[] }
  | { readonly type: 'viewEnded' }
  /** All configured nodes. */
  | { readonly type: 'nodes'; readonly nodes: readonly string[] }
  | { readonly type: 'delivered'; readonly from: string; readonly message: unknown }
  /** The result of the latest `saveKeys`. After a failure, `retry` requests the write again. */
  | { readonly type: 'saved'; readonly isOk: boolean; readonly problem?: string }
  | { readonly type: 'retry' }
  /** A peer sent an authentic datagram under this key, which is not this node's primary key. */
  | { readonly type: 'keyInUse'; readonly keyId: number }
  /** Whether any arbiter still has only an older key. */
  | { readonly type: 'arbiters'; readonly areBehind: boolean }
  | {
      readonly type: 'rotate';
      readonly requestId: string;
      readonly without: readonly string[];
      readonly isQuorate: boolean;
    };

export type KeyEffect =
  | { readonly type: 'send'; readonly message: KeyMessage }
  /** Replace the key file, then answer with `saved`. Contains key material and must never be logged. */
  | { readonly type: 'saveKeys'; readonly ring: KeyRing }
  /** Switch messaging to these keys. */
  | { readonly type: 'useKeys'; readonly keys: readonly ClusterKey[] }
  | { readonly type: 'answer'; readonly requestId: string; readonly answer: KeyAnswer }
  | Report;

export type KeyAnswer =
  | { readonly ok: true; readonly value: { readonly to: number } }
  | {
      readonly ok: false;
      readonly code: 'refused' | 'notFound' | 'noQuorum' | 'timedOut';
      readonly message: string;
    };

/** The result of `systole key status`. Plain JSON without key material. */
export interface KeyStatus extends RingReport {
  /** Each member's progress as reported in this view. Empty if no rotation is in progress. */
  readonly members: readonly { readonly node: string; readonly stage: Stage; readonly arbiterBehind: boolean }[];
  /** Offline nodes that block the rotation. */
  readonly waitingFor: readonly string[];
  /** A description of what the rotation is waiting for. Absent if none is in progress. */
  readonly waiting?: string;
}
