/**
 * The ordering flags of a link between two actions, called "first" and "then".
 *
 * The simplest ordering only fixes their sequence. Most orderings imply more: that one action requires the other, that
 * one is pointless without the other, or that the ordering applies only on the same node. Each implication is one bit,
 * and `settle.ts` propagates them until nothing changes. Bits combine: a restart is `ordered | firstImpliesThen |
 * restart`.
 *
 * Semantics: the action relations of Pacemaker's scheduler, whose results these flags must reproduce.
 */
export const OrderFlag = {
  /** No effect. Marks a link that was found not to apply. */
  nothing: 0,
  /** If both actions run, the first completes before the second starts. */
  ordered: 1 << 0,
  /** Applies only while the first cannot be part of a live migration. */
  ifFirstUnmigratable: 1 << 1,
  /** If the second is required, so is the first; a blocked first stop blocks the second. */
  thenImpliesFirst: 1 << 2,
  /** If the first is required, so is the second; a blocked first stop blocks the second. */
  firstImpliesThen: 1 << 3,
  /** Like `thenImpliesFirst`, but only if the second action belongs to a promoted instance. */
  promotedThenImpliesFirst: 1 << 4,
  /** The first is runnable only if the second is runnable and migratable, and is required if the second is. */
  unmigratableThenBlocks: 1 << 5,
  /** The second is runnable only if the first is. */
  unrunnableFirstBlocks: 1 << 6,
  /** If the first is unrunnable, the second becomes a real action instead of part of a migration. */
  firstElseThen: 1 << 7,
  /** If the first is required, so is the second on the first's node. */
  firstImpliesSameNodeThen: 1 << 8,
  /** A connection's probe waits for its container's start, unless that container is active and cannot be started. */
  nestedRemoteProbe: 1 << 9,
  /**
   * The first is a stop that is required whenever the second is: stop before start, or a later group member before an
   * earlier one.
   */
  restart: 1 << 10,
  /** The actions must not run concurrently. Implemented as `first` before `then`. */
  serialize: 1 << 11,
  /** Applies only if both actions are on the same node. */
  ifOnSameNode: 1 << 12,
  /** If the second is required, the first is included in the graph even if it is optional. */
  thenImpliesFirstGraphed: 1 << 13,
  /** If the first is required and runnable, the second is included in the graph. */
  firstImpliesThenGraphed: 1 << 14,
  /** An ordering constraint with `symmetrical=false`. */
  asymmetric: 1 << 15,
  /** Applies only if both actions are on the same node; for `migrate_to`, the migration target counts as its node. */
  ifOnSameNodeOrTarget: 1 << 16,
  /** The second is runnable once enough predecessors with this flag are. */
  minRunnable: 1 << 17,
  /** Marks an internal ordering as valid even though one action runs on the guest that the other starts or stops. */
  guestAllowed: 1 << 18,
  /** If the second is required, the first is cancelled. */
  thenCancelsFirst: 1 << 19,
  /** Applies only if the first is required and both actions are on the same node. */
  ifRequiredOnSameNode: 1 << 20,
} as const;

export const has = (bits: number, wanted: number): boolean => (bits & wanted) !== 0;
