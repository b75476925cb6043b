/** What alerts may tell of. A failed fencing is not here: the fencers tell each other of it. */
import type { OperationRecord } from '@systole/cib';

export type AlertEvent = {
  /** Tells this event from all others; the same at all members of the view in which it was seen. */
  readonly id: string;
  /** The node that it is about. */
  readonly node: string;
} &
  /** `reason`: what was seen of a node that is lost. */
  (
    | { readonly kind: 'node'; readonly state: 'member' | 'left' | 'lost'; readonly reason?: string }
    | {
        readonly kind: 'resource';
        /** Its name in the history. */
        readonly resource: string;
        readonly record: OperationRecord;
        readonly expectedExitCode: number;
        readonly hasSucceeded: boolean;
      }
    /** A resource that should be running runs nowhere, or (`isOver`) runs again. `node` is the DC. */
    | { readonly kind: 'outage'; readonly resource: string; readonly isOver: boolean }
    /** An attribute that lasts until the node leaves; null: it was removed. */
    | { readonly kind: 'attribute'; readonly name: string; readonly value: string | null }
  );
